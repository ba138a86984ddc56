#include "actors/workflows/instances/copies.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/node/secrets.hpp"
#include "actors/workflows/failover/gathering.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/witnesses.hpp"

namespace muster::workflows {

namespace {

/// In the devices `then` of a copied snapshot, replaces the MAC and IP addresses of the source
/// instance `from` with those of the copy `to`. Otherwise the addresses would conflict, and no
/// snapshot of the copy could be restored while the source exists.
void replace_source_addresses(const instance& from, const instance& to, device_map& then) {
  for (auto& [name, device] : then) {
    const auto theirs = from.devices.find(name);
    if (theirs == from.devices.end()) continue;
    const auto own = to.devices.find(name);
    for (const char* key : {"hwaddr", "ipv4.address", "ipv6.address", "ipv4.routes.external",
                            "ipv6.routes.external"}) {
      const auto now = own == to.devices.end() ? "" : value_in(own->second, key);
      const auto at = device.find(key);
      if (at == device.end() || at->second != value_in(theirs->second, key) || at->second == now)
        continue;
      if (now.empty())
        device.erase(at);
      else
        at->second = now;
    }
  }
}

/// Returns the members whose hosts lack a path, a device or an interface that the copy inherits.
/// The copy has no record yet, so the members check its source.
std::vector<member_id> members_lacking_host_needs(const context& ctx, const state_view& s,
                                                  const instance& copy, instance source) {
  std::vector<member_id> lacking;
  if (!failover::has_host_needs(s, copy)) return lacking;
  source.wanted = power::running;
  const auto known = failover::gather_facts(ctx, s, {.placed = {source}});
  for (const auto& m : hosting_members(s)) {
    const auto has_obstacle = [&] {
      const auto host = known->members.find(m.id());
      return host != known->members.end() && host->second.host_obstacles.contains(source.head.id);
    };
    if (m.id() != copy.owner && (!known || known->silent.contains(m.id()) || has_obstacle()))
      lacking.push_back(m.id());
  }
  return lacking;
}

}  // namespace

std::vector<member_id> members_unfit_for_copy(const context& ctx, const state_view& s,
                                              const instance& copy, instance source) {
  // A volume of the same name on another member holds other data.
  const bool writes_to_local_volume =
      std::ranges::any_of(expand(s, copy).devices, [&](const auto& named) {
        const auto pool = value_in(named.second, "pool");
        return !pool.empty() && !value_in(named.second, "source").empty() &&
               !is_concurrent_pool(s, pool) && !units::is_true(value_in(named.second, "readonly"));
      });
  // The copies of dependent volumes do not exist yet. They can move if their originals can.
  const bool has_dependents = !dependent_disks_in(source.devices).empty();
  auto unfit = members_lacking_host_needs(ctx, s, copy, source);
  source.wanted = power::stopped;
  for (const auto& m : hosting_members(s))
    if (m.id() != copy.owner && (writes_to_local_volume || !check_move(s, copy, m) ||
                                 (has_dependents && !check_move(s, source, m, true))))
      unfit.push_back(m.id());
  return unfit;
}

status copy_instance(const context& ctx, const caller& by, const instance& i,
                     const copy_source& from, const member& to, bool start,
                     const member_chooser& choose_again) {
  std::vector<object> kept;
  // Pairs of source and destination directories.
  auto directories = std::make_shared<instances::backup_request>();
  for (auto one : from.kept) {
    const auto old = instances::snapshot_tree(one);
    one.head = head_of_copy(one);
    one.home = i.head.project;
    one.uuid = node::make_uuid({0});
    replace_source_addresses(from.of, i, one.was.devices);
    directories->snapshots.emplace_back(old, instances::snapshot_tree(one));
    kept.emplace_back(std::move(one));
  }
  // The instance's own directory comes last, so its presence means that the copy is complete.
  directories->snapshots.emplace_back(from.at ? instances::snapshot_tree(*from.at) : "", i.tree);
  return create_with_files(ctx, by, i, kept, {std::move(directories), from.of}, to, start,
                           choose_again);
}

}  // namespace muster::workflows
