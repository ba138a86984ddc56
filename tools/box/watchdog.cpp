#include "tools/box/watchdog.hpp"

#include <cerrno>
#include <fcntl.h>
#include <fstream>
#include <linux/watchdog.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <utility>

namespace muster::fence {

watchdog_feeder::watchdog_feeder(watchdog_fields& shared) : shared_(shared) {
  if (const auto device = shared_.armed_device.load(); device != 0)
    shared_.error = static_cast<std::uint64_t>(arm(device));
}

int watchdog_feeder::arm(std::uint64_t device) {
  const auto number = device == 1 ? "" : std::to_string(device - 2);
  bool cannot_be_disarmed = false;
  std::ifstream("/sys/class/watchdog/watchdog" + (number.empty() ? "0" : number) + "/nowayout") >>
      cannot_be_disarmed;
  if (cannot_be_disarmed) return ENOTSUP;
  shared_.armed_device =
      device;  // first, so that the next guard finds the device if this process is killed
  fd_ = ::open(("/dev/watchdog" + number).c_str(), O_WRONLY | O_CLOEXEC);
  requested_timeout_s_ = shared_.wanted_timeout_s;
  auto timeout_s = static_cast<int>(requested_timeout_s_);
  watchdog_info info{};
  int error = fd_ < 0 || ::ioctl(fd_, WDIOC_GETSUPPORT, &info) != 0 ? errno : 0;
  // Without the "magic close", the death of this process would disarm the device.
  if (error == 0 && (info.options & WDIOF_MAGICCLOSE) == 0) error = ENOTSUP;
  if (error == 0 && ::ioctl(fd_, WDIOC_SETTIMEOUT, &timeout_s) != 0) error = EINVAL;
  if (error == 0)
    shared_.armed_timeout_s = static_cast<std::uint64_t>(timeout_s);
  else
    disarm();
  return error;
}

void watchdog_feeder::feed() {
  const auto device = shared_.wanted_device.load();
  if (device != shared_.armed_device || requested_timeout_s_ != shared_.wanted_timeout_s) disarm();
  if (fd_ < 0)
    shared_.error = static_cast<std::uint64_t>(device == 0 ? 0 : arm(device));
  else
    shared_.error = static_cast<std::uint64_t>(::ioctl(fd_, WDIOC_KEEPALIVE, 0) == 0 ? 0 : errno);
}

void watchdog_feeder::disarm() {
  if (fd_ >= 0) {
    if (::write(fd_, "V", 1) != 1) shared_.error = static_cast<std::uint64_t>(errno);
    ::close(std::exchange(fd_, -1));
  }
  shared_.armed_device = 0;
  shared_.armed_timeout_s = 0;
}

}  // namespace muster::fence
