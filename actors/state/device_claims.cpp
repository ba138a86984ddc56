#include "actors/state/device_claims.hpp"

#include "actors/state/device_pool.hpp"
#include "actors/state/handlers.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/intent.hpp"

namespace muster::state {

string_map claims_while_running(const state_view& s, const instance& row) {
  auto claims = row.claims;
  std::erase_if(claims, [](const auto& claim) { return !parse_pci_address(claim.first); });
  const auto request = device_request_of(s, row);
  for (const auto& device : request.devices) {
    if (selects_pci(device.second)) continue;
    // The VM keeps running if a required USB device is unplugged.
    if (auto found =
            device_pool(s, row.owner, device_usage::current, row.head.id).take({{device}, true}))
      claims.merge(*found);
  }
  return claims;
}

void release_idle_claims(instance& row) {
  if (intent_of(row) == power::stopped && row.status != instance_status::running &&
      row.status != instance_status::frozen)
    row.claims.clear();
}

status check_passthrough_change(const state_view& s, const instance& row, const device_map& before,
                                const device_map& after) {
  const bool is_running = row.wanted != power::stopped && (row.status == instance_status::running ||
                                                           row.status == instance_status::frozen);
  if (!row.head.id || !is_running) return ok();
  const auto refusal =
      "Cannot change the devices of the running instance " + in_quotes(row.name) + ": ";
  for (const auto& [one, other] : {std::pair{&before, &after}, std::pair{&after, &before}})
    for (const auto& [name, device] : *one) {
      if (!is_passthrough(device) || (other->contains(name) && other->at(name) == device)) continue;
      if (is_machine(row) && selects_pci(device))
        return fail(errc::bad_request, refusal + "the PCI device " + in_quotes(name) +
                                           " can only change while the VM is stopped");
      if (one == &before) continue;
      if (const auto found = device_pool(s, row.owner, device_usage::current, row.head.id)
                                 .take({{{name, device}}, is_machine(row)});
          !found)
        return fail(errc::bad_request, refusal + found.error().detail);
    }
  return ok();
}

outcome handle(transaction& tx, const requestor&, const claim_devices& b) {
  auto row = tx.row<instance>(b.key.project, b.key.id);
  if (!row) return refuse(errc::not_found, "Instance not found");
  if (row->generation != b.generation || row->wanted == power::stopped)
    return refuse(errc::changed, "the instance was moved or stopped in the meantime");
  auto claims = b.is_running ? claims_while_running(tx, *row)
                             : device_pool(tx, row->owner, device_usage::current, row->head.id)
                                   .take(device_request_of(tx, *row));
  if (!claims) return refuse(claims.error());
  if (std::exchange(row->claims, *claims) != *claims) tx.put(*row);
  return done(row->head.id);
}

}  // namespace muster::state
