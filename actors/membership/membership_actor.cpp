#include "actors/membership/membership_actor.hpp"

#include "actors/node/node.hpp"
#include "actors/node/removal/former_members.hpp"
#include "actors/raft/guarded.hpp"
#include "actors/reconcile/workers.hpp"
#include "schemas/basic/log_lines.hpp"

namespace muster::membership {

namespace {

using namespace std::chrono_literals;

bool is_due(node::node& server, task which) {
  switch (which) {
    case task::announce_address:
      return has_unannounced_address(server);
    case task::fetch_certificate:
      return missing_certificate(server).has_value();
    case task::reset:
      return server.awaits_reset();
    case task::report_exclusion:
      return server.identity().is_excluded();
    case task::resume_join:
      return server.has_interrupted_join();
    case task::stop_duplicates:
      return server.is_former_member() || server.identity().is_excluded();
  }
  return false;
}

const char* description_of(task which) {
  switch (which) {
    case task::announce_address:
      return "announcement of this member's address";
    case task::fetch_certificate:
      return "fetch of the cluster certificate";
    case task::reset:
      return "reset of this server";
    case task::report_exclusion:
      return "report of this server's exclusion";
    case task::resume_join:
      return "interrupted join";
    case task::stop_duplicates:
      return "stop of the instances that run elsewhere";
  }
  return "";
}

std::string announcement_problem(node::node& server, const status& announced) {
  if (announced) return {};
  const auto& why = announced.error();
  if (why.code == errc::busy)
    return "The move to the address " + server.address() + " is delayed: " + why.detail;
  if (why.code != errc::conflict || server.identity().is_excluded()) return {};
  return "the address " + server.address() + " is still in use by another member: " + why.detail;
}

attempt_ended attempt(node::node& server, const rpc::client& peers, task which,
                      const std::stop_token& stop) {
  switch (which) {
    case task::announce_address: {
      const auto announced = announce_address(server, stop);
      return {which, announced ? 50ms : 500ms, announcement_problem(server, announced)};
    }
    case task::fetch_certificate:
      fetch_certificate(server, peers, stop);
      return {which, 500ms};
    case task::reset:
      server.reset();
      return {which, 0ms};
    case task::report_exclusion:
      return {which, server.identity().report_exclusion(stop) ? 10s : 1s};
    case task::resume_join:
      server.resume_join();
      return {which, 2s};
    case task::stop_duplicates:
      return {which, node::stop_instances_running_elsewhere(server, stop) ? 1s : 30s};
  }
  return {which, 0ms};
}

}  // namespace

membership_handle::behavior_type membership_actor(
    membership_handle::stateful_pointer<membership_state> self, node::node* server,
    const rpc::client* peers, const raft::stop_member& stop) {
  raft::stop_on_exception(self, "membership", stop);
  const reconcile::workers workers(self, "membership", reconcile::workers::one_for_each_object);
  const auto start_if_due = [=](task which) {
    auto& state = self->state;
    if (state.stop.stop_requested() || state.running.contains(which) ||
        state.pausing.contains(which) || !is_due(*server, which))
      return;
    state.running.insert(which);
    workers.request(description_of(which), attempt_ended{which, 1s},
                    [=, stopping = state.stop.get_token()] {
                      return attempt(*server, *peers, which, stopping);
                    });
  };
  const auto quit_if_idle = [=] {
    // A join is not waited for: it can take long, and it resumes at the next start.
    const auto& running = self->state.running;
    if (self->state.stop.stop_requested() && running.size() == running.count(task::resume_join))
      self->quit();
  };
  return {[=](check_task m) { start_if_due(m.which); },
          [=](const attempt_ended& m) {
            auto& last = self->state.last_problem[m.which];
            if (!m.problem.empty() && std::exchange(last, m.problem) != m.problem)
              log_line(log_part::server, log_level::info, m.problem);
            self->state.running.erase(m.which);
            self->state.pausing.insert(m.which);
            self->delayed_send(self, m.pause, pause_ended{m.which});
            quit_if_idle();
          },
          [=](pause_ended m) {
            self->state.pausing.erase(m.which);
            start_if_due(m.which);
            if (!self->state.running.contains(m.which)) self->state.last_problem.erase(m.which);
          },
          [=](shut_down) {
            self->state.stop.request_stop();
            quit_if_idle();
          }};
}

void subscribe(reconcile::subscriptions& to, const membership_handle& actor) {
  // A copy of this member's disk may have recorded its own address.
  to.add({table::member}, [actor] { caf::anon_send(actor, check_task{task::announce_address}); });
  to.add({table::cluster}, [actor] { caf::anon_send(actor, check_task{task::fetch_certificate}); });
}

}  // namespace muster::membership
