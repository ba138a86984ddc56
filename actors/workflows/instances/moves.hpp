#pragma once
#include "actors/instances/container.hpp"
#include "actors/workflows/peers/ask_member.hpp"
#include "actors/workflows/peers/transfers.hpp"
#include "schemas/intent.hpp"

/// Instances that go to another member.
namespace muster::workflows {

/// When an instance that ran starts on its new member. `later`: the caller starts it, in order.
enum class start_after_move : unsigned char { at_once, later };

/// What a move does with a running virtual machine.
struct move_policy {
  bool is_live_only = false;      ///< refuse the move rather than restart the VM
  std::string restart_reason{};   ///< not empty: restart the VM, and record this as the reason
  bool is_aimed_by_user = false;  ///< see `check_keeps_disks`
};

/// Whether anything holds it where it is. @errors errc::bad_request, errc::unavailable
/// @param with_volumes its custom volumes may go along; else it finds others there
status check_move(const state_view& s, const instance& i, const member& to,
                  bool with_volumes = false);
/// Refuses a member that has another volume with the name of one that this VM writes to. A user
/// may aim a VM at such a copy, but no automatic move does. @errors errc::bad_request
status check_keeps_disks(const state_view& s, const instance& i, const member& to);
/// One of this member, which does not run. Blocks. @param start it there. @errors errc::bad_request
/// with what holds it
status move_here_to(const context& ctx, const caller& by, const instance& i, const member& to,
                    bool start = false);
/// It goes to `to`, and runs there if it ran. Can be repeated. @param notes keys of its config:
/// with a value, they are there before it goes; without, they are gone when it has come
status relocate(const context& ctx, const caller& by, const instance& i, const member& to,
                const string_map& notes, start_after_move start = start_after_move::at_once,
                const move_policy& policy = {});
/// The same; what cannot go runs on where it is.
status relocate_or_stay(const context& ctx, const caller& by, const instance& i, const member& to,
                        start_after_move start = start_after_move::at_once,
                        const move_policy& policy = {});
/// As `relocate_or_stay`, asked of its owner `from`, which may be this member. Blocks.
status send_off(const context& ctx, const caller& by, const instance& i, const member& from,
                const std::string& to, start_after_move start = start_after_move::at_once);
/// It stops here, and its record says that it ran. Can be repeated. Blocks.
status take_down(const context& ctx, const caller& by, const instance& i, bool force);
/// It runs here then, also if it did before: somebody may have asked who was killed since. Blocks.
status make_run(const context& ctx, const caller& by, const instance& i);
/// It has come to its owner, and whoever was to see to the rest is gone: it runs if it ran.
status start_there(const context& ctx, const caller& by, const instance& i);
/// Keys of its configuration; empty values go. Blocks.
status edit_config(const context& ctx, const caller& by, const row_key& key,
                   const string_map& changes);

/// Before its files go there: its image is there, too. The image may have been deleted since: then
/// its unpacked files come from `box`, which is here.
status bring_image(const context& ctx, const caller& by, const instance& i, const member& to,
                   const instances::container& box, const transfer_kind_now& kind = {});

/// Files of an instance of this member on their way to another one.
struct departure {
  instance of;
  instance becomes;  ///< what has them there, and needs its image
  member to;
  std::string path;        ///< of the request that takes them
  std::string own_tree{};  ///< what its own are called there; empty: as here
  bool with_snapshots = true;
  member_id owner{};   ///< it follows them; none: it stays, and may run
  std::string list{};  ///< as in `parcel_wish`
};
/// Blocks. @errors errc::unavailable, errc::unknown_outcome
status send_trees(const context& ctx, const caller& by, const departure& d);

// --- where it comes to

/// The instance that another member asks about, as its record is now.
result<instance> find_arrival(const context& ctx, project_id home, object_id id);
/// Whether its image is here by then: its unpacked files, or a file that could be got.
status bring_image_of(const context& ctx, const instance& i);
/// Whether what has come for it is still there. @errors errc::conflict
status check_arrived_files(const context& ctx, const instance& i);
/// @param is_image they are those of its image
status take_files(const context& ctx, const instance& i, instances::layout how, bool is_image,
                  const instances::part_source& read);
/// All has come: it is this member's.
status take_over(const context& ctx, const caller& by, const instance& i, bool start);
/// The same, asked of its owner, which may be this member. Blocks.
status begin_at(const context& ctx, const caller& by, const instance& i, const member& owner,
                bool start);

}  // namespace muster::workflows
