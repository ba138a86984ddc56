#include "actors/fence/watchdog_settings.hpp"

#include "schemas/basic/units.hpp"

#include <cerrno>
#include <cstring>

namespace muster::fence {

std::optional<std::uint64_t> parse_watchdog_device(std::string_view path) {
  constexpr std::string_view prefix = "/dev/watchdog";
  constexpr std::uint64_t number_max = 31;
  if (path == prefix) return 1;
  const auto number = path.starts_with(prefix)
                          ? units::number(path.substr(prefix.size()), number_max)
                          : std::nullopt;
  return number ? std::optional(*number + 2) : std::nullopt;
}

std::uint64_t watchdog_timeout_s(const string_map& own_config) {
  return units::number(value_in(own_config, "cluster.healing_watchdog_timeout")).value_or(10);
}

std::string describe_watchdog_error(const std::string& path, int error) {
  const std::string why =
      error == ENOENT ? "the device does not exist. Load its driver, or softdog"
      : error == EBUSY
          ? "another program has opened the device. For systemd, unset RuntimeWatchdogSec"
      : error == ENOTSUP
          ? "its driver has the option nowayout, or lacks the magic close. Use another device"
      : error == EINVAL ? "its driver rejects the timeout. Change cluster.healing_watchdog_timeout"
                        : std::strerror(error);
  return "Failed to arm " + path + ", so only the guard process fences this member: " + why;
}

}  // namespace muster::fence
