#include "actors/instances/holding.hpp"

#include "actors/host/limits/cgroups.hpp"

namespace muster::instances {

volumes::state_now state_of(const instances_settings& with) {
  return [&with]() -> std::unique_ptr<state_view> {
    auto me = with.acting();
    return me ? std::move(me->view) : nullptr;
  };
}

status hold_to_limits(const instance_drivers& drivers, const volumes::state_now& now,
                      const std::string& data_dir, const row_key& of) {
  const auto turn = volumes::take_turn(of.id);
  if (!turn) return turn.error();
  const auto state = now();
  const auto row = state ? state->row<instance>(of.project, of.id) : std::nullopt;
  if (!row) return ok();
  const auto c = container_of(*state, *row, data_dir);
  return drivers.runtime_of(c).limit(c);
}

status check_soft_limit(const std::string& data_dir, object_id id, const string_map& config) {
  constexpr std::uint64_t unbounded = 1ULL << 62;
  if (value_in(config, "limits.memory.enforce") != "soft" ||
      value_in(config, "limits.memory").empty() ||
      container_cgroups(data_dir, id).number({"memory.soft_limit_in_bytes"}) < unbounded)
    return ok();
  return fail(errc::refused,
              "this kernel has no soft limits with cgroup v1: unset limits.memory.enforce, or "
              "start the server with cgroup v2");
}

}  // namespace muster::instances
