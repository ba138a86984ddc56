#pragma once
#include "actors/rpc/handlers.hpp"
#include "actors/workflows/context.hpp"

/// Chooses the member for an instance.
namespace muster::workflows {

/// A placement decision that another member made before it forwarded the request.
struct prior_choice {
  std::string group;
  std::string why;
};

/// The options of a placement request.
struct placement_options {
  std::string target{};        ///< a member, or "@GROUP"; empty: any
  std::string reason = "new";  ///< why the instance is placed: "new", "relocation" or "evacuation"
  bool is_dry_run = false;     ///< dry run: nothing will be created
  std::string source = "{}";   ///< the instance's source as JSON, passed to the placement scriptlet
  bool start = false;  ///< whether the instance is to be started, passed to the placement scriptlet
  /// Set if another member has already chosen `target`, and has then forwarded the request.
  std::optional<prior_choice> made{};
  std::vector<member_id> unsuitable{};  ///< members that must not be chosen
  std::string instance_type{};          ///< such as "c2-m4", passed to the placement scriptlet
  /// For a copy: the member of its source, which keeps the copy if no other member can receive it.
  member_id copied_on{};
};

/// What a run of the placement scriptlet is for. Each purpose has its own interpreter process, so
/// that neither launches nor predictions delay a failover.
enum class scriptlet_purpose : unsigned char {
  placement,
  failover,
  prediction,  ///< the scriptlet's messages are not logged
};

/// A placement request as it is passed to the scriptlet.
struct placement_request {
  const instance& what;
  const scheduler::placement_wish& wish;
  std::string reason = "new";
  std::string source = "{}";
  bool start = false;
  /// Set when several instances are planned together: the ranked candidate members, and the
  /// destinations of the instances that were placed earlier in the plan.
  const scheduler::placement* ranked = nullptr;
  const std::map<object_id, member_id>* decided = nullptr;
  std::string instance_type{};
  scriptlet_purpose purpose = scriptlet_purpose::placement;
  clock::time_point deadline = clock::time_point::max();
};

/// Returns the source of `instances.placement.scriptlet`; empty if the key is not set.
std::string placement_scriptlet(const state_view& s);

/// The instance configuration keys that record how the instance was placed.
constexpr const char* group_key = "volatile.cluster.group";  ///< the requested cluster group
constexpr const char* choice_key = "volatile.placement";     ///< the reason for the placement

/// Chooses a member for an instance, other than its current owner: the requested member, or the
/// choice of the leader's scheduler. Stores the requested cluster group and the reason in `what`.
/// Blocks the calling thread.
/// @errors errc::forbidden, errc::not_found, errc::unavailable with the reason why each member was
/// rejected
result<member> choose_member(const context& ctx, const caller& by, const state_view& s,
                             instance& what, const placement_options& request);
/// Chooses a member for an imported instance, whose files are on the member `here`. Returns `here`,
/// unless another member is requested or the project may not use `here`. Blocks the calling thread.
/// @errors see `choose_member`
result<member> choose_for_local_files(const context& ctx, const caller& by, const state_view& s,
                                      instance what, const member& here,
                                      const placement_options& request);
/// Releases the scheduler's reservation for an instance that will not be created. Asks the leader
/// only once.
void release_reservation(const context& ctx, const instance& what);
/// Ranks all members for the request without reserving anything.
/// @errors errc::unavailable
result<scheduler::placement> rank_members(const context& ctx, scheduler::placement_wish what);

/// Checks that the client may name a target member or cluster group in this project.
status check_may_target(const state_view& s, const caller& by, project_id in);
/// Returns whether the instance's project may have instances on the member.
bool may_use(const state_view& s, const instance& i, const member& m);
/// Checks that the member has created the pool of the instance's root disk.
status check_pool_on(const state_view& s, const instance& i, member_id on);

/// Registers the leader's handler for the placement requests of other members.
void add_placement_handler(rpc::handlers& calls, const context& ctx);

}  // namespace muster::workflows
