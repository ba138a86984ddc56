#pragma once
#include "actors/instances/instances_actor.hpp"

/// Orders about snapshots and backups. Files are on the disk before a record names them, and go
/// after none does: what is cut short leaves only what `tend` removes.
namespace muster::instances {

/// What an order is about, as its records are now.
struct subject {
  const instances_settings& with;
  const order& what;
  const instance& row;
  const container& box;
};

/// Whether an instance has the files that it had, from the same image: it was not restored,
/// refreshed, rebuilt or moved in between.
bool has_same_files(const instance& now, const instance& before);
/// The instance that is copied for an order, as its record is when the order's turn has come.
/// @param takes_own files are copied, not only snapshots
/// @errors errc::changed: they are others by now
result<instance> source_now(const subject& of, const instance& asked, bool takes_own);

status take_snapshot(const subject& of, instance_snapshot made, bool with_memory = false);
/// If the instance runs, it runs again afterwards.
/// After a stateful restore the VM stays stopped, and its next start continues from the memory in
/// the snapshot.
status restore_snapshot(const subject& of, const orders::restore& how);
status back_up(const subject& of, const orders::back_up& how);
/// `backup_request::ready` becomes its tree.
status take_ready(const container& c, const std::string& folder);
/// A new instance that is a copy gets its files; others have theirs.
/// @errors errc::busy: they are still to come
status take_copy(const subject& of, const orders::create& how);
/// Files of a snapshot or backup whose record is gone.
status drop_kept(const subject& of, const object& gone);
/// What is due: of the actor's own.
status tend(const subject& of);

/// In a shared pool, enters a new tree in the catalog before a record refers to the tree.
status share_tree(const subject& of, const std::string& tree);

}  // namespace muster::instances
