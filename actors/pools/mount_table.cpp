#include "actors/pools/mount_table.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <mntent.h>

namespace muster::keeper {

result<mount_table> mount_table::read() {
  constexpr int line_bytes_max = 16384;
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(::setmntent("/proc/self/mounts", "re"),
                                                             ::endmntent);
  if (!file)
    return fail(errc::unavailable,
                std::string("cannot open /proc/self/mounts: ") + std::strerror(errno));
  mount_table table;
  std::vector<char> line(line_bytes_max);
  mntent parsed{};
  // After an error, ext4 on newer kernels shows "emergency_ro" instead of "ro".
  while (::getmntent_r(file.get(), &parsed, line.data(), line_bytes_max))
    table.entries_.push_back({parsed.mnt_dir, ::hasmntopt(&parsed, "ro") != nullptr ||
                                                  ::hasmntopt(&parsed, "emergency_ro") != nullptr});
  return table;
}

bool mount_table::is_read_only(const std::string& directory) const {
  const entry* closest = nullptr;
  for (const auto& one : entries_)
    if ((directory == one.point || directory.starts_with(one.point + "/")) &&
        (!closest || one.point.size() >= closest->point.size()))
      closest = &one;
  return closest != nullptr && closest->is_read_only;
}

}  // namespace muster::keeper
