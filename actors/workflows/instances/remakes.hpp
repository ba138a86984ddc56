#pragma once
#include "actors/workflows/instances/creation.hpp"

/// Instances that become others and stay what they are: in another project or pool, with another
/// name or configuration, or with other files.
namespace muster::workflows {

/// Name and settings of the device that is the root disk.
std::pair<std::string, string_map> root_disk_of(const device_map& devices);
/// Where its profiles give it no root disk, or one in another pool than `like` has, it has the root
/// disk of `like`.
void keep_root_disk(const state_view& s, const instance& like, instance& i);

/// What it is to be on its member, before it goes to another. None: it stays as it is.
/// @param asks_for_pool a pool was named
std::optional<instances::remake_wish> remake_for(const context& ctx, const state_view& s,
                                                 const instance& i, instance next,
                                                 bool asks_for_pool, bool drops_snapshots);
/// It becomes that, and then goes to `to`, if there is one. Blocks.
/// @param notes keys of its configuration that it has there
status remake_and_move(const context& ctx, const caller& by, const instance& i,
                       const std::optional<instances::remake_wish>& wish,
                       const std::optional<member>& to, const string_map& notes);

/// `i` as another one's: its clean files have a new name.
/// @param properties keys of its configuration that say what image it is of
instance with_image(instance i, const std::string& fingerprint, const std::string& architecture,
                    const string_map& properties);
/// It begins anew from the image that `next` has. Blocks.
status rebuild_instance(const context& ctx, const caller& by, const instance& i, instance next);

/// `i` gets the files and snapshots of `from`, which is on this member. Blocks.
status refresh_instance(const context& ctx, const caller& by, const instance& i,
                        const instance& from, bool with_snapshots);

/// `i` gets files and snapshots of another server's. Blocks.
/// @param kept its snapshots from then on; none: it keeps those that it has
status refresh_instance(const context& ctx, const caller& by, const instance& i, instance next,
                        std::optional<std::vector<object>> kept,
                        std::shared_ptr<const instances::backup_wish> files);

/// What a member hears whose instance is refreshed from another one elsewhere.
struct refresh_notice {
  instance of;
  project_id like_home;
  object_id like;
  std::string image_was;  ///< of the source
  std::string tree;       ///< of its own new files
  bool with_snapshots = false;
  bool is_difference = false;  ///< from what `begin_refresh` has listed
};
/// Gives the list of what it has. Blocks.
result<std::string> begin_refresh(const context& ctx, const refresh_notice& about);
/// Files come for it. @errors errc::changed
status take_refresh(const context& ctx, const refresh_notice& about, instances::layout how,
                    const instances::part_source& read);
/// They are all here: it has them from now on.
status end_refresh(const context& ctx, const caller& by, const refresh_notice& about);

}  // namespace muster::workflows
