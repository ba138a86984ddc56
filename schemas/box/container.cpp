#include "schemas/box/container.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::instances {

int shutdown_patience_s(const string_map& config) {
  constexpr std::uint64_t usual_s = 30;
  constexpr std::uint64_t most_s = 3600;
  const auto set = units::number(value_in(config, "boot.host_shutdown_timeout"));
  return static_cast<int>(std::min(set.value_or(usual_s), most_s));
}

}  // namespace muster::instances
