#include "storage/driver_volumes/shared_disks.hpp"

#include "schemas/basic/fault_point.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_pools/shared_storage.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/write_error_watch.hpp"

#include <algorithm>
#include <sstream>

namespace muster::storage {

namespace {

/// The claim that the catalog may have. It is stored before the catalog is written.
constexpr const char* announced_attribute = "announced";
/// The claim that the catalog is known to have.
constexpr const char* confirmed_attribute = "confirmed";

disk_claim claim_in(const anchor& of, const char* attribute) {
  disk_claim claim;
  std::istringstream(of.attribute(attribute)) >> claim.disk >> claim.token;
  return claim;
}

const shared_storage& storage_of(const volume_pool& pool) { return *pool.driver->shared(); }

result<catalog_entries> read_catalog(const volume_pool& pool, const std::string& disk) {
  if (const auto outage = outage_of(pool); !outage.empty()) return fail(errc::unavailable, outage);
  return disk.empty() ? catalog_entries{} : storage_of(pool).read_entries(pool, disk);
}

bool has_later_owner(const catalog_entries& all, const std::string& token) {
  return all.upper_bound(token) != all.end();
}

bool lists_volume(const catalog_entries& all, const anchor& of) {
  return std::ranges::any_of(all,
                             [&](const auto& entry) { return entry.second.volume == of.id.name; });
}

bool has_later_user(const catalog_entries& all, const std::string& token, const anchor& of) {
  return lists_volume({all.upper_bound(token), all.end()}, of);
}

failure taken_over(const std::string& disk) {
  return fail(errc::changed, "another cluster member has taken over the disk " + disk);
}

status while_locked(const std::string& path, const std::function<status()>& work) {
  const resource_lock alone(lock_kind::shared_disk, path, std::chrono::minutes(2));
  return alone ? work()
               : fail(errc::busy, "timed out waiting for another operation on " + path +
                                      ": check the storage pool");
}

status remove_anchor_only(const anchor& of) {
  MUSTER_TRY(of.set_attribute(borrowed_attribute, "true"));
  std::error_code failed;
  remove_tree(of.path, failed);
  return failed ? fail(errc::refused, "Failed to detach " + of.path + ": " + failed.message())
                : ok();
}

/// Writes this member's entry, and checks that no other entry has changed since `before`. Of two
/// members that do this at once, at least one sees the other's entry, and gives up.
status enter_in_catalog(const anchor& of, const disk_claim& claim, catalog_entries before) {
  const auto& shared = storage_of(of.pool);
  const auto client = shared.client_of(of.pool, of.id);
  MUSTER_TRY(client);
  const catalog_entry own{of.id.name, *client};
  const bool is_new = std::exchange(before[claim.token], own) != own;
  auto done = of.set_attribute(announced_attribute, claim.disk + " " + claim.token);
  if (done && is_new) done = shared.write_entry(of.pool, claim.disk, claim.token, own);
  fault_point("shared.after_entry");
  const auto after = done ? read_catalog(of.pool, claim.disk) : done.error();
  MUSTER_TRY(after);
  if (*after != before) return taken_over(claim.disk);
  for (const auto& [token, entry] : before)
    if (done && token != claim.token && entry.volume == own.volume)
      done = shared.remove_entry(of.pool, claim.disk, token, of.id);
  return done ? of.set_attribute(confirmed_attribute, claim.disk + " " + claim.token) : done;
}

/// The connection is opened after the others are revoked, and is in the catalog before its first
/// write.
status fence_and_mount(const anchor& of, const disk_claim& claim, const catalog_entries& known) {
  const auto& shared = storage_of(of.pool);
  auto done = shared.deactivate(of.pool, of.id);
  for (const auto& [token, entry] : known)
    if (done && entry.volume == of.id.name && !entry.client.empty())
      done = shared.revoke(of.pool, entry.client);
  const auto active = done ? of.pool.driver->activate(of.pool, &of.id) : done.error();
  MUSTER_TRY(active);
  // While the device is open, no cleanup can unmap it and let another volume take its number.
  const descriptor device(::open(active->source.c_str(), O_RDONLY | O_CLOEXEC));
  done = enter_in_catalog(of, claim, known);
  return done ? mount_for_all(*active, of.path) : done;
}

status attach_from_catalog(const volume_pool& pool, const std::string& path,
                           const disk_claim& claim, const catalog_entries& known) {
  if (known.empty())
    return fail(errc::not_found, "the shared storage does not have the disk " + claim.disk +
                                     ": check that all members use the same storage");
  const auto& name = known.rbegin()->second.volume;
  // A volume has only one anchor. An interrupted attempt may have left one, and after a restore of
  // the cluster state, a record may need a volume in the trash.
  for (const auto& directory : {pending_directory(pool), pool.directory + "/trash"})
    for (const auto& discarded : anchors_below(pool, directory))
      MUSTER_TRY(discarded.id.name == name ? remove_anchor_only(discarded) : ok());
  return create_anchor(path, {{}, name},
                       [&](const anchor& made) { return fence_and_mount(made, claim, known); });
}

/// Returns whether another member has attached the anchor's disk since this member did.
result<bool> is_outdated(const anchor& of, const disk_claim& claim, const catalog_entries& known) {
  const auto confirmed = claim_in(of, confirmed_attribute);
  const auto announced = claim_in(of, announced_attribute);
  const auto& last = confirmed.disk.empty() ? announced : confirmed;
  const auto all = last.disk == claim.disk ? known : read_catalog(of.pool, last.disk);
  MUSTER_TRY(all);
  if (!confirmed.disk.empty() && !lists_volume(*all, of)) return true;
  return std::any_of(all->upper_bound(last.token), all->end(), [&](const auto& entry) {
    if (last.disk != claim.disk && entry.second.volume != of.id.name) return false;
    return last.disk != announced.disk || entry.first != announced.token;
  });
}

/// A recovered disk gets a new name. No member may find its volume under the old name afterwards.
status withdraw_old_name(const anchor& of, const disk_claim& claim) {
  const auto old = claim_in(of, announced_attribute);
  if (old.disk.empty() || old.disk == claim.disk) return ok();
  MUSTER_TRY(of.set_attribute(confirmed_attribute, ""));
  MUSTER_TRY(storage_of(of.pool).remove_entry(of.pool, old.disk, old.token, of.id));
  const auto left = read_catalog(of.pool, old.disk);
  MUSTER_TRY(left);
  return has_later_user(*left, old.token, of) ? taken_over(old.disk) : ok();
}

status attach_locked(const std::string& path, const disk_claim& claim) {
  if (is_disk_attached(path, claim)) return ok();
  const auto pool = pool_for_anchor(path);
  if (!pool || !pool->driver->shared())
    return fail(errc::unavailable, "the storage pool of " + path + " is not set up on this member");
  const auto known = read_catalog(*pool, claim.disk);
  MUSTER_TRY(known);
  if (has_later_owner(*known, claim.token)) return taken_over(claim.disk);
  const auto found = find_anchor(path);
  const auto outdated = found ? is_outdated(*found, claim, *known) : false;
  MUSTER_TRY(outdated);
  auto done = ok();
  if (found) done = *outdated ? remove_anchor_only(*found) : withdraw_old_name(*found, claim);
  MUSTER_TRY(done);
  if (!found || *outdated)
    done = attach_from_catalog(*pool, path, claim, *known);
  else
    done = is_mounted_on(path) ? enter_in_catalog(*found, claim, *known)
                               : fence_and_mount(*found, claim, *known);
  return done ? anchor{*pool, {}, path}.set_attribute(borrowed_attribute, "") : done;
}

}  // namespace

bool is_disk_attached(const std::string& path, const disk_claim& claim) {
  const auto found = is_mounted_on(path) ? find_anchor(path) : std::nullopt;
  if (!found || !found->attribute(borrowed_attribute).empty()) return false;
  const auto confirmed = claim_in(*found, confirmed_attribute);
  return confirmed.disk == claim.disk && confirmed.token >= claim.token;
}

status attach_disk(const std::string& path, const disk_claim& claim) {
  return while_locked(path, [&] { return attach_locked(path, claim); });
}

status detach_disk(const std::string& path) {
  return while_locked(path, [&]() -> status {
    const auto found = find_anchor(path);
    if (!found) return ok();
    const auto claim = claim_in(*found, confirmed_attribute);
    if (claim.disk.empty())
      return fail(errc::changed, path + " was created during the move: try again");
    const auto& shared = storage_of(found->pool);
    MUSTER_TRY(write_error_watch(path).sync());
    MUSTER_TRY(remove_anchor_only(*found));
    // If a process still has the volume open, the entry stays, and the next owner revokes it.
    if (!shared.deactivate(found->pool, found->id)) return ok();
    return shared.write_entry(found->pool, claim.disk, claim.token, {found->id.name});
  });
}

status cede_disk(const std::string& path, const std::string& token) {
  return while_locked(path, [&]() -> status {
    const auto found = find_anchor(path);
    const auto own = found ? claim_in(*found, announced_attribute) : disk_claim{};
    if (own.disk.empty() || (!token.empty() && token <= own.token)) return ok();
    const auto all = read_catalog(found->pool, own.disk);
    MUSTER_TRY(all);
    const bool was_replaced =
        has_later_owner(*all, own.token) && all->rbegin()->second.volume != found->id.name;
    return was_replaced ? ok() : remove_anchor_only(*found);
  });
}

status review_disk(const std::string& path) {
  return while_locked(path, [&]() -> status {
    const auto found = find_anchor(path);
    const auto own = found ? claim_in(*found, confirmed_attribute) : disk_claim{};
    if (own.disk.empty()) return ok();
    const auto all = read_catalog(found->pool, own.disk);
    MUSTER_TRY(all);
    if (all->empty() || has_later_owner(*all, own.token)) return remove_anchor_only(*found);
    return is_mounted_on(path) ? ok() : fence_and_mount(*found, own, *all);
  });
}

status release_shared(const anchor& of) {
  const auto& shared = storage_of(of.pool);
  if (!of.attribute(borrowed_attribute).empty()) return shared.disown(of.pool, of.id);
  const auto own = claim_in(of, announced_attribute);
  const auto all = read_catalog(of.pool, own.disk);
  MUSTER_TRY(all);
  const bool was_withdrawn = !of.attribute(confirmed_attribute).empty() &&
                             !all->contains(own.token) && !lists_volume(*all, of);
  if (was_withdrawn || has_later_user(*all, own.token, of)) return shared.disown(of.pool, of.id);
  auto done = of.pool.driver->release(of.pool, of.id);
  for (const auto& [token, entry] : *all)
    if (done && entry.volume == of.id.name)
      done = shared.remove_entry(of.pool, own.disk, token, of.id);
  // Clear the claim, so that a retry after a crash does not mistake the missing catalog entries
  // for a takeover by another member.
  return done ? of.set_attribute(confirmed_attribute, "") : done;
}

}  // namespace muster::storage
