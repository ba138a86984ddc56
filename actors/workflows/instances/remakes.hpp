#pragma once
#include "actors/workflows/instances/creation.hpp"

/// Changes an instance's project, pool, name, configuration or files while it keeps its identity.
namespace muster::workflows {

/// Returns the name and the settings of the root disk device.
std::pair<std::string, string_map> root_disk_of(const device_map& devices);
/// Copies the root disk device of the instance `like` to `i`, if the two are in different projects.
/// Does nothing if `i` has its own root disk, or if its profiles provide one in the same pool.
void keep_root_disk(const state_view& s, const instance& like, instance& i);

/// Returns the request that turns the record `i` into `next` on the instance's current member,
/// before any move to another member. Returns nothing if nothing would change.
/// @param asks_for_pool whether the client's request names a pool
std::optional<instances::remake_request> remake_for(const context& ctx, const state_view& s,
                                                    const instance& i, instance next,
                                                    bool asks_for_pool, bool drops_snapshots);
/// Applies the changes in `request`, then moves the instance to `to` if that is set. Blocks the
/// calling thread.
/// @param notes configuration keys that the instance has on the target
status remake_and_move(const context& ctx, const caller& by, const instance& i,
                       const std::optional<instances::remake_request>& request,
                       const std::optional<member>& to, const string_map& notes);

/// Returns `i` based on another image, with a new directory name for its files.
/// @param properties the configuration keys that describe the image
instance with_image(instance i, const std::string& fingerprint, const std::string& architecture,
                    const string_map& properties);
/// Rebuilds the instance from the image of `next`. Blocks the calling thread.
status rebuild_instance(const context& ctx, const caller& by, const instance& i, instance next);

/// Refreshes `i` with the files and snapshots of `from`, which is on this member. Blocks the
/// calling thread.
status refresh_instance(const context& ctx, const caller& by, const instance& i,
                        const instance& from, bool with_snapshots, bool excludes_older = false);

/// Refreshes `i` with the files and snapshots of an instance on another server. Blocks the calling
/// thread.
/// @param kept the snapshots that `i` has afterwards; if unset, `i` keeps its own snapshots
status refresh_instance(const context& ctx, const caller& by, const instance& i, instance next,
                        std::optional<std::vector<object>> kept,
                        std::shared_ptr<const instances::backup_request> files);

/// Tells a member that its instance is being refreshed from an instance on another member.
struct refresh_notice {
  instance of;
  project_id like_home;
  object_id like;
  std::string image_was;  ///< fingerprint of the source instance's image
  std::string tree;       ///< directory of the instance's new files
  bool with_snapshots = false;
  /// Whether only the differences from the file list that `begin_refresh` returned are sent.
  bool is_difference = false;
  bool excludes_older = false;  ///< see `older_missing_snapshots`
};
/// Begins a refresh on the copy's member, and returns the list of the copy's current files. Blocks
/// the calling thread.
result<std::string> begin_refresh(const context& ctx, const refresh_notice& about);
/// Receives the files of a refresh.
/// @errors errc::changed
status receive_refresh(const context& ctx, const refresh_notice& about, instances::layout how,
                       const part_source& read);
/// Switches the instance to the received files once all have arrived.
status end_refresh(const context& ctx, const caller& by, const refresh_notice& about);

}  // namespace muster::workflows
