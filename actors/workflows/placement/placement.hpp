#pragma once
#include "actors/workflows/context.hpp"

/// Which member an instance goes to.
namespace muster::workflows {

/// A choice that another member has made already.
struct made_choice {
  std::string group;
  std::string why;
};

/// What is asked of a place for an instance.
struct place_wish {
  std::string target{};                 ///< a member, or "@GROUP"; empty: any
  std::string reason = "new";           ///< or relocation, evacuation
  bool only_look = false;               ///< nothing is to be made
  std::string source = "{}";            ///< JSON, for a scriptlet: what it is made from
  bool start = false;                   ///< for a scriptlet
  std::optional<made_choice> made{};    ///< `target` was chosen by it
  std::vector<member_id> unsuitable{};  ///< these members are not chosen
};

/// An instance that needs a member, as a scriptlet is told of it.
struct placement_request {
  const instance& what;
  const scheduler::placement_wish& wish;
  std::string reason = "new";
  std::string source = "{}";
  bool start = false;
  /// Of a plan: the candidates, and the destinations of the instances that were decided before.
  const scheduler::placement* ranked = nullptr;
  const std::map<object_id, member_id>* decided = nullptr;
};

/// Keys of an instance's configuration.
constexpr const char* group_key = "volatile.cluster.group";  ///< that it was asked for in
constexpr const char* choice_key = "volatile.placement";     ///< why it is where it is

/// The member that an instance goes to, another one if it has an owner: the one that is asked for,
/// or the one that the leader's scheduler chooses. Notes in the record which cluster group it was
/// asked for, and why it goes there. Blocks. @errors errc::forbidden, errc::not_found,
/// errc::unavailable with what each member was rejected by
result<member> choose_member(const context& ctx, const caller& by, const state_view& s,
                             instance& what, const place_wish& wish);
/// Of one whose files are on `here`: it stays there, unless another member is asked for or its
/// project may not use this one. Blocks. @errors as choose_member
result<member> choose_beside(const context& ctx, const caller& by, const state_view& s,
                             instance what, const member& here, const place_wish& wish);
/// There will be no record: it counts no more. Asks the leader once.
void give_up_choice(const context& ctx, const instance& what);
/// How all members stand to this wish; nothing is reserved. @errors errc::unavailable
result<scheduler::placement> look_at_members(const context& ctx, scheduler::placement_wish what);
/// By this member's own scheduler. @errors errc::not_leader
result<scheduler::placement> choose_here(const context& ctx, scheduler::placement_wish what,
                                         bool leader_cannot = false);

/// Whether its project may have instances there.
bool may_use(const state_view& s, const instance& i, const member& m);
/// Whether the member has made its part of the pool of the root disk.
status check_pool_on(const state_view& s, const instance& i, member_id on);

}  // namespace muster::workflows
