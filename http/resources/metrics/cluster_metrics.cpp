#include "http/resources/metrics/cluster_metrics.hpp"

#include "actors/networks/bgp/bird_process.hpp"
#include "actors/node/node.hpp"
#include "actors/workflows/failover/replica_report.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/members/failover_targets.hpp"
#include "http/resources/cluster/member_status.hpp"
#include "http/resources/overview/problem_json.hpp"
#include "http/resources/vaults/vault_json.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/drill_keys.hpp"
#include "schemas/net/uplink_config.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <set>

namespace muster::http {

namespace {

double seconds(clock::duration d) { return std::chrono::duration<double>(d).count(); }

/// Each thing in the words of Incus 7, and in those of muster, which alerts and dashboards use.
void write_members(metric_page& page, api& a, const state_view& s) {
  constexpr std::uint64_t is_so = 1;
  const auto members = s.all<member>();
  for (const char* name : {"incus_cluster_member", "incus_cluster_member_info"}) {
    page.begin({name, gauge, "Information about a cluster member; always 1."});
    for (const auto& m : members)
      page.line({{"architecture", m.architecture},
                 {"failure_domain", m.failure_domain},
                 {"member", m.name}},
                is_so);
  }
  page.begin({"incus_cluster_member_status", gauge,
              "Status of a member: 1 for its current status, spelled both Online and online."});
  for (const auto& m : members)
    for (const auto now = status_of(a, s, m).status;
         const std::string one :
         {"Online", "Offline", "Evacuated", "Blocked", "Evacuating", "Restoring"})
      for (const auto& spelled : {one, text_rules::lower(one)})
        page.line({{"member", m.name}, {"status", spelled}}, std::uint64_t{now == one});
  page.begin({"incus_cluster_member_role", gauge,
              "The Raft role of a member, and its roles in the API; always 1."});
  for (const auto& m : members) {
    const auto named = roles_of(a, m);
    std::set<std::string> roles(named.begin(), named.end());
    if (const auto standing = s.row<member_standing>({}, m.head.id)) roles.insert(standing->role);
    for (const auto& role : roles) page.line({{"member", m.name}, {"role", role}}, is_so);
  }
  page.begin({"incus_cluster_member_group", gauge, "The groups of a member; always 1."});
  for (const auto& m : members)
    for (const auto& group : m.groups) page.line({{"group", group}, {"member", m.name}}, is_so);
}

std::string name_in(const state_view& s, member_id id) {
  const auto m = s.row<member>({}, {id.value});
  return m ? m->name : std::to_string(id.value);
}

/// What the links to the others have heard.
void write_links(metric_page& page, node::runtime& r, const state_view& s) {
  auto health = r.peers().health();
  std::erase_if(health, [](const link::peer_health& h) { return h.is_unlinked; });
  page.begin({"muster_member_silent_seconds", gauge,
              "Seconds since the last message from another member."});
  for (const auto& h : health)
    if (h.last_heard != clock::time_point{})
      page.line({{"member", name_in(s, h.id)}}, seconds(clock::now() - h.last_heard));
  page.begin({"muster_member_clock_offset_seconds", gauge,
              "Seconds by which the clock of another member is ahead of this member's clock."});
  for (const auto& h : health)
    page.line({{"member", name_in(s, h.id)}}, static_cast<double>(h.skew_ms) / 1000);
  page.begin({"muster_member_round_trip_seconds", gauge,
              "On the leader: round-trip time of the last heartbeat to a member."});
  for (const auto& h : health)
    if (h.round_trip.count() != 0) page.line({{"member", name_in(s, h.id)}}, seconds(h.round_trip));
  page.begin({"muster_member_queued_bytes", gauge, "Bytes queued for sending to another member."});
  for (const auto& h : health)
    page.line({{"member", name_in(s, h.id)}}, std::uint64_t{h.queued_bytes});
}

void write_log(metric_page& page, node::runtime& r, const state_view& s) {
  const auto board = r.board();
  const auto& raft = board.raft;
  const std::pair<metric_family, std::uint64_t> all[]{
      {{"muster_log_term", gauge, "The current Raft term."}, raft.term.value},
      {{"muster_log_leads", gauge, "1 if this member is the Raft leader."},
       raft.now == raft::role::leader},
      {{"muster_log_has_leader", gauge, "1 while there is a leader with a quorum."},
       r.has_leader()},
      {{"muster_log_last_index", gauge, "Index of the last entry in this member's log."},
       raft.last.value},
      {{"muster_log_commit_index", gauge, "Index of the last entry known to be committed."},
       raft.commit.value},
      {{"muster_log_applied_index", gauge,
        "Index of the last entry applied to this member's state."},
       s.applied().value},
      {{"muster_writes_waiting", gauge,
        "Writes submitted on this member that are waiting for a response."},
       r.writes_waiting()},
      {{"muster_member_condemned", gauge, "1 while this member's state is known to have diverged."},
       raft.condemned}};
  for (const auto& [what, value] : all) page.begin(what).line({}, value);
  page.begin({"muster_member_lag_entries", gauge,
              "On the leader: number of log entries by which a member is behind."});
  for (const auto& p : raft.progress)
    page.line({{"member", name_in(s, p.peer)}},
              raft.last.value - std::min(raft.last.value, p.match.value));
}

/// Of instances that run here.
void write_replicas(metric_page& page, api& a, const std::string& only_project) {
  constexpr double second_ms = 1000;
  auto all = workflows::local_replica_report(a.work());
  if (!only_project.empty())
    std::erase_if(all, [&](const auto& r) { return r.project != only_project; });
  page.begin({"muster_replica_age_seconds", gauge,
              "Age of a replica, on another member, of an instance of this member."});
  for (const auto& r : all)
    if (r.age_ms)
      page.line({{"name", r.name}, {"project", r.project}, {"holder", r.replica_member}},
                static_cast<double>(*r.age_ms) / second_ms);
  page.begin({"muster_replica_round_seconds", gauge,
              "Duration of the last sync of an instance of this member to another member."});
  for (const auto& r : all)
    if (r.took_ms != 0)
      page.line({{"name", r.name}, {"project", r.project}, {"holder", r.replica_member}},
                static_cast<double>(r.took_ms) / second_ms);
  page.begin({"muster_replicas_late", gauge,
              "Replicas of this member's instances that are missing, or much older than their sync "
              "interval."});
  page.line({}, static_cast<std::uint64_t>(std::count_if(
                    all.begin(), all.end(), [](const auto& r) { return r.is_late(); })));
}

/// Writes the verdicts about the protected instances of this member.
void write_failover(metric_page& page, api& a, const state_view& s,
                    const std::string& only_project) {
  const auto own = failover::instances_with_protection(s, a.server().self());
  std::vector<failover::assessed> judged;
  if (!own.empty()) {
    auto assessed = failover::predict_each_member(a.work(), s, own);
    if (!assessed)
      return a.log("warning", "Failed to compute the failover metrics: " + assessed.error().detail);
    judged = *std::move(assessed);
  }
  if (!only_project.empty())
    std::erase_if(judged, [&](const auto& one) {
      return project_name(s, one.row.head.project) != only_project;
    });
  page.begin({"muster_failover_possible", gauge,
              "Whether a protected instance of this member can fail over now."});
  for (const auto& [row, outcome, start] : judged)
    if (outcome.is_protected)
      page.line({{"name", row.name}, {"project", project_name(s, row.head.project)}},
                std::uint64_t{outcome.is_possible()});
  page.begin({"muster_failover_loss_seconds", gauge,
              "Seconds of writes that a failover of the instance would lose now."});
  for (const auto& [row, outcome, start] : judged)
    if (outcome.is_possible() && !outcome.recreates)
      page.line({{"name", row.name}, {"project", project_name(s, row.head.project)}},
                failover::loss_seconds(outcome.loss_ms));
}

/// Writes the last drills of this member's instances.
void write_drill_metrics(metric_page& page, api& a, const state_view& s,
                         const std::string& only_project) {
  std::vector<std::pair<instance, drill_result>> all;
  for (const auto& r : s.all<drill_result>())
    for (const auto& i :
         s.referring<instance>(by_id(table::instance, object_id{r.head.project.value})))
      if (i.owner == a.server().self() &&
          (!drilled_vault(r) || s.row<vault>({}, drilled_vault(r))) &&
          (only_project.empty() || project_name(s, i.head.project) == only_project))
        all.emplace_back(i, r);
  const auto write = [&](bool only_passed, std::uint64_t (*value_of)(const drill_result&)) {
    for (const auto& [i, r] : all)
      if (!only_passed || r.outcome == drill_outcome::passed)
        page.line({{"kind", label_of(r.kind)},
                   {"name", i.name},
                   {"project", project_name(s, i.head.project)},
                   {"vault", s.row<vault>({}, drilled_vault(r)).value_or(vault{}).name}},
                  value_of(r));
  };
  page.begin({"muster_drill_passed", gauge,
              "1 if the instance's last drill has passed, 0 if it has failed or was skipped."});
  write(false,
        [](const drill_result& r) { return std::uint64_t{r.outcome == drill_outcome::passed}; });
  page.begin({"muster_drill_last_passed_timestamp_seconds", gauge,
              "Time of the last drill that has passed, or 0."});
  write(false, [](const drill_result& r) { return r.passed_ms / 1000; });
  page.begin({"muster_drill_up_seconds", gauge,
              "Seconds from the start of the drill's copy until its check passed."});
  write(true, [](const drill_result& r) { return failover::loss_seconds(r.up_ms); });
  page.begin({"muster_drill_behind_seconds", gauge, "Age of the data in the drill's copy."});
  write(true, [](const drill_result& r) { return failover::loss_seconds(r.behind_ms); });
}

void write_outside_links(metric_page& page, api& a, const state_view& s) {
  const auto self = a.server().self();
  page.begin({"muster_bgp_session_established", gauge,
              "1 while this member's session with a BGP peer is established."});
  for (const auto& one :
       networks::bird_process(a.server().data_dir()).sessions(networks::bgp_speaker_of(s, self)))
    page.line({{"address", one.peer.endpoint()}, {"peer", one.peer.name}},
              std::uint64_t{one.is_established()});
  page.begin({"muster_uplink_gateway", gauge,
              "1 if this member is assigned as the gateway of an uplink network."});
  for (const auto& row : s.all<network>(project_id{}))
    if (net::is_uplink(row)) page.line({{"network", row.name}}, std::uint64_t{row.gateway == self});
}

void write_work(metric_page& page) {
#define MUSTER_SHOW_COUNT(member, name, about) \
  page.begin({name, counter, about}).line({}, std::uint64_t{counts().member});
#define MUSTER_SHOW_TIME(member, name, about) page.histogram({name, gauge, about}, counts().member);
  SHOWN_COUNTS(MUSTER_SHOW_COUNT)
  SHOWN_TIMES(MUSTER_SHOW_TIME)
}

}  // namespace

void write_cluster_metrics(metric_page& page, api& a, const state_view& s,
                           const std::string& only_project) {
  write_members(page, a, s);
  if (const auto r = a.server().now()) {
    write_links(page, **r, s);
    write_log(page, **r, s);
    write_problem_metrics(page, s, (*r)->has_leader(), only_project);
  }
  page.begin({"muster_image_copies_missing", gauge,
              "Number of image copies that are missing on members."})
      .line({}, std::uint64_t{workflows::missing_copies(a.work(), s)});
  write_replicas(page, a, only_project);
  write_failover(page, a, s, only_project);
  write_drill_metrics(page, a, s, only_project);
  write_vault_metrics(page, s);
  write_outside_links(page, a, s);
  write_work(page);
}

}  // namespace muster::http
