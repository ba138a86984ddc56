#include "http/reports/remote_operations.hpp"

#include "actors/node/secrets.hpp"
#include "actors/raft/guarded.hpp"
#include "actors/reconcile/workers.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"

namespace muster::http {

namespace {

constexpr auto operation_poll_interval = std::chrono::seconds(1);
constexpr int offline_polls_max = 10;
constexpr int polls_between_listings = 5;
constexpr std::size_t tracked_operations_max = 10'000;
constexpr std::size_t ended_operations_max = 1'000;

void publish_loss(const remote_operations_settings& with, node::operation o, const char* why) {
  o.now = node::op_status::failure;
  o.resources.clear();
  o.metadata_json = "null";
  o.may_cancel = false;
  o.error = "Cluster member \"" + o.location + "\" ran the operation and " + why +
            ": the operation may have taken effect; "
            "check the result before you retry";
  with.publish(o.project, with.render_event(o));
}

/// Publishes the end of an operation that has ended or vanished. Returns false if it still runs.
bool publish_end(const remote_operations_settings& with, const node::operation& o,
                 const reports::running_operations& listed) {
  const auto now = std::ranges::find(listed.all, o.uuid, &reports::running_operation::uuid);
  if (now == listed.all.end()) {
    publish_loss(with, o, "no longer knows it, for example after a restart");
    return true;
  }
  const auto code = units::number(json_at(now->json, "status_code").value_or("")).value_or(0);
  if (code < static_cast<std::uint64_t>(node::op_status::success)) return false;
  json_writer w;
  w.begin_object()
      .field("type", "operation")
      .field("timestamp", json_at(now->json, "updated_at").value_or(""));
  w.key("metadata").raw(now->json).field("location", o.location).field("project", o.project);
  with.publish(o.project, w.end_object().take());
  return true;
}

operations_listed list_operations_of(const remote_operations_settings& with,
                                     std::vector<std::string> uuids) {
  auto members = with.server->local_view()->all<member>();
  std::erase_if(members, [&](const member& m) {
    return std::ranges::count(uuids, m.id(), node::member_of_uuid) == 0;
  });
  auto replies = with.peers->query_each(
      members, [](const member&) { return reports::list_operations{}; }, limits::dial_deadline);
  operations_listed listed{std::move(uuids), {}};
  for (std::size_t i = 0; i < members.size(); ++i)
    if (replies[i]) listed.by_member[members[i].id()] = *std::move(replies[i]);
  return listed;
}

}  // namespace

remote_operations_handle::behavior_type remote_operations_actor(
    remote_operations_handle::stateful_pointer<remote_operations_state> self,
    const remote_operations_settings& with) {
  raft::stop_on_exception(self, "remote operations", with.stop);
  self->send(self, poll_operations{});
  auto* const state = &self->state;
  const reconcile::workers workers(self, "remote operations", reconcile::workers::in_sequence);
  return {[=](const operation_seen& m) {
            const auto& uuid = m.operation.uuid;
            if (m.operation.has_ended() && m.is_event) {
              state->running.erase(uuid);
              state->ended.push_back(uuid);
              if (state->ended.size() > ended_operations_max) state->ended.pop_front();
            }
            if (uuid.empty() || m.operation.has_ended() ||
                state->running.size() >= tracked_operations_max)
              return;
            if (m.is_event ||
                (!state->running.contains(uuid) && std::ranges::count(state->ended, uuid) == 0))
              state->running[uuid] = {m.operation};
          },
          [=](poll_operations) {
            self->delayed_send(self, operation_poll_interval, poll_operations{});
            if (state->running.empty()) return;
            const auto online = with.server->online();
            std::vector<std::string> quiet;
            for (auto at = state->running.begin(); at != state->running.end();) {
              auto& one = at->second;
              one.offline_polls =
                  online.contains(node::member_of_uuid(at->first)) ? 0 : one.offline_polls + 1;
              if (++one.polls >= polls_between_listings && one.offline_polls == 0)
                quiet.push_back(at->first);
              const bool is_lost = one.offline_polls > offline_polls_max;
              if (is_lost) publish_loss(with, one.operation, "is offline");
              at = is_lost ? state->running.erase(at) : std::next(at);
            }
            if (++state->polls % polls_between_listings == 0 && !quiet.empty() &&
                !std::exchange(state->is_listing, true))
              workers.request("list of operations", operations_listed{},
                              [=] { return list_operations_of(with, quiet); });
          },
          [=](const operations_listed& m) {
            state->is_listing = false;
            for (const auto& uuid : m.uuids) {
              const auto one = state->running.find(uuid);
              const auto listed = m.by_member.find(node::member_of_uuid(uuid));
              if (one != state->running.end() && listed != m.by_member.end() &&
                  publish_end(with, one->second.operation, listed->second))
                state->running.erase(one);
            }
          }};
}

}  // namespace muster::http
