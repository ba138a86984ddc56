#include "actors/host/volume_drivers/zfs/datasets.hpp"

#include "actors/host/volume_drivers/common/block_volumes.hpp"
#include "actors/host/volume_drivers/zfs/commands.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/read_all.hpp"
#include "storage/threads/waits.hpp"

#include <array>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/ioctl.h>
#include <sys/mman.h>

namespace muster::zfs {

namespace {

/// Asks each zvol for its name. The links in /dev/zvol need udev, and can be outdated.
std::string find_zvol(const std::string& dataset) {
  using zvol_name = std::array<char, 256>;
  constexpr auto get_name = _IOR(0x12, 125, zvol_name);  // BLKZNAME
  std::error_code failed;
  for (std::filesystem::directory_iterator at("/sys/block", failed), end; !failed && at != end;
       at.increment(failed)) {
    auto device = "/dev/" + at->path().filename().string();
    if (!device.starts_with("/dev/zd")) continue;
    const storage::descriptor file(::open(device.c_str(), O_RDONLY | O_CLOEXEC));
    if (zvol_name name{}; ::ioctl(file.fd, get_name, name.data()) == 0 && dataset == name.data())
      return device;
  }
  return {};
}

}  // namespace

status create_dataset(const std::string& dataset, const string_map& config) {
  if (!units::is_true(value_in(config, "zfs.block_mode")))
    return run({"zfs", "create", "-u", dataset});
  constexpr std::uint64_t block_bytes_max = 128U << 10;
  const auto block =
      std::min(units::bytes(value_in(config, "zfs.blocksize")).value_or(0), block_bytes_max);
  const auto made = run({"zfs", "create", "-s", "-V", std::to_string(host::initial_device_bytes),
                         "-b", block == 0 ? "16K" : std::to_string(block), dataset});
  const auto device = made ? device_of(dataset) : made.error();
  return device ? host::format_device(*device, config) : device.error();
}

result<std::string> device_of(const std::string& dataset) {
  const auto type = property_of(dataset, "type");
  MUSTER_TRY(type);
  if (*type != "volume") return std::string{};
  // ZFS creates the device in the background.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  std::string device;
  const auto has_device = [&] { return !(device = find_zvol(dataset)).empty(); };
  if (storage::wait_until(deadline, "the device of " + dataset,
                          storage::every(std::chrono::milliseconds(100)), has_device))
    return device;
  return fail(errc::unavailable,
              "The zvol " + dataset + " has no device: check its property volmode");
}

status prepare_copy(const std::string& dataset) {
  const auto device = device_of(dataset);
  MUSTER_TRY(device);
  return device->empty() ? ok() : host::prepare_clone(*device);
}

status send_and_receive(const std::string& from, const std::string& to) {
  const storage::descriptor errors(::memfd_create("zfs errors", MFD_CLOEXEC));
  std::array<int, 2> ends{};
  if (errors.fd < 0 || ::pipe2(ends.data(), O_CLOEXEC) != 0)
    return fail(errc::unavailable, "Failed to copy " + from + ": " + std::strerror(errno));
  const std::array children{
      host::start_program({"zfs", "send", "-Lc", from}, {}, {-1, ends[1], errors.fd}, package),
      host::start_program({"zfs", "receive", "-u", to}, {}, {ends[0], -1, errors.fd}, package)};
  for (const int end : ends) ::close(end);
  status done = ok();
  for (const auto& child : children) {
    if (child && host::wait_for_end(*child) == 0) continue;
    std::string text(1024, '\0');
    text.resize(storage::read_at(errors.fd, 0, text.data(), text.size()).value_or(0));
    done = child ? fail(errc::refused, "Failed to copy " + from + ": " + text) : child.error();
  }
  return done;
}

}  // namespace muster::zfs
