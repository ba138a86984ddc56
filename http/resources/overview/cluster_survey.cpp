#include "http/resources/overview/cluster_survey.hpp"

#include "actors/node/node.hpp"
#include "actors/problems/member_steps.hpp"
#include "actors/raft/core/quorum.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/cluster/member_status.hpp"
#include "http/resources/overview/member_report.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/disk/disk_room.hpp"

#include <algorithm>

namespace muster::http {

namespace {

/// Returns a negative number after the expiry.
std::int64_t days_until_expiry(const std::string& certificate) {
  constexpr std::int64_t day_s = 86'400;
  const auto valid = tls::validity_of(certificate);
  const auto now_s = static_cast<std::int64_t>(wall_ms() / 1000);
  return valid ? (valid->until_s - now_s) / day_s - (valid->until_s < now_s ? 1 : 0) : day_s;
}

void read_report(const state_view& s, const json_object& report, problems::seen_member& m) {
  const auto disk = report.object("disk");
  const auto total = static_cast<std::uint64_t>(disk.number("total"));
  m.has_answered = true;
  // Earlier builds report only the sizes.
  m.has_full_disk =
      disk.flag("full") ||
      (total != 0 && static_cast<std::uint64_t>(disk.number("free")) < storage::reserve_of(total));
  m.damage = report.text("damage");
  m.is_stalled = m.is_stalled || report.flag("repairing");
  m.data_dir = report.text("data_dir");
  m.actual_address = report.text("address");
  m.hanging_pools = report.list("hanging_pools").value_or(std::vector<std::string>{});
  m.full_pools = report.list("full_pools").value_or(std::vector<std::string>{});
  m.fenced_instances = report.list("fenced").value_or(std::vector<std::string>{});
  for (const auto& r : report.objects("replicas").value_or(std::vector<json_object>{})) {
    const auto in = r.flag("late") ? s.find(table::project, {}, r.text("project")) : std::nullopt;
    const auto id = in ? s.find(table::instance, {in->value}, r.text("name")) : std::nullopt;
    if (!id) continue;
    auto& late = m.late_replicas.emplace_back();
    late = {{table::instance, {in->value}, *id}, r.text("on"), {}, r.text("why")};
    if (r.has("age_ms")) late.age_ms = r.number("age_ms");
  }
}

void read_raft_status(const raft::status_view& raft, const std::vector<member_id>& voters,
                      problems::seen_member& m) {
  m.role = m.id == raft.leader ? "leader" : roles::role_name(raft.members, m.id);
  if (m.role.empty()) m.role = "joining";
  m.is_voter = std::ranges::binary_search(voters, m.id);
  for (const auto& p : raft.progress)
    if (p.peer == m.id) {
      m.lag = raft.last.value - std::min(raft.last.value, p.match.value);
      m.differs = p.differs;
      m.is_condemned = p.condemned;
    }
}

void read_link(const link::peer_health& link, problems::seen_member& m) {
  m.times_lost = link.times_lost;
  m.has_other_certificate = !link.is_up && link.is_other;
  if (link.last_heard != clock::time_point{})
    m.silent_ms =
        std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - link.last_heard)
            .count();
}

/// Returns when the last voter of the former majority was heard; 0 if that is unknown.
std::uint64_t time_of_quorum_loss(const problems::seen_cluster& seen) {
  std::uint64_t latest = 0;
  for (const auto& m : seen.members)
    if (m.is_voter && !m.is_reachable && m.silent_ms)
      latest = std::max(latest, seen.at_ms - *m.silent_ms);
  return latest;
}

}  // namespace

cluster_survey survey_members(api& a, node::runtime& now, const state_view& s, bool has_quorum) {
  cluster_survey survey{{has_quorum, a.server().self()}, {}};
  const auto board = now.board();
  const auto online = a.online();
  const auto add_report = [&](const std::string& text) {
    if (auto report = json_object::parse(text, limits::answer_bytes_max))
      survey.reports.emplace(report->text("name"), *report);
  };
  for (const auto& reply : a.work().query_others(s, reports::report_member{}))
    add_report(reply.data);
  add_report(member_report(a));
  auto& seen = survey.seen;
  seen.at_ms = wall_ms();
  const auto links = now.peers().health();
  const auto& voters =
      raft::deciding_voters(board.raft.members, [&](member_id id) { return online.contains(id); });
  for (const auto& row : s.all<member>()) {
    auto& m = seen.members.emplace_back();
    const auto shown = status_of(a, s, row);
    m = {row.id(), row.name, {}, shown.status, shown.message};
    m.is_reachable = online.contains(m.id);
    m.is_stalled = state::is_raised(s, warning_type::voter_stalled, m.id, {});
    m.certificate_days = days_until_expiry(row.certificate);
    read_raft_status(board.raft, voters, m);
    if (const auto link = std::ranges::find(links, m.id, &link::peer_health::id);
        link != links.end())
      read_link(*link, m);
    if (m.id == seen.by) m.has_other_certificate = !a.server().shows_known_certificate();
    if (const auto report = survey.reports.find(m.name); report != survey.reports.end())
      read_report(s, report->second, m);
  }
  seen.certificate_days = days_until_expiry(a.server().shown_pair().certificate);
  if (!has_quorum) seen.quorum_lost_ms = time_of_quorum_loss(seen);
  return survey;
}

problems::survey_function make_survey_function(api& a) {
  return [&a](bool has_quorum) -> std::optional<problems::seen_cluster> {
    const auto now = a.server().now();
    if (!now) return std::nullopt;
    const auto s = (*now)->view();
    auto seen = survey_members(a, **now, *s, has_quorum).seen;
    s->each(table::instance, std::nullopt, [&](const object& row) {
      if (const auto& i = std::get<instance>(row); problems::lacks_files(i))
        seen.without_files.push_back(i.owner);
      return true;
    });
    return seen;
  };
}

}  // namespace muster::http
