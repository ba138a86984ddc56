#include "actors/workflows/context.hpp"
#include "actors/workflows/parallel.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/codec/levels.hpp"

namespace muster::workflows {

namespace {

constexpr auto answer_within = std::chrono::seconds(1);
/// The longest wait for the members' roles to become stable. Roles change one at a time, and each
/// change needs a catch-up and two Raft configuration changes.
constexpr auto stable_roles_timeout = std::chrono::seconds(15);
constexpr std::size_t parallel_requests_max = 32;
constexpr const char* networks_current = "/internal/networks/current";

}  // namespace

std::vector<member> context::others_online(const state_view& s) const {
  std::vector<member> others;
  const auto who = online();
  for (auto& m : s.all<member>())
    if (m.id() != server().self() && who.contains(m.id())) others.push_back(std::move(m));
  return others;
}

std::vector<std::optional<std::string>> context::ask_each(
    const std::vector<member>& all, const std::function<std::string(const member&)>& target,
    clock::time_point deadline) const {
  std::vector<std::optional<std::string>> said(all.size());
  const auto ask = [&](std::size_t i) {
    auto way = server().way_to(all[i], deadline);
    if (!way) return;
    tls::http_request request;
    request.target = target(all[i]);
    auto answer = way->ask(request, {deadline, limits::answer_bytes_max, {}});
    if (answer && answer->status == 200) said[i] = std::move(answer->body);
  };
  run_in_parallel(all.size(), parallel_requests_max, [&] { return ask; });
  return said;
}

std::vector<std::string> context::ask_others(const state_view& s, const std::string& target,
                                             std::chrono::seconds within) const {
  std::vector<std::string> all;
  for (auto& one :
       ask_each(others_online(s), [&](const auto&) { return target; }, clock::now() + within))
    if (one) all.push_back(*std::move(one));
  return all;
}

/// Waits until the other online members have applied the preceding writes; a read index taken after
/// a write covers that write. In a large cluster only the leader is asked, because it knows what
/// each member has applied.
void context::wait_until_replicated() const {
  const auto now = server().now();
  if (!now || !(*now)->facts()->is_large()) return (void)ask_until_answered("/internal/current");
  const auto deadline = clock::now() + limits::seen_deadline;
  // Catch up first, because another member may have submitted the write.
  (void)server().wait_readable().ok();
  const auto index = server().local_view()->applied();
  const bool has_leader = ask_leader(
      "/internal/current?everywhere=" + std::to_string(index.value),
      [&] { return wait_until_applied(index); }, deadline);
  if (!has_leader) (void)ask_until_answered("/internal/current");
}

bool context::wait_until_applied(log_index index) const {
  auto now = server().now();
  return now && (*now)->wait_until_applied(index, clock::now() + answer_within);
}

std::vector<std::string> context::wait_for_networks(const networks::reconcile_scope& scope) const {
  auto here = std::async(std::launch::async, [&] { return reconcile_local_networks(scope); });
  std::vector<std::string> silent;
  // Members of an earlier version do not support this request.
  if (server().local_view()->only<cluster>().value_or(cluster{}).level >= levels::fourth)
    for (const auto& [name, said] : ask_until_answered(networks_current + query_of(scope)))
      if (said.find(R"("metadata":true)") == std::string::npos) silent.push_back(name);
  if (!here.get()) silent.push_back(server().name());
  return silent;
}

/// Sends the request to every other online member until it answers, and returns the answers by
/// member name. An empty answer means that the member did not answer in time.
std::map<std::string, std::string> context::ask_until_answered(const std::string& target) const {
  const bool takes_work = target.starts_with(networks_current);
  const auto begun = clock::now();
  const auto deadline = begun + (takes_work ? limits::parts_deadline : limits::seen_deadline);
  auto waiting = others_online(*server().local_view());
  std::map<std::string, std::string> answers;
  for (const auto& m : waiting) answers[m.name];
  while (!waiting.empty() && clock::now() < deadline) {
    // Each request restarts the member's network reconciliation, so each retry gets more time.
    const auto more = takes_work ? clock::now() - begun : clock::duration{};
    const auto said = ask_each(
        waiting, [target](const auto&) { return target; },
        std::min(deadline, clock::now() + answer_within + more));
    std::vector<member> silent;
    const auto who = online();
    for (std::size_t i = 0; i < waiting.size(); ++i) {
      if (said[i])
        answers[waiting[i].name] = *said[i];
      else if (who.contains(waiting[i].id()))
        silent.push_back(std::move(waiting[i]));
      else  // no wait for an offline member: it catches up before it counts as online again
        answers.erase(waiting[i].name);
    }
    if (silent.size() == waiting.size()) std::this_thread::sleep_for(std::chrono::milliseconds(20));
    waiting = std::move(silent);
  }
  return answers;
}

/// Sends the request `target` to the leader, or calls `here` if this member leads, until that
/// succeeds or the deadline passes. The leader may change between attempts. Returns false if there
/// is no leader.
bool context::ask_leader(const std::string& target, const std::function<bool()>& here,
                         clock::time_point deadline) const {
  while (clock::now() < deadline) {
    auto now = server().now();
    if (!now || !(*now)->has_leader()) return false;
    const auto leader = (*now)->board().raft.leader;
    if (leader == server().self()) {
      if (here()) break;
    } else if (const auto m = server().local_view()->row<member>({}, {leader.value})) {
      const auto said = ask_each(
          {*m}, [&](const auto&) { return target; },
          std::min(deadline, clock::now() + 2 * answer_within));
      if (said[0]) break;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return true;
}

void context::wait_for_stable_roles() const {
  const auto index = server().local_view()->applied();
  if (!ask_leader(
          "/internal/roles-rest?index=" + std::to_string(index.value),
          [&] { return wait_for_roles(index); }, clock::now() + stable_roles_timeout))
    return;
  // Catch up, so that this member shows the new roles too.
  (void)server().wait_readable().ok();
  wait_until_replicated();
}

bool context::wait_for_roles(log_index index) const {
  auto now = server().now();
  return now && (*now)->wait_for_roles(index, clock::now() + answer_within);
}

}  // namespace muster::workflows
