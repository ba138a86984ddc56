#include "actors/maintenance/planned_outages.hpp"

#include "actors/events/narration.hpp"
#include "actors/instances/priorities.hpp"
#include "actors/maintenance/calls.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/state/planned_stops.hpp"
#include "actors/workflows/members/healing.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::maintenance {

namespace {

/// Calls members in parallel, and keeps the first error of each member.
class member_calls {
public:
  member_calls(const workflows::context& ctx, const rpc::handlers& local, rpc::caller by)
      : ctx_(ctx), local_(local), by_(std::move(by)) {}

  template <class Request>
  void send(const std::vector<member>& to, const Request& request, std::chrono::seconds timeout) {
    const auto online = ctx_.online();
    rpc::run_in_parallel("call of all members", to.size(), to.size(), [&] {
      return [&](std::size_t n) {
        const auto done =
            to[n].id() == self_
                ? rpc::decode_reply<unit>(local_.serve({by_, {}, {}}, rpc::encode_call(request)))
            : online.contains(to[n].id()) ? ctx_.peers().call(by_, to[n], request, {timeout})
                                          : fail(errc::unavailable, "the member is offline");
        // At the last call all instances have stopped, and a member that misses the call finishes
        // alone.
        const bool is_gone =
            std::is_same_v<Request, calls::finish_shutdown> && !done &&
            (done.error().code == errc::unavailable || done.error().code == errc::unknown_outcome);
        if (!done && !is_gone && !errors_.find(to[n].name))
          errors_.put(to[n].name, done.error().detail);
      };
    });
  }

  [[nodiscard]] status outcome(const std::string& heading) const {
    std::string text;
    for (const auto& [name, why] : errors_.copy())
      text += (text.empty() ? ": " : "; ") + name + ": " + why;
    return text.empty() ? ok() : fail(errc::refused, heading + text);
  }

private:
  const workflows::context& ctx_;
  const rpc::handlers& local_;
  rpc::caller by_;
  member_id self_ = ctx_.server().self();  ///< a second coordinator may stop this member
  storage::shared_map<std::string, std::string> errors_;
};

std::vector<calls::stop_instances> stops_in_order(const state_view& s) {
  const auto all = s.all<instance>();
  std::vector<string_map> configs;
  configs.reserve(all.size());
  for (const auto& i : all) configs.push_back(expand(s, i).config);
  std::vector<calls::stop_instances> stops;
  for (const auto& group : instances::stop_groups(configs)) {
    stops.emplace_back();
    for (const auto n : group) stops.back().ids.push_back(all[n].head.id);
  }
  return stops;
}

set_config end_of_suspension() {
  return {{{fence::suspended_key, ""}, {fence::suspended_until_key, ""}}, {}};
}

}  // namespace

result<std::vector<std::string>> resume_failover(const workflows::context& ctx,
                                                 const rpc::caller& by) {
  MUSTER_TRY(ctx.submit(by, end_of_suspension()));
  const auto s = ctx.server().local_view();
  const auto online = ctx.online();
  std::vector<std::string> notes;
  for (const auto& m : s->all<member>()) {
    if (online.contains(m.id()) || !workflows::is_healable(*s, m)) continue;
    const auto extension = fence::extension_of(m);
    if (fence::longest_lease_ms(m) == 0)
      notes.push_back(m.name + " is silent, and its instances do not fail over. Make sure that " +
                      m.name + " is off, and run: incus cluster evacuate " + m.name +
                      " --action heal");
    else if (extension)
      notes.push_back(m.name + " is silent, and may run its instances until about " +
                      fence::utc_time_text(extension->at_ms + extension->length_ms) +
                      ". They fail over after that time. If " + m.name +
                      " is off, run: muster replica promote INSTANCE --member-is-off");
  }
  return notes;
}

void end_expired_suspension(const workflows::context& ctx) {
  const auto s = ctx.server().local_view();
  const auto end_ms = fence::suspension_end_ms(*s);
  if (!end_ms || wall_ms() < *end_ms || !workflows::is_leader_with_quorum(ctx)) return;
  auto change = end_of_suspension();
  change.expected = s->only<server_config>().value_or(server_config{}).head.modified;
  if (ctx.submit(rpc::internal_caller("failover"), std::move(change)))  // else at the next call
    ctx.log("info", "The suspension of failover has ended");
}

status suspend_failover(const workflows::context& ctx, const rpc::handlers& local,
                        const rpc::caller& by, std::optional<std::uint64_t> end_ms) {
  string_map changes{{fence::suspended_key, "true"}};
  if (end_ms) changes[fence::suspended_until_key] = std::to_string(*end_ms / 1000);
  MUSTER_TRY(ctx.submit(by, set_config{changes, {}}));
  member_calls members(ctx, local, by);
  members.send(ctx.server().local_view()->all<member>(), calls::confirm_suspension{},
               std::chrono::seconds(30));
  return members.outcome(
      "Failover is suspended, but these members may still fence their instances");
}

status shut_down_cluster(const workflows::context& ctx, const rpc::handlers& local,
                         const rpc::caller& by) {
  constexpr std::chrono::minutes stop_timeout(9);
  constexpr std::chrono::minutes ordered_time_max(4);
  ctx.log("info", "Shutting down the cluster; by " + events::describe_requestor(by.who));
  auto all = ctx.server().local_view()->all<member>();
  const auto coordinator = ctx.server().self();
  member_calls members(ctx, local, by);
  members.send(all, calls::prepare_shutdown{coordinator}, std::chrono::seconds(60));
  // A battery does not last for ever: after a deadline, the members no longer wait for each other.
  const auto ordered_until = rpc::clock::now() + ordered_time_max;
  const auto stops = stops_in_order(*ctx.server().local_view());
  calls::stop_instances late;
  for (const auto& group : stops)
    if (rpc::clock::now() < ordered_until)
      members.send(all, group, stop_timeout);
    else
      late.ids.insert(late.ids.end(), group.ids.begin(), group.ids.end());
  if (!late.ids.empty()) members.send(all, late, stop_timeout);
  const auto self = std::partition(all.begin(), all.end(),
                                   [&](const member& m) { return m.id() != coordinator; });
  members.send({all.begin(), self}, calls::finish_shutdown{}, stop_timeout);
  members.send({self, all.end()}, calls::finish_shutdown{}, stop_timeout);
  return members.outcome("The cluster was shut down, with errors on these members");
}

}  // namespace muster::maintenance
