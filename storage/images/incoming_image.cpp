#include "storage/images/incoming_image.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::storage {

namespace {

failure no_disk(const std::string& what) {
  return fail(errc::unavailable, what + ": " + std::strerror(errno));
}

}  // namespace

std::string incoming_path(const std::string& data_dir, const std::string& fingerprint) {
  return data_dir + paths::images + "/.coming." + fingerprint;
}

result<std::shared_ptr<incoming_image>> incoming_image::begin(const std::string& data_dir,
                                                              const std::string& fingerprint,
                                                              image_chunks what) {
  auto use = folder_use::begin();
  if (!use) return use.error();
  const auto folder = data_dir + paths::images;
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) return no_disk(folder);
  const auto path = incoming_path(data_dir, fingerprint);
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
  if (fd < 0) return no_disk(path);
  return std::shared_ptr<incoming_image>(
      new incoming_image(data_dir, fingerprint, std::move(what), fd, *std::move(use)));
}

incoming_image::incoming_image(std::string data_dir, std::string fingerprint, image_chunks what,
                               int fd, folder_use use)
    : use_(std::move(use)),
      data_dir_(std::move(data_dir)),
      fingerprint_(std::move(fingerprint)),
      what_(std::move(what)),
      file_(incoming_path(data_dir_, fingerprint_), fd, find_what_is_here(fd)),
      here_(file_.size_bytes()) {}

std::uint64_t incoming_image::find_what_is_here(int fd) {
  std::string content;
  std::uint64_t here = 0;
  for (; next_ < what_.all.size(); ++next_) {
    const auto& chunk = what_.all[next_];
    content.resize(chunk.bytes);
    if (read_at(fd, here, content.data(), chunk.bytes) != chunk.bytes ||
        sha256(content) != chunk.digest)
      break;
    digest_.take(content);
    here += chunk.bytes;
  }
  (void)!::ftruncate(fd, static_cast<off_t>(here));
  return here;
}

std::uint64_t incoming_image::here() const {
  const std::lock_guard guard(lock_);
  return here_;
}

status incoming_image::take(std::string_view part) {
  while (!part.empty()) {
    if (next_ == what_.all.size())
      return fail(errc::corrupt, "received more data than the image file contains");
    const auto& chunk = what_.all[next_];
    const auto taken = std::min(part.size(), chunk.bytes - part_.size());
    part_ += part.substr(0, taken);
    part.remove_prefix(taken);
    if (part_.size() < chunk.bytes) continue;
    if (sha256(part_) != chunk.digest)
      return fail(errc::corrupt, "a received chunk of the image is damaged");
    if (auto written = write_chunk(); !written) return written;
  }
  return ok();
}

status incoming_image::take(const chunks_here& known) {
  while (next_ < what_.all.size()) {
    const auto content = known.read(what_.all[next_]);
    if (!content) return ok();
    part_ = *content;
    if (auto written = write_chunk(); !written) return written;
  }
  return ok();
}

std::uint64_t incoming_image::missing_until(const chunks_here& known) const {
  for (auto n = next_ + 1; n < what_.all.size(); ++n)
    if (known.has(what_.all[n])) return what_.all[n].from;
  return what_.size_bytes;
}

status incoming_image::write_chunk() {
  if (auto written = file_.append(part_); !written) return written;
  digest_.take(part_);
  ++next_;
  part_.clear();
  const std::lock_guard guard(lock_);
  here_ = file_.size_bytes();
  changed_.notify_all();
  return ok();
}

status incoming_image::keep() {
  if (here() != what_.size_bytes)
    return fail(errc::unavailable, "the image was received incompletely");
  if (hex(digest_.finish()) != fingerprint_) {
    ::unlink(file_.path().c_str());
    give_up();
    return fail(errc::corrupt, "the received file does not match the image's fingerprint");
  }
  if (auto synced = file_.sync(); !synced) return synced;
  const incoming_mark mark(data_dir_, fingerprint_);
  const auto place = image_path(data_dir_, fingerprint_);
  if (::rename(file_.path().c_str(), place.c_str()) != 0) return no_disk(place);
  return sync_directory(data_dir_ + paths::images);
}

result<std::string> incoming_image::read(std::uint64_t from, std::size_t most,
                                         clock::time_point until) {
  std::uint64_t here = 0;
  {
    std::unique_lock guard(lock_);
    if (from >= what_.size_bytes) return std::string();
    changed_.wait_until(guard, until, [&] { return here_ > from || is_over_; });
    here = here_;
  }
  if (here <= from)
    return fail(errc::unavailable, "the transfer of the image to this member has stopped");
  std::string part(static_cast<std::size_t>(std::min<std::uint64_t>(most, here - from)), '\0');
  if (read_at(file_.fd(), from, part.data(), part.size()) != part.size())
    return fail(errc::unavailable, "the image cannot be read");
  return part;
}

void incoming_image::give_up() {
  const std::lock_guard guard(lock_);
  is_over_ = true;
  changed_.notify_all();
}

}  // namespace muster::storage
