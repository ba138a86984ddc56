#include "http/resources/failover/failover_json.hpp"

#include "actors/workflows/members/surrender.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

namespace {

std::string member_name_in(const state_view& s, member_id id) {
  return s.row<member>({}, {id.value}).value_or(member{}).name;
}

void write_replica_status(json_writer& w, const state_view& s, const failover::replica_status& r) {
  constexpr const char* lineages[]{"none", "current", "previous", "outdated"};
  w.begin_object().field("member", member_name_in(s, r.on));
  w.field("lineage", lineages[static_cast<std::size_t>(r.data)]);
  w.field("usable", r.unusable.empty()).field("problem", r.problem());
  if (r.data != failover::replica_freshness::none) {
    w.field("generation", r.contents.generation).field("image", r.contents.image);
    w.field("age_ms", r.contents.age_ms).field("loss_seconds", failover::loss_seconds(r.loss_ms));
    w.field("volumes", std::uint64_t{r.contents.volumes.size()});
    const auto snapshots = std::ranges::count_if(
        r.contents.parts, [](const auto& part) { return part.first.starts_with("snapshot-"); });
    w.field("snapshots", static_cast<std::uint64_t>(snapshots));
  }
  w.end_object();
}

}  // namespace

void write_verdicts(json_writer& w, const state_view& s,
                    const std::vector<failover::assessed>& all) {
  w.begin_array();
  for (const auto& [row, outcome, start] : all) {
    w.begin_object().field("name", row.name).field("project", project_name(s, row.head.project));
    w.field("member", awaits_promotion(row) ? "" : member_name_in(s, row.owner));
    w.field("held", !check_nothing_held(s, row));
    w.field("member_has_failed", workflows::has_failed_owner(s, row));
    w.field("protected", outcome.is_protected).field("possible", outcome.is_possible());
    w.field("to", member_name_in(s, outcome.target)).field("recreates", outcome.recreates);
    w.key("loss_seconds");
    outcome.is_possible() && !outcome.recreates ? w.value(failover::loss_seconds(outcome.loss_ms))
                                                : w.null();
    w.field("why", outcome.reason).key("replicas").begin_array();
    for (const auto& r : outcome.replicas) write_replica_status(w, s, r);
    w.end_array().end_object();
  }
  w.end_array();
}

}  // namespace muster::http
