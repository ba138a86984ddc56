#include "actors/state/live_pool_moves.hpp"

#include "schemas/expanded.hpp"

namespace muster::state {

instance with_pool_after_move(const state_view& s, instance i) {
  const auto pool = move_state_of(i).new_pool.value_or("");
  i.config.erase(move_pool_key);
  if (pool.empty() || i.wanted == power::stopped) return i;
  auto all = expand(s, i);
  for (auto& [name, device] : all.devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/") {
      device["pool"] = pool;
      i.devices[name] = device;
    }
  i.seeded.clear();
  return i;
}

}  // namespace muster::state
