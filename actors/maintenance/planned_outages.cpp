#include "actors/maintenance/planned_outages.hpp"

#include "actors/events/narration.hpp"
#include "actors/instances/priorities.hpp"
#include "actors/maintenance/calls.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/healing_conditions.hpp"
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

}  // namespace

status suspend_failover(const workflows::context& ctx, const rpc::handlers& local,
                        const rpc::caller& by) {
  MUSTER_TRY(ctx.submit(by, set_config{{{fence::suspended_key, "true"}}, {}}));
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
