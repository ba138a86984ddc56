#include "http/resources/vaults/vault_json.hpp"

#include "actors/vaults/backup_origins.hpp"
#include "http/routing/api.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/vault_plan.hpp"

namespace muster::http {

namespace {

void write_times(json_writer& w, const vault_note& n) {
  w.field("saved_at", render::time_or_zero(n.saved_ms)).field("error", n.error);
  w.field("restorable_at", render::time_or_zero(n.restored_ms));
  w.field("check_error", n.check_error);
}

bool is_vault_late(const state_view& s, const vault& v) {
  const auto plan = plan_of(v);
  return plan && is_overdue(v, *plan, note_in(s, v, run_note), wall_ms());
}

}  // namespace

void begin_vault(json_writer& w, const state_view& s, const vault& v) {
  w.begin_object().field("name", v.name).field("description", v.description);
  w.field("config", v.config).field("resting", is_paused(s, v));
  w.field("unfinished", is_unfinished(v));
  write_times(w, note_in(s, v, run_note));
}

void write_vault_notes(json_writer& w, const state_view& s, const vault& v) {
  w.key("contents").begin_array();
  for (const auto& n : s.all<vault_note>(project_id{v.head.id.value})) {
    if (!is_backup_note(n)) continue;
    w.begin_object().field("name", n.shown).field("location", n.owner);
    w.field("saved_by", n.saved_by).field("bytes", n.bytes);
    write_times(w, n);
    w.end_object();
  }
  w.end_array().key("restores").begin_array();
  for (const auto& n : s.all<vault_note>(project_id{v.head.id.value})) {
    if (!n.name.starts_with(restore_note_prefix)) continue;
    w.begin_object().field("name", n.shown).field("location", n.owner);
    w.field("saved_at", render::time_or_zero(n.saved_ms)).field("error", n.error).end_object();
  }
  w.end_array();
}

void write_vault_backups(json_writer& w, const state_view& s,
                         const std::vector<workflows::saved_backup>& all) {
  const auto own = s.only<cluster>().value_or(cluster{}).uuid;
  string_map names_now;
  w.begin_array();
  for (const auto& b : all) {
    if (!names_now.contains(b.of)) names_now[b.of] = workflows::current_name(s, b.of, b.shown);
    w.begin_object().field("id", b.id).field("name", b.shown).field("location", b.owner);
    w.field("created_at", render::time(b.time_ms))
        .field("origin", b.of)
        .field("cluster", b.cluster);
    w.field("own_cluster", b.cluster == own).field("current_name", names_now[b.of]);
    w.key("volumes").begin_array();
    for (const auto& v : b.volumes)
      w.begin_object().field("name", v.shown).field("origin", v.origin).end_object();
    w.end_array().end_object();
  }
  w.end_array();
}

void write_vault_metrics(metric_page& page, const state_view& s) {
  using fact = std::uint64_t (*)(const state_view&, const vault&, const vault_note&);
  static const std::pair<metric_family, fact> facts[]{
      {{"muster_vault_saved_timestamp_seconds", gauge,
        "Time of the last backup run that saved everything in the vault's scope; 0 if there was "
        "none."},
       [](auto&, auto&, auto& run) { return run.saved_ms / 1000; }},
      {{"muster_vault_restorable_timestamp_seconds", gauge,
        "Time at which a backup was last read completely and verified."},
       [](auto&, auto&, auto& run) { return run.restored_ms / 1000; }},
      {{"muster_vault_failing", gauge,
        "1 if the vault's last run has failed or is overdue, or the vault is paused."},
       [](auto& in, auto& v, auto& run) {
         return std::uint64_t{!run.error.empty() || is_paused(in, v) || is_vault_late(in, v)};
       }},
      {{"muster_vault_unrestorable", gauge, "1 if the vault's last check has failed."},
       [](auto&, auto&, auto& run) { return std::uint64_t{!run.check_error.empty()}; }}};
  const auto all = s.all<vault>();
  for (const auto& [family, value] : facts) {
    page.begin(family);
    for (const auto& v : all) page.line({{"vault", v.name}}, value(s, v, note_in(s, v, run_note)));
  }
}

}  // namespace muster::http
