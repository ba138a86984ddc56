#include "storage/images/image_files.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_chunks.hpp"
#include "storage/images/incoming_image.hpp"
#include "storage/threads/shared_map.hpp"

#include <atomic>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <mutex>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::storage {

namespace {

constexpr std::uint64_t image_bytes_max = 64ull << 30;

std::string images_directory(const std::string& data_dir) { return data_dir + paths::images; }

/// The number of `incoming_mark`s for each path.
shared_map<std::string, std::size_t> incoming;
/// Keeps an image from arriving between the decision to remove its file and the removal.
std::mutex removal_mutex;

failure disk_failure(const std::string& path) {
  return fail(errc::unavailable, "cannot write " + path + ": " + std::strerror(errno));
}

}  // namespace

bool is_fingerprint(std::string_view name) {
  return name.size() == 64 && name.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::string image_path(const std::string& data_dir, const std::string& fingerprint) {
  return images_directory(data_dir) + "/" + fingerprint;
}

bool has_image(const std::string& data_dir, const std::string& fingerprint) {
  return !fingerprint.empty() && ::access(image_path(data_dir, fingerprint).c_str(), R_OK) == 0;
}

void remove_image(const std::string& data_dir, const std::string& fingerprint,
                  const std::function<bool()>& is_wanted) {
  const auto path = image_path(data_dir, fingerprint);
  const std::lock_guard guard(removal_mutex);
  if (incoming.get(path) != 0 || is_wanted()) return;
  ::unlink(path.c_str());
  ::unlink(incoming_path(data_dir, fingerprint).c_str());  // left by an interrupted transfer
  forget_chunks(data_dir, fingerprint);
}

std::vector<std::string> images_older_than(const std::string& data_dir, std::chrono::minutes age) {
  std::vector<std::string> all;
  std::error_code failed;
  const auto since = std::filesystem::file_time_type::clock::now() - age;
  for (const auto& file : std::filesystem::directory_iterator(images_directory(data_dir), failed))
    if (const auto name = file.path().filename().string();
        !name.starts_with(".") && file.last_write_time(failed) < since && !failed)
      all.push_back(name);
  return all;
}

void remove_unfinished_images(const std::string& data_dir) {
  std::error_code ignored;
  const auto since = std::filesystem::file_time_type::clock::now() - std::chrono::hours(1);
  for (const auto& file :
       std::filesystem::directory_iterator(images_directory(data_dir), ignored)) {
    const auto name = file.path().filename().string();
    const bool is_fresh = name.starts_with(".coming.") && file.last_write_time(ignored) > since;
    if (name.starts_with(".") && !is_fresh) std::filesystem::remove(file.path(), ignored);
  }
}

incoming_mark::incoming_mark(const std::string& data_dir, const std::string& fingerprint)
    : path_(image_path(data_dir, fingerprint)) {
  const std::lock_guard guard(removal_mutex);
  incoming.update(path_, [](std::size_t& marks) { ++marks; });
}

incoming_mark::~incoming_mark() {
  incoming.erase_if([this](const std::string& path, std::size_t& marks) {
    return path == path_ && --marks == 0;
  });
}

image_upload::image_upload(std::string data_dir, std::string path, int fd, folder_use use)
    : use_(std::move(use)), data_dir_(std::move(data_dir)), file_(std::move(path), fd) {}

image_upload::~image_upload() {
  if (!is_kept_) ::unlink(path().c_str());
}

result<std::unique_ptr<image_upload>> image_upload::begin(const std::string& data_dir) {
  static std::atomic<std::uint64_t> number{0};
  auto use = folder_use::begin();
  if (!use) return use.error();
  const auto directory = images_directory(data_dir);
  if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return disk_failure(directory);
  const auto path = directory + "/.upload." + std::to_string(number++);
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return disk_failure(path);
  return std::unique_ptr<image_upload>(new image_upload(data_dir, path, fd, *std::move(use)));
}

result<std::unique_ptr<image_upload>> image_upload::begin_backup(const std::string& data_dir) {
  constexpr std::uint64_t unwritten_bytes_max = 512U
                                                << 20;  // more would delay the Raft log's syncs
  auto upload = begin(data_dir);
  if (!upload) return upload;
  (*upload)->is_image_ = false;
  (*upload)->file_.leave_in_page_cache(unwritten_bytes_max);
  return upload;
}

status image_upload::take(std::string_view part) {
  if (!is_image_) return file_.append(part);
  if (size_bytes() + part.size() > image_bytes_max)
    return fail(errc::too_large, "the image is larger than the limit of 64 GiB");
  digest_.take(part);
  return file_.append(part);
}

const std::string& image_upload::finish() {
  if (!fingerprint_.empty()) return fingerprint_;
  fingerprint_ = hex(digest_.finish());
  mark_ = std::make_unique<incoming_mark>(data_dir_, fingerprint_);
  file_.begin_sync();
  return fingerprint_;
}

status image_upload::keep() {
  if (auto synced = file_.sync(); !synced) return synced;
  const auto place = image_path(data_dir_, fingerprint_);
  if (::rename(path().c_str(), place.c_str()) != 0) return disk_failure(place);
  is_kept_ = true;
  return sync_directory(images_directory(data_dir_));
}

void image_upload::withdraw(const std::function<bool()>& is_wanted) {
  mark_.reset();
  remove_image(data_dir_, fingerprint_, is_wanted);
}

std::string export_name(const std::string& name, const std::string& path, std::uint64_t from) {
  const descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  char first[6] = "";
  (void)read_at(file.fd, from, first, sizeof first);
  const std::string_view bytes(first, sizeof first);
  constexpr std::pair<std::string_view, const char*> kinds[] = {
      {"\x1f\x8b", ".tar.gz"}, {"\xfd\x37zXZ", ".tar.xz"},       {"\x28\xb5\x2f\xfd", ".tar.zst"},
      {"BZh", ".tar.bz2"},     {"\x04\x22\x4d\x18", ".tar.lz4"}, {"hsqs", ".squashfs"},
      {"QFI\xfb", ".qcow2"}};
  for (const auto& [magic, end] : kinds)
    if (bytes.starts_with(magic)) return name + end;
  return name + ".tar";
}

}  // namespace muster::storage
