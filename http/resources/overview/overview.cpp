#include "actors/node/node.hpp"
#include "actors/problems/member_steps.hpp"
#include "actors/problems/problem_list.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/members/failover_targets.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/failover/drill_json.hpp"
#include "http/resources/failover/failover_json.hpp"
#include "http/resources/maintenance/plan_json.hpp"
#include "http/resources/overview/cluster_survey.hpp"
#include "http/resources/overview/external_links.hpp"
#include "http/resources/overview/instance_coverage.hpp"
#include "http/resources/overview/member_report.hpp"
#include "http/resources/overview/problem_json.hpp"
#include "http/resources/overview/verdict.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/vaults/vault_json.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/texts/version.hpp"
#include "storage/threads/tasks.hpp"

#include <algorithm>

/// One look at the whole cluster: `muster status` on any member. docs/reference/api.md has its
/// fields.
namespace muster::http {

namespace {

constexpr auto leader_answers_within = std::chrono::seconds(3);
constexpr std::size_t summary_rows_max = 10;
constexpr std::uint64_t mended_told_ms = 600'000;

struct instance_counts {
  std::int64_t all = 0;
  std::int64_t running = 0;
};

/// As this member sees the cluster: whole on the leader, which knows who lags.
class look {
public:
  look(api& a, std::shared_ptr<node::runtime> now, bool has_quorum, bool is_summary)
      : is_summary_(is_summary),
        api_(a),
        now_(std::move(now)),
        state_(now_->view()),
        board_(now_->board()),
        coverage_(*state_, overview_items_max) {
    auto judged = storage::start_task(
        "failover verdicts", [this] { judge_failover(); });  // both wait for silent members
    auto survey = survey_members(a, *now_, *state_, has_quorum);
    judged.get();
    found_ = std::move(survey.seen);
    found_.without_files = std::move(without_files_);
    parts_ = std::move(survey.reports);
    for (auto& w : state_->all<warning>())
      if (w.status != warning_status::resolved) open_.push_back(std::move(w));
    std::stable_partition(open_.begin(), open_.end(), [this](const warning& w) {
      return problems::concerns_operator(*state_, w);
    });
  }

  std::string json() {
    json_writer members;
    members.begin_array();
    for (const auto& m : found_.members) write_member(members, m);
    members.end_array();
    const auto all = problems::current_problems(*state_, found_);
    const auto judged = judge(found_, all);
    json_writer w;
    w.begin_object().field("state", judged.state).field("reasons", judged.reasons);
    write_problems(w, all);
    write_coverage(w);
    w.field("seen_by", api_.server().name()).field("version", build_version);
    w.field("leader", name_of(board_.raft.leader)).field("term", board_.raft.term.value);
    w.field("commit", board_.raft.commit.value);
    w.field("level", std::uint64_t{state_->only<cluster>().value_or(cluster{}).level});
    w.key("quorum").begin_object().field("voters", judged.voters);
    w.field("needed", judged.needed).field("reachable", judged.reachable);
    w.field("may_fail", judged.may_fail).end_object();
    w.key("members").raw(members.text());
    write_work(w);
    write_external_links(w, *state_, parts_);
    write_protection(w);
    coverage_.write_replicas(w, parts_);
    coverage_.write_backups(w);
    w.field("format_held", now_->facts()->holds_level).key("maintenance");
    if (const auto plan = state_->only<maintenance_plan>(); plan && !plan->has_ended()) {
      write_plan_progress(w.begin_object(), *state_, *plan);
      w.end_object();
    } else {
      w.null();
    }
    w.key("vaults").begin_array();
    for (const auto& v : state_->all<vault>()) {
      begin_vault(w, *state_, v);
      w.end_object();
    }
    w.end_array();
    w.field("warnings_open", std::uint64_t{open_.size()}).key("warnings").begin_array();
    for (std::size_t i = 0; i < std::min(open_.size(), overview_items_max); ++i)
      w.raw(render::warning(*state_, open_[i]));
    return w.end_array().end_object().take();
  }

private:
  /// Writes when the survey was made, which members it lacks, and what was repaired shortly before.
  void write_coverage(json_writer& w) const {
    w.field("observed_at", render::time(found_.at_ms)).key("unanswered").begin_array();
    for (const auto& m : found_.members)
      if (!m.has_answered) w.value(m.name);
    w.end_array().key("mended").begin_array();
    for (const auto& p : problems::repairs_since(*state_, found_.at_ms - mended_told_ms))
      w.value(problems::summary_of(p));
    w.end_array();
  }
  /// Counts the instances, and returns those with protection. In a large cluster, this single pass
  /// takes most of the request's time.
  std::vector<instance> survey_instances(const state_view& s) {
    std::vector<instance> guarded;
    s.each(table::instance, std::nullopt,
           [&, has_protection = failover::protection_test(s)](const object& row) {
             const auto& i = std::get<instance>(row);
             ++recorded_[i.owner].all;
             if (i.status == instance_status::running) ++recorded_[i.owner].running;
             if (problems::lacks_files(i)) without_files_.push_back(i.owner);
             const bool is_guarded = has_protection(i);
             if (is_guarded) guarded.push_back(i);
             coverage_.add(s, i, is_guarded);
             return true;
           });
    return guarded;
  }
  void judge_failover() {
    const auto s = now_->view();  // its own, as it runs in another thread
    const auto all = survey_instances(*s);
    if (all.empty()) return;
    auto judged = failover::predict_each_member(api_.work(), *s, all);
    is_assessed_ = judged.ok();
    if (!judged) return;  // this member is stopping
    verdicts_ = *std::move(judged);
    for (const auto& [row, outcome, start] : verdicts_)
      for (const auto& r : outcome.replicas)
        replica_problems_[{project_name(*s, row.head.project), row.name,
                           s->row<member>({}, {r.on.value}).value_or(member{}).name}] = r.problem();
    // An answer has a size limit, so the instances that need attention come first.
    std::stable_partition(verdicts_.begin(), verdicts_.end(), [](const failover::assessed& one) {
      return one.outcome.is_protected && !one.outcome.is_possible();
    });
  }
  /// Writes the totals, and then the lists of verdicts and drills, which may be shortened.
  void write_protection(json_writer& w) {
    std::uint64_t guarded = 0;
    std::uint64_t possible = 0;
    for (const auto& [row, outcome, start] : verdicts_) {
      guarded += outcome.is_protected ? 1 : 0;
      possible += outcome.is_protected && outcome.is_possible() ? 1 : 0;
    }
    const auto drills = state_->all<drill_result>();
    w.key("protection")
        .begin_object()
        .field("assessed", is_assessed_)
        .field("protected", guarded)
        .field("possible", possible)
        .field("unprotected_running", coverage_.unprotected_running());
    write_drill_totals(w, drills);
    const auto rows_max = is_summary_ ? summary_rows_max : overview_instances_max;
    verdicts_.resize(std::min(verdicts_.size(), rows_max));
    write_verdicts(w.end_object().key("failover"), *state_, verdicts_);
    write_drills(w.key("drills"), *state_, drills, rows_max);
  }
  /// Returns why a replica is not being synced, or else why a failover would not use it.
  std::string problem_of(const json_object& replica) const {
    const auto judged =
        replica_problems_.find({replica.text("project"), replica.text("name"), replica.text("on")});
    const bool is_complete = replica.has("age_ms") && judged != replica_problems_.end();
    return replica.text("why").empty() && is_complete ? judged->second : replica.text("why");
  }
  std::string name_of(member_id id) const {
    const auto m = state_->row<member>({}, {id.value});
    return m ? m->name : "";
  }

  void write_member(json_writer& w, const problems::seen_member& s) {
    const auto m = state_->row<member>({}, {s.id.value}).value_or(member{});
    w.begin_object().field("name", m.name).field("address", m.address).field("role", s.role);
    const auto noted = state_->row<member_standing>({}, m.head.id).value_or(member_standing{});
    w.field("witness", m.is_witness).field("role_reason", noted.role_reason);
    w.field("role_since", render::time_or_zero(noted.role_since_ms));
    w.field("status", s.status).field("message", s.message).field("reachable", s.is_reachable);
    w.field("catching_up", found_.has_quorum && s.is_catching_up()).key("lag");
    s.lag ? w.value(*s.lag) : w.null();
    w.key("beat_age_ms");
    s.silent_ms ? w.value(*s.silent_ms) : w.null();
    const auto part = parts_.find(m.name);
    w.field("version", part == parts_.end() ? "" : part->second.text("version"));
    w.field("data_dir", s.data_dir).field("listen_address", s.actual_address);
    w.field("wrong_certificate", s.has_other_certificate).key("load");
    part != parts_.end() && part->second.has("load") ? w.value(part->second.number("load"))
                                                     : w.null();
    w.field("failure_domain", m.failure_domain);
    write_capacities(w, part == parts_.end() ? nullptr : &part->second);
    w.key("disk");
    if (part == parts_.end()) {
      w.null();
    } else {
      const auto disk = part->second.object("disk");
      const auto total = disk.number("total");
      const auto free = disk.number("free");
      w.begin_object().field("total", total).field("free", free);
      w.field("used", disk.number("used", total - free)).end_object();  // an older build lacks it
    }
    const auto counted = part == parts_.end() || !part->second.has("instances")  // an older build
                             ? recorded_[m.id()]
                             : instance_counts{part->second.number("instances"),
                                               part->second.number("instances_running")};
    w.field("instances", counted.all).field("instances_running", counted.running);
    w.field("warnings", static_cast<std::uint64_t>(
                            std::count_if(open_.begin(), open_.end(),
                                          [&](const warning& x) { return x.location == m.id(); })));
    w.end_object();
  }

  /// The newest of all members.
  void write_failures(json_writer& w) const {
    constexpr std::size_t failures_max = 10;
    std::multimap<std::string, string_map, std::greater<>> all;
    for (const auto& [name, part] : parts_)
      for (const auto& o : part.objects("failures").value_or(std::vector<json_object>{})) {
        auto& one = all.emplace(o.text("at"), string_map{{"member", name}})->second;
        for (const char* field : {"description", "error", "at", "instance", "project"})
          one[field] = o.text(field);
        if (all.size() > failures_max) all.erase(std::prev(all.end()));
      }
    w.key("failures").begin_array();
    for (const auto& [at, one] : all) {
      w.begin_object();
      for (const auto& [field, value] : one) w.field(field, value);
      w.end_object();
    }
    w.end_array();
  }

  /// What is under way, of every member that has answered.
  void write_work(json_writer& w) const {
    write_failures(w);
    w.key("operations").begin_array();
    std::size_t shown = 0;
    for (const auto& [name, part] : parts_)
      for (const auto& o : part.objects("operations").value_or(std::vector<json_object>{})) {
        if (shown++ >= overview_items_max) break;
        w.begin_object().field("member", name);
        for (const char* field : {"id", "description", "project", "since"})
          w.field(field, o.text(field));
        w.end_object();
      }
    w.end_array().key("image_copies").begin_array();
    for (const auto& [name, part] : parts_)
      for (const auto& i : part.objects("images").value_or(std::vector<json_object>{})) {
        w.begin_object().field("member", name).field("fingerprint", i.text("fingerprint"));
        w.field("here", i.number("here")).field("size", i.number("size")).end_object();
      }
    write_replica_reports(w.end_array());
  }

  void write_replica_reports(json_writer& w) const {
    struct reported {
      std::string member;
      json_object replica;
      std::int64_t age_ms;
    };
    std::vector<reported> all;
    for (const auto& [name, part] : parts_)
      for (const auto& r : part.objects("replicas").value_or(std::vector<json_object>{}))
        all.push_back(
            {name, r,
             r.has("age_ms") ? r.number("age_ms") : std::numeric_limits<std::int64_t>::max()});
    if (is_summary_) {
      std::ranges::stable_sort(all, std::greater{}, &reported::age_ms);
      while (all.size() > summary_rows_max) all.pop_back();
    }
    w.key("replicas").begin_array();
    for (const auto& [name, r, age_ms] : all) {
      w.begin_object().field("member", name);
      for (const char* field : {"name", "project", "on"}) w.field(field, r.text(field));
      w.field("why", problem_of(r)).key("age_ms");
      r.has("age_ms") ? w.value(r.number("age_ms")) : w.null();
      for (const char* field : {"interval_ms", "bytes", "took_ms"}) w.field(field, r.number(field));
      w.field("late", r.flag("late")).end_object();
    }
    w.end_array();
  }

  bool is_summary_;  ///< lists only the verdicts, replicas and drills that need the most attention
  api& api_;
  std::shared_ptr<node::runtime> now_;
  std::unique_ptr<state_view> state_;
  raft::board_view board_;
  instance_coverage coverage_;
  std::map<std::string, json_object> parts_;  ///< by member: what only it knows
  std::vector<warning> open_;
  std::vector<failover::assessed> verdicts_;
  bool is_assessed_ = true;
  std::map<member_id, instance_counts> recorded_;
  std::vector<member_id> without_files_;
  std::map<std::array<std::string, 3>, std::string>
      replica_problems_;  ///< by project, name, member
  problems::seen_cluster found_;
};

/// The leader's answer, if there is one that answers.
std::optional<response> told_by_leader(api& a, bool is_summary) {
  const auto r = a.server().now();
  if (!r) return std::nullopt;
  const auto leader = (*r)->board().raft.leader;
  const auto m = (*r)->view()->row<member>({}, {leader.value});
  if (!m || leader == a.server().self()) return std::nullopt;
  auto said = a.work().peers().call({}, *m, reports::report_overview{is_summary},
                                    {leader_answers_within, true});
  if (!said) return std::nullopt;
  response out;
  out.body = std::move(said->data);
  return out;
}

}  // namespace

void add_overview_routes(router& routes, api& a) {
  a.calls().on<reports::report_member>([&a](const rpc::incoming&, const reports::report_member&) {
    return rpc::bulk{member_report(a)};
  });
  a.calls().on<reports::report_overview>(
      [&a](const rpc::incoming&, const reports::report_overview& query) -> result<rpc::bulk> {
        const bool has_quorum = a.server().wait_readable().ok();
        const auto now = a.server().now();
        if (!now) return now.error();
        return rpc::bulk{sync(look(a, *now, has_quorum, query.is_summary).json()).body};
      });
  const auto whole = [&a](const request& r, const captures&) {
    const bool has_quorum = a.server().wait_readable().ok();
    if (has_quorum && !a.is_of_member(r))  // a member asks whom it takes for the leader
      if (auto told = told_by_leader(a, r.asks("summary"))) return *std::move(told);
    const auto now = a.server().now();
    return now ? sync(look(a, *now, has_quorum, r.asks("summary")).json()) : error(now.error());
  };
  routes.add("GET", "/internal/overview", whole);
  routes.add("GET", "/1.0/cluster/overview", whole);
}

}  // namespace muster::http
