#include "storage/instances/runtime_logs.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/instances/vm_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>

namespace muster::instances {

namespace {

storage::descriptor open_runtime_log(const std::string& data_dir, object_id instance,
                                     const std::string& name, int mode) {
  const auto path = container_directory(data_dir, instance) +
                    (name == "qemu.log" ? vms::run_name : "") + "/" + name;
  return storage::descriptor(::open(path.c_str(), mode | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
}

}  // namespace

std::optional<std::string> read_runtime_log(const std::string& data_dir, object_id instance,
                                            const std::string& name) {
  const auto file = open_runtime_log(data_dir, instance, name, O_RDONLY);
  struct stat about{};
  if (file.fd < 0 || ::fstat(file.fd, &about) != 0 || !S_ISREG(about.st_mode)) return std::nullopt;
  const auto size = static_cast<std::uint64_t>(about.st_size);
  std::string text(std::min<std::uint64_t>(size, 1U << 20), '\0');
  text.resize(storage::read_at(file.fd, size - text.size(), text.data(), text.size()).value_or(0));
  return text;
}

void clear_runtime_log(const std::string& data_dir, object_id instance, const std::string& name) {
  const auto file = open_runtime_log(data_dir, instance, name, O_WRONLY);
  struct stat about{};
  if (file.fd >= 0 && ::fstat(file.fd, &about) == 0 && S_ISREG(about.st_mode))
    (void)!::ftruncate(file.fd, 0);
}

}  // namespace muster::instances
