#include "http/resources/failover/drill_json.hpp"

#include "actors/drills/drills.hpp"
#include "http/routing/api.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/drill_keys.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

void write_drills(json_writer& w, const state_view& s, std::vector<drill_result> all,
                  std::size_t count_max) {
  std::stable_partition(all.begin(), all.end(),
                        [](const drill_result& r) { return r.outcome == drill_outcome::failed; });
  all.resize(std::min(all.size(), count_max));
  w.begin_array();
  for (const auto& r : all)
    for (const auto& i :
         s.referring<instance>(by_id(table::instance, object_id{r.head.project.value}))) {
      w.begin_object().field("name", i.name).field("project", project_name(s, i.head.project));
      w.field("kind", label_of(r.kind)).field("outcome", label_of(r.outcome));
      w.field("vault", s.row<vault>({}, drilled_vault(r)).value_or(vault{}).name);
      w.field("member", s.row<member>({}, {r.on.value}).value_or(member{}).name);
      w.field("at", render::time(r.head.modified_ms))
          .field("passed_at", render::time_or_zero(r.passed_ms));
      w.field("up_ms", r.up_ms).field("behind_ms", r.behind_ms);
      w.field("reason", r.reason).field("remarks", r.remarks);
      w.field("summary", drills::summary_of(r, wall_ms())).end_object();
    }
  w.end_array();
}

void write_drill_totals(json_writer& w, const std::vector<drill_result>& all) {
  for (const auto outcome : {drill_outcome::passed, drill_outcome::failed, drill_outcome::skipped})
    w.field("drills_" + std::string(label_of(outcome)),
            std::int64_t{std::ranges::count(all, outcome, &drill_result::outcome)});
  std::uint64_t last_ms = 0;
  for (const auto& r : all)
    last_ms =
        std::max(last_ms, r.outcome == drill_outcome::skipped ? r.passed_ms : r.head.modified_ms);
  w.field("last_drill_at", render::time_or_zero(last_ms));
}

}  // namespace muster::http
