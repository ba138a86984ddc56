#include "actors/host/volume_drivers/common/backing_files.hpp"

#include "actors/host/process/process.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::host {

namespace fs = std::filesystem;

status resize_loop_file(const std::string& path, std::uint64_t bytes) {
  std::error_code missing;
  if (const auto current = fs::file_size(path, missing); !missing && bytes < current)
    return fail(errc::refused,
                "Pool cannot be shrunk: it has " + std::to_string(current) + " bytes");
  ::mkdir(fs::path(path).parent_path().c_str(), S_IRWXU);
  const storage::descriptor file(
      ::open(path.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (file.fd < 0 || ::ftruncate(file.fd, static_cast<off_t>(bytes)) != 0 || ::fsync(file.fd) != 0)
    return fail(errc::refused, "Failed to resize " + path + ": " + std::strerror(errno));
  return storage::sync_directory(fs::path(path).parent_path());
}

status remove_loop_file(const std::string& path) {
  if (::unlink(path.c_str()) != 0)
    return fail(errc::refused, "Failed to remove " + path + ": " + std::strerror(errno));
  return storage::sync_directory(fs::path(path).parent_path());
}

std::string loop_file_size(const storage::pool_source& source) {
  if (auto size = value_in(source.config, "size"); !size.empty()) return size;
  std::error_code missing;
  if (const auto bytes = fs::file_size(source.default_file, missing); !missing && bytes != 0)
    return std::to_string(bytes);
  const auto disk = storage::space_of(fs::path(source.default_file).parent_path().parent_path());
  return std::to_string(std::clamp<std::uint64_t>(disk ? (disk->free / 5) >> 30 : 0, 5, 30)) +
         "GiB";
}

status check_device_exists(const std::string& path) {
  std::error_code failed;
  if (std::filesystem::exists(path, failed) && !std::filesystem::is_directory(path, failed))
    return ok();
  return fail(errc::refused, "The block device \"" + path + "\" does not exist");
}

result<bool> holds_data(const std::string& path, bool is_file) {
  struct stat about{};
  const bool exists = ::stat(path.c_str(), &about) == 0;
  if (is_file) return exists && about.st_blocks != 0;
  if (!exists || !S_ISBLK(about.st_mode))
    return fail(errc::refused,
                "Invalid \"source\" property: \"" + path + "\" is not a block device");
  const auto signatures = run_program({"wipefs", "--no-act", path}, std::chrono::minutes(2));
  return signatures ? result<bool>(!signatures->empty()) : signatures.error();
}

}  // namespace muster::host
