#include "actors/usage/history_files.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"

#include <algorithm>
#include <cstdio>
#include <sys/stat.h>
#include <system_error>

namespace muster::usage {

namespace {

static_assert(sizeof(point) == 64);

failure file_failure(const char* action, const std::string& path) {
  const auto reason = std::generic_category().message(errno);
  return fail(errc::unavailable,
              std::string("Failed to ") + action + " the usage history " + path + ": " + reason);
}

struct file_extent {
  std::uint64_t bytes = 0;  ///< without a partly written point at the end
  std::uint64_t first_s = 0;
  std::uint64_t last_s = 0;
};

result<file_extent> extent_of(const std::string& path) {
  const storage::descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.fd < 0 && errno == ENOENT) return file_extent{};
  struct stat facts{};
  if (file.fd < 0 || ::fstat(file.fd, &facts) != 0) return file_failure("read", path);
  const auto bytes = static_cast<std::uint64_t>(facts.st_size) / sizeof(point) * sizeof(point);
  point first;
  point last;
  if (bytes != 0 && (!storage::read_at(file.fd, 0, reinterpret_cast<char*>(&first), sizeof first) ||
                     !storage::read_at(file.fd, bytes - sizeof last, reinterpret_cast<char*>(&last),
                                       sizeof last)))
    return file_failure("read", path);
  return file_extent{bytes, first.time_s, last.time_s};
}

}  // namespace

std::string history_files::path_of(const period& range) const {
  return directory_ + "/" + std::string(range.name);
}

status history_files::append(const std::vector<point>& points) const {
  if (points.empty()) return ok();
  if (::mkdir(directory_.c_str(), 0700) != 0 && errno != EEXIST)
    return file_failure("create", directory_);
  for (const auto& range : {day, week}) MUSTER_TRY(downsample(range, points.front().time_s));
  return append_to(hour, points);
}

status history_files::append_to(const period& range, const std::vector<point>& points) const {
  if (points.empty()) return ok();
  const auto path = path_of(range);
  auto extent = extent_of(path);
  MUSTER_TRY(extent);
  const std::string_view bytes(reinterpret_cast<const char*>(points.data()),
                               points.size() * sizeof(point));
  const auto [earlier_s, later_s] =
      std::minmax(extent->first_s, points.front().time_s);  // the clock may have been set back
  if (extent->bytes != 0 &&
      (later_s - earlier_s >= range.length_s || extent->bytes + bytes.size() > file_bytes_max_)) {
    if (std::rename(path.c_str(), (path + ".old").c_str()) != 0)
      return file_failure("rotate", path);
    extent->bytes = 0;
  }
  const storage::descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
  if (file.fd < 0 || ::lseek(file.fd, static_cast<off_t>(extent->bytes), SEEK_SET) < 0 ||
      !storage::write_all(file.fd, bytes))
    return file_failure("write", path);
  return ok();
}

/// Works from the files alone, so that a restart loses no step.
status history_files::downsample(const period& range, std::uint64_t now_s) const {
  const auto extent = extent_of(path_of(range));
  MUSTER_TRY(extent);
  const auto from_s = extent->last_s > now_s ? 0 : extent->last_s + range.step_s;
  const auto until_s = now_s - (now_s % range.step_s);
  if (from_s >= until_s) return ok();
  const auto samples =
      select(hour, [&](const point& p) { return p.time_s >= from_s && p.time_s < until_s; });
  return samples ? append_to(range, combine(*samples, range.step_s, combination::average))
                 : samples.error();
}

result<std::vector<point>> history_files::select(
    const period& range, const std::function<bool(const point&)>& is_wanted) const {
  std::vector<point> selected;
  std::vector<point> block(1024);
  for (const auto& path : {path_of(range) + ".old", path_of(range)}) {
    const storage::descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (file.fd < 0 && errno == ENOENT) continue;
    if (file.fd < 0) return file_failure("read", path);
    const auto block_bytes = block.size() * sizeof(point);
    for (std::uint64_t offset = 0; offset < file_bytes_max_; offset += block_bytes) {
      const auto bytes =
          storage::read_at(file.fd, offset, reinterpret_cast<char*>(block.data()), block_bytes);
      if (!bytes) return file_failure("read", path);
      for (std::size_t n = 0; n < *bytes / sizeof(point); ++n)
        if (block[n].time_s != 0 && is_wanted(block[n]))
          selected.push_back(block[n]);  // a power cut can leave zeros
      if (*bytes < block_bytes) break;
    }
  }
  return selected;
}

result<std::vector<point>> history_files::read(const period& range, std::uint64_t subject,
                                               std::uint64_t now_s) const {
  auto from_s = now_s - std::min(now_s, range.length_s);
  const auto is_wanted = [&](const point& p) {
    return p.subject == subject && p.time_s >= from_s && p.time_s <= now_s;
  };
  auto points = select(range, is_wanted);
  MUSTER_TRY(points);
  if (range.step_s != hour.step_s) {
    if (!points->empty()) from_s = points->back().time_s + range.step_s;
    const auto recent = select(hour, is_wanted);
    MUSTER_TRY(recent);
    points->insert(points->end(), recent->begin(), recent->end());
  }
  return combine(*points, range.step_s, combination::average);
}

}  // namespace muster::usage
