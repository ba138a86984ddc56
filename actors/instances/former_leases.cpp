#include "actors/instances/former_leases.hpp"

#include "storage/threads/waits.hpp"

#include <format>

namespace muster::instances {

bool has_former_lease(const state_view& s, object_id instance) {
  return s.row<pending_failover>({}, instance).value_or(pending_failover{}).lease_ms != 0;
}

status await_former_lease(const instances_settings& with, const instance& row, bool may_wait) {
  constexpr std::chrono::seconds wait_max{100};
  constexpr std::chrono::seconds margin{10};
  std::chrono::milliseconds lease{};
  const auto has_ended = [&] {
    const auto me = with.acting();
    if (!me) return false;
    lease = std::chrono::milliseconds(
        me->view->row<pending_failover>({}, row.head.id).value_or(pending_failover{}).lease_ms);
    return lease.count() == 0;
  };
  if (has_ended()) return ok();
  if (may_wait && lease + margin <= wait_max &&
      storage::wait_until(std::chrono::steady_clock::now() + lease + margin,
                          "the end of a former member's lease",
                          storage::every(std::chrono::milliseconds(100)), has_ended))
    return ok();
  return fail(
      errc::busy,
      std::format("Instance \"{}\" cannot start yet: its former member may run the instance "
                  "until that member's lease of {} s has ended",
                  row.name, std::chrono::ceil<std::chrono::seconds>(lease).count()));
}

}  // namespace muster::instances
