#include "actors/state/spreads/warnings.hpp"

#include "actors/state/handlers.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/spreads/warning_scope.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/config_key.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"

#include <algorithm>
#include <cstdio>

namespace muster::state {

namespace {

constexpr std::uint64_t settled_kept_ms = 24 * 3'600'000;  ///< since it was seen last
/// An open warning that is raised again after this time is a new event.
constexpr std::uint64_t warning_repeats_after_ms = 600'000;

std::optional<warning> find_warning(const state_view& s, std::string_view type, member_id location,
                                    const row_key& about) {
  for (auto& w : s.referring<warning>(by_subject(about)))
    if (w.type == type && w.location == location) return std::move(w);
  return std::nullopt;
}

/// Returns whether a warning may name this object: it exists, or members still have to remove it.
bool is_present(const state_view& s, const row_key& about) {
  if (!about.id || s.get(about)) return true;
  if (about.where != table::network && about.where != table::storage_pool) return false;
  const auto pending = s.all<leftover>();
  return std::any_of(pending.begin(), pending.end(),
                     [&](const leftover& l) { return l.of == about; });
}

/// Returns whether each occurrence gets a warning of its own, because its message names a loss.
bool is_separate_event(std::string_view type) {
  return values::is_one_of(type, {warning_type::failed_over, warning_type::kept_files_deleted});
}

/// Returns whether a further occurrence reopens the acknowledged warning.
bool is_repeated_event(std::string_view type) {
  return values::is_one_of(type, {warning_type::protection_lost, warning_type::scriptlet_failed,
                                  warning_type::files_left_out, warning_type::templates_left_out,
                                  warning_type::notification_rejected, warning_type::rolled_back,
                                  warning_type::raft_log_damaged, warning_type::state_replaced,
                                  warning_type::evacuation_overruled});
}

/// The same on every member.
std::string uuid_of(object_id id, std::uint64_t stamp_ms) {
  char text[37];
  std::snprintf(text, sizeof text, "%08x-%04x-4000-8000-%012llx",
                static_cast<unsigned>(stamp_ms >> 16), static_cast<unsigned>(stamp_ms & 0xffff),
                static_cast<unsigned long long>(id.value & 0xffffffffffffULL));
  return text;
}

/// Emits the event for a warning that was raised or resolved. An offline member has its own events.
void emit_warning_event(transaction& tx, const warning& w) {
  if (tx.level() < levels::sixth || w.type == warning_type::member_down) return;
  event e;
  e.source = "/1.0/warnings";
  e.project = project_of_warning(tx, w);
  e.context = {{"uuid", w.uuid}, {"type", w.type}};
  if (const auto about = w.about.id ? tx.get(w.about) : nullptr)
    e.context["entity_url"] = path_of(tx, *about);
  if (const auto on = tx.row<member>({}, {w.location.value})) e.context["member"] = on->name;
  if (w.status == warning_status::resolved) {
    e.action = "warning-resolved";
  } else {
    e.action = "warning-raised";
    e.context["message"] = w.message;
    e.context["severity"] = w.weight == severity::high       ? "high"
                            : w.weight == severity::moderate ? "moderate"
                                                             : "low";
  }
  tx.emit(std::move(e));
}

}  // namespace

void raise(transaction& tx, const raise_warning& what) {
  const bool has_records = supports(tx.level(), feature::problem_records);
  auto row = find_warning(tx, what.type, what.location, what.about);
  if (row && has_records && is_separate_event(what.type)) row.reset();
  // An acknowledgement covers neither a further event, nor a cause that has become the operator's.
  if (row && has_records &&
      (is_repeated_event(what.type) || (what.needs_operator && !row->needs_operator)))
    row->status = warning_status::resolved;
  const bool is_news = !row || row->status == warning_status::resolved ||
                       row->last_seen_ms + warning_repeats_after_ms <= tx.stamp_ms() ||
                       (what.weight == severity::high && row->message != what.message);
  if (row) {
    ++row->count;
    if (row->status == warning_status::resolved && has_records) row->reopened_ms = tx.stamp_ms();
    if (row->status == warning_status::resolved) row->status = warning_status::fresh;
  } else {
    row.emplace();
    row->head.id = tx.next_object();
    row->uuid = uuid_of(row->head.id, tx.stamp_ms());
    row->type = what.type;
    row->location = what.location;
    row->about = what.about;
  }
  row->message = what.message.substr(0, log_rules::reason_bytes_max);
  row->weight = what.weight;
  row->needs_operator = has_records && what.needs_operator;
  row->last_seen_ms = tx.stamp_ms();
  tx.put(*row);
  if (is_news) emit_warning_event(tx, *row);
}

void settle(transaction& tx, std::string_view type, member_id location, const row_key& about) {
  auto row = find_warning(tx, type, location, about);
  if (!row || row->status == warning_status::resolved) return;
  row->status = warning_status::resolved;
  tx.put(*row);
  emit_warning_event(tx, *row);
}

bool is_raised(const state_view& s, std::string_view type, member_id location,
               const row_key& about) {
  const auto row = find_warning(s, type, location, about);
  return row && row->status != warning_status::resolved;
}

void forget_warnings(transaction& tx, std::optional<member_id> location,
                     std::optional<row_key> about) {
  for (const auto& w : about ? tx.referring<warning>(by_subject(*about)) : tx.all<warning>())
    if (!location || w.location == *location) tx.erase(key_of(w));
}

void forget_orphaned_warnings(transaction& tx) {
  for (const auto& w : tx.all<warning>())
    if (!is_present(tx, w.about)) tx.erase(key_of(w));
}

std::vector<row_key> outlived_warnings(const state_view& s, std::uint64_t now_ms) {
  std::vector<row_key> all;
  s.each(table::warning, std::nullopt, [&](const object& o) {
    const auto& w = std::get<warning>(o);
    if (w.status == warning_status::resolved && w.last_seen_ms + settled_kept_ms < now_ms)
      all.push_back(key_of(w));
    return true;
  });
  return all;
}

outcome handle(transaction& tx, const requestor&, const raise_warning& b) {
  if (b.location && !tx.row<member>({}, {b.location.value}))
    return refuse(errc::not_found, "Cluster member not found");
  if (tx.level() >= levels::sixth && !is_present(tx, b.about))
    return refuse(errc::not_found,
                  "Cannot raise the warning \"" + b.type + "\": its object was deleted");
  raise(tx, b);
  return done();
}

outcome handle(transaction& tx, const requestor&, const settle_warning& b) {
  settle(tx, b.type, b.location, b.about);
  return done();
}

}  // namespace muster::state
