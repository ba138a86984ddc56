#include "tests/simulation/world/sector_disk.hpp"

#include <algorithm>
#include <cerrno>
#include <fcntl.h>

namespace muster::simulation {

void sector_disk::fail_at(std::size_t call, int error, bool for_good, std::uint64_t seed) {
  calls_left_ = call;
  error_ = error;
  fails_for_good_ = for_good;
  has_failed_ = false;
  torn_ = chance(seed);
}

bool sector_disk::fails() {
  if (has_failed_ && fails_for_good_) return true;
  if (error_ == 0 || has_failed_ || calls_left_-- != 0) return false;
  return has_failed_ = true;
}

void sector_disk::keep(content& c, std::size_t sector) {
  const auto from = sector * sector_bytes;
  if (from >= c.now.size()) return;
  if (c.kept.size() < c.now.size()) c.kept.resize(c.now.size());
  c.kept.replace(from, sector_bytes, c.now, from, sector_bytes);
}

void sector_disk::cut_power(chance& random) {
  now_ = history_[random.below(history_.size())];
  history_ = {now_};
  for (auto& [path, file] : now_) {
    for (const auto sector : file->unsynced)
      if (random.one_in(2)) keep(*file, sector);
    file->unsynced.clear();
    file->now = file->kept;
  }
  open_.clear();
  error_ = 0;
  has_failed_ = false;
}

std::vector<std::pair<sector_disk::content*, std::size_t>> sector_disk::written_files() {
  std::vector<std::pair<content*, std::size_t>> written;
  for (auto& [path, file] : now_)
    if (const auto last = file->kept.find_last_not_of('\0'); last != std::string::npos)
      written.emplace_back(file.get(), last + 1);
  return written;
}

void sector_disk::delete_all() {
  now_.clear();
  history_ = {now_};
}

void sector_disk::delete_any(chance& random) {
  if (now_.empty()) return;
  now_.erase(std::next(now_.begin(), static_cast<std::ptrdiff_t>(random.below(now_.size()))));
  history_ = {now_};
}

void sector_disk::zero_end(chance& random, bool is_newest) {
  const auto written = written_files();
  if (written.empty()) return;
  const auto [file, size] = is_newest ? written.back() : written[random.below(written.size())];
  const auto count = 1 + random.below(random.one_in(2) ? size : std::min(size, 2 * sector_bytes));
  file->kept.replace(size - count, count, count, '\0');
  file->now = file->kept;
}

void sector_disk::truncate_any(chance& random) {
  const auto written = written_files();
  if (written.empty()) return;
  const auto [file, size] = written[random.below(written.size())];
  const auto unit = random.one_in(2) ? 1 : 8 * sector_bytes;
  file->kept.resize(random.below(size) / unit * unit);
  file->now = file->kept;
}

void sector_disk::flip(chance& random) {
  const auto written = written_files();
  if (written.empty()) return;
  const auto [file, size] = written[random.below(written.size())];
  const auto at = random.below(size);
  file->kept[at] = static_cast<char>(file->kept[at] ^ (1 << random.below(8)));
  file->now = file->kept;
}

std::vector<std::string> sector_disk::names_in(const std::string& folder) {
  std::vector<std::string> all;
  for (const auto& [path, file] : now_) all.push_back(path.substr(folder.size() + 1));
  return all;
}

result<storage::file_content> sector_disk::read(const std::string& path) {
  const auto at = now_.find(path);
  if (at == now_.end()) return fail(errc::corrupt, "there is no " + path);
  return storage::file_content::copy_of(at->second->now);
}

int sector_disk::open(const std::string& path, int flags) {
  if (fails()) return errno = error_, -1;
  opened o{nullptr, flags};
  if ((flags & O_DIRECTORY) == 0) {
    auto at = now_.find(path);
    if (at == now_.end()) {
      if ((flags & O_CREAT) == 0) return errno = ENOENT, -1;
      at = now_.emplace(path, std::make_shared<content>()).first;
      history_.push_back(now_);
    }
    o.file = at->second;
    if (flags & O_TRUNC) o.file->now.clear();
  }
  open_[next_] = std::move(o);
  return next_++;
}

ssize_t sector_disk::write(int file, std::string_view bytes, std::size_t offset) {
  auto& [at, flags] = open_.at(file);
  const auto is_whole = [&](std::size_t n) { return n % block_bytes_ == 0; };
  if ((flags & O_DIRECT) && !(is_whole(bytes.size()) && is_whole(offset)))
    return errno = EINVAL, -1;
  const bool is_refused = fails();
  if (is_refused && !fails_for_good_) return errno = error_, -1;
  auto& c = *at;
  if (c.now.size() < offset + bytes.size()) c.now.resize(offset + bytes.size());
  std::vector<std::size_t> changed;
  c.now.replace(offset, bytes.size(), bytes);
  for (auto s = offset / sector_bytes; s * sector_bytes < offset + bytes.size(); ++s)
    if (const auto from = s * sector_bytes;
        from >= c.kept.size() || c.now.compare(from, sector_bytes, c.kept, from, sector_bytes) != 0)
      changed.push_back(s);
  const auto lost = is_refused && !changed.empty() ? changed[torn_.below(changed.size())] : 0;
  for (const auto s : changed) {
    if (is_refused && (s == lost || torn_.one_in(2))) continue;
    if (flags & O_DSYNC)
      keep(c, s);
    else
      c.unsynced.insert(s);
  }
  if (is_refused) return errno = error_, -1;
  return static_cast<ssize_t>(bytes.size());
}

int sector_disk::sync(int file) {
  const auto& at = open_.at(file).file;
  const bool is_refused = fails();
  if (!at) {
    if (!is_refused) history_ = {now_};
  } else {
    if (!is_refused) {
      at->kept.resize(at->now.size());
      for (const auto s : at->unsynced) keep(*at, s);
    }
    at->unsynced.clear();
  }
  return is_refused ? (errno = error_, -1) : 0;
}

int sector_disk::remove(const std::string& path) {
  if (fails()) return errno = error_, -1;
  if (now_.erase(path) == 0) return errno = ENOENT, -1;
  history_.push_back(now_);
  return 0;
}

}  // namespace muster::simulation
