#include "http/resources/overview/instance_coverage.hpp"

#include "schemas/application_replicas.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"
#include "schemas/vault_plan.hpp"

#include <algorithm>

namespace muster::http {

namespace {

struct reported_replica {
  static constexpr auto never_synced = std::numeric_limits<std::int64_t>::max();
  std::int64_t age_ms = never_synced;
  std::string on{};
  bool is_late = false;
};

}  // namespace

instance_coverage::instance_coverage(const state_view& s, std::size_t unsaved_max)
    : unsaved_max_(unsaved_max) {
  for (const auto& v : s.all<vault>())
    for (const auto& note : s.all<vault_note>(project_id{v.head.id.value}))
      if (is_backup_note(note) && note.saved_ms != 0)
        saved_ms_[note.name] = std::max(saved_ms_[note.name], note.saved_ms);
}

void instance_coverage::add(const state_view& s, const instance& i, bool has_protection) {
  const auto name = [&] { return qualified_name{project_name(s, i.head.project), i.name}; };
  ++instances_;
  if (const auto backup = saved_ms_.find(i.uuid); backup != saved_ms_.end())
    oldest_saved_ms_ = saved_++ == 0 ? backup->second : std::min(oldest_saved_ms_, backup->second);
  else if (unsaved_.size() < unsaved_max_)
    unsaved_.push_back(name());
  const auto policy = has_protection ? replica_policy_of(s, i) : replica_policy{};
  if (policy.count != 0) replicas_needed_[name()] = policy.count;
  if (policy.healing.empty() && i.status == instance_status::running &&
      !i.config.contains(replica_of_key))
    ++unprotected_running_;
}

void instance_coverage::write_backups(json_writer& w) const {
  w.key("backup_summary").begin_object().field("instances", instances_).field("saved", saved_);
  w.field("oldest_at", render::time_or_zero(oldest_saved_ms_)).key("unsaved").begin_array();
  for (const auto& [project, name] : unsaved_)
    w.begin_object().field("name", name).field("project", project).end_object();
  w.end_array().end_object();
}

void instance_coverage::write_replicas(json_writer& w,
                                       const std::map<std::string, json_object>& reports) const {
  std::map<qualified_name, std::vector<reported_replica>> reported;
  for (const auto& [member_name, report] : reports)
    for (const auto& r : report.objects("replicas").value_or(std::vector<json_object>{}))
      reported[{r.text("project"), r.text("name")}].push_back(
          {r.has("age_ms") ? r.number("age_ms") : reported_replica::never_synced, r.text("on"),
           r.flag("late")});
  std::uint64_t needed = 0;
  std::uint64_t synced = 0;
  std::uint64_t late = 0;
  std::uint64_t unreported = 0;
  std::optional<std::pair<qualified_name, reported_replica>> oldest;
  for (const auto& [name, count] : replicas_needed_) {
    needed += count;
    auto& replicas = reported[name];
    unreported += replicas.empty() ? 1U : 0U;
    std::ranges::stable_sort(replicas, {}, &reported_replica::age_ms);
    replicas.resize(std::min<std::size_t>(replicas.size(), count));
    for (const auto& one : replicas) {
      synced += one.age_ms != reported_replica::never_synced ? 1U : 0U;
      late += one.is_late ? 1U : 0U;
      if (!oldest || one.age_ms > oldest->second.age_ms) oldest = {name, one};
    }
  }
  w.key("replica_summary").begin_object().field("needed", needed).field("synced", synced);
  w.field("late", late).field("unreported", unreported).key("oldest");
  if (oldest) {
    const auto& [name, replica] = *oldest;
    w.begin_object().field("name", name.second).field("project", name.first);
    w.field("on", replica.on).key("age_ms");
    replica.age_ms == reported_replica::never_synced ? w.null() : w.value(replica.age_ms);
    w.end_object();
  } else {
    w.null();
  }
  w.end_object();
}

}  // namespace muster::http
