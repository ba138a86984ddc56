#include "actors/state/transaction.hpp"

#include "actors/state/cluster/event_shares.hpp"
#include "actors/state/cluster/kept_events.hpp"
#include "actors/state/log_rules.hpp"
#include "schemas/codec/levels.hpp"

#include <algorithm>
#include <limits>

namespace muster::state {

void transaction::begin(log_index at, std::uint64_t stamp_ms) {
  MUSTER_ENSURE(applied_ < at, "entries are applied in order, each once");
  applied_ = at;
  chain_.begin(at);
  stamp_ms_ = stamp_ms;
}

row_ptr transaction::get(const row_key& key) const {
  if (const auto own = changes_.rows.find(key); own != changes_.rows.end()) return own->second;
  if (key.where == table::event) return base_.get(key);  // rarely read twice, so not cached
  if (const auto seen = read_.find(key); seen != read_.end()) return seen->second;
  return read_.emplace(key, base_.get(key)).first->second;
}

std::optional<object_id> transaction::find(table where, project_id project,
                                           std::string_view name) const {
  if (auto own = changes_.names.find({where, project, std::string(name)});
      own != changes_.names.end())
    return own->second;
  return base_.find(where, project, name);
}

void transaction::each(table where, std::optional<project_id> project, const visitor& see) const {
  // Merges two ordered sequences: the base, and the rows written here.
  auto own = changes_.rows.lower_bound({where, project.value_or(project_id{}), {}});
  const auto in_range = [&](const row_key& key) {
    return key.where == where && (!project || key.project == *project);
  };
  bool wanted = true;
  const auto show_own_before = [&](const row_key* limit) {
    while (wanted && own != changes_.rows.end() && in_range(own->first) &&
           (!limit || own->first < *limit)) {
      if (own->second) wanted = see(*own->second);
      ++own;
    }
  };
  base_.each(where, project, [&](const object& row) {
    const row_key key = key_of(row);
    show_own_before(&key);
    if (wanted && !changes_.rows.contains(key)) wanted = see(row);
    return wanted;
  });
  show_own_before(nullptr);
}

std::vector<row_key> transaction::find_referrers(const target& to, table from,
                                                 std::optional<project_id> project,
                                                 std::size_t most) const {
  std::vector<row_key> own;
  std::size_t changed = 0;
  for (auto r = changes_.rows.lower_bound({from, project.value_or(project_id{}), {}});
       r != changes_.rows.end() && r->first.where == from &&
       (!project || r->first.project == *project);
       ++r, ++changed) {
    const auto now = r->second ? targets_of(*r->second) : std::vector<target>{};
    if (std::binary_search(now.begin(), now.end(), to)) own.push_back(r->first);
  }
  // Of what is found below, as many may have changed here.
  const auto asked =
      most > std::numeric_limits<std::size_t>::max() - changed ? most : most + changed;
  auto below = base_.referrers(to, from, project, asked);
  std::erase_if(below, [&](const row_key& key) { return changes_.rows.contains(key); });
  std::vector<row_key> all;
  std::merge(below.begin(), below.end(), own.begin(), own.end(), std::back_inserter(all));
  if (all.size() > most) all.resize(most);
  return all;
}

void transaction::put(object row) {
  const row_key key = key_of(row);
  const auto before = get(key);
  write(key, std::move(row), before.get());
}

void transaction::add(object row) {
  const row_key key = key_of(row);
  write(key, std::move(row), nullptr);
}

void transaction::write(const row_key& key, object&& row, const object* before) {
  auto& head = head_of(row);
  head.modified = applied_;
  head.modified_ms = stamp_ms_;
  if (!before) {
    head.created = applied_;
    // A copy of a snapshot was taken when that one was.
    if (head.created_ms == 0 || level() < levels::third) head.created_ms = stamp_ms_;
  }
  if (is_named(key.where)) {
    const auto name = name_of(row);
    const bool renamed = before && name_of(*before) != name;
    if (renamed)
      changes_.names[{key.where, key.project, std::string(name_of(*before))}] = std::nullopt;
    if (!before || renamed) changes_.names[{key.where, key.project, std::string(name)}] = key.id;
  }
  if (const auto* c = std::get_if<cluster>(&row)) level_ = c->level;
  if (const auto* e = std::get_if<event>(&row); e && event_cache_ && !key.project)
    event_cache_->record_write(*e);
  chain_.put(row, level());
  changes_.rows.insert_or_assign(key, std::make_shared<const object>(std::move(row)));
}

/// Rows without a name are removed unseen.
void transaction::erase(const row_key& key) {
  if (is_named(key.where)) {
    const auto before = get(key);
    if (!before) return;
    changes_.names[{key.where, key.project, std::string(name_of(*before))}] = std::nullopt;
  }
  if (event_cache_ && key.where == table::event && !key.project)
    event_cache_->record_removal(key.id);
  chain_.erase(key);
  changes_.rows.insert_or_assign(key, nullptr);
}

void transaction::move(const row_key& from, object row) {
  const auto before = get(from);
  const row_key to = key_of(row);
  erase(from);
  write(to, std::move(row), before.get());
}

counters transaction::numbers() {
  auto row = only<counters>().value_or(counters{});
  row.head.id = {1};
  return row;
}

object_id transaction::next_object() {
  auto row = numbers();
  const object_id id{row.next_object++};
  put(row);
  return id;
}

member_id transaction::next_member() {
  auto row = numbers();
  const member_id id{row.next_member++};
  put(row);
  return id;
}

std::uint32_t transaction::level() {
  if (!level_) {
    const auto row = get({table::cluster, {}, {1}});
    level_ = row ? std::get<cluster>(*row).level : 1;
  }
  return *level_;
}

std::optional<event_summary> transaction::summarize_event(object_id id) const {
  if (const auto cached = event_cache_ ? event_cache_->find(id) : std::nullopt) return cached;
  const auto stored = shared_row<event>({}, id);
  return stored ? std::optional(summary_of(*stored)) : std::nullopt;
}

void transaction::number_events() {
  auto row = numbers();
  if (row.first_event != 0) return;
  auto all = this->all<event>();
  row.first_event = kept_in(*this).first;
  put(row);
  for (auto& e : all) {
    if (e.head.id.value == e.number) continue;
    const object before = e;
    erase(key_of(before));
    e.head.id = {e.number};
    write(key_of(e), e, &before);
  }
}

void transaction::drop_events(std::uint64_t first_to_stay) {
  auto row = numbers();
  if (row.first_event == 0) return;
  if (level() >= levels::sixth)
    retire_events(*this, row.first_event, first_to_stay);
  else
    for (auto number = row.first_event; number < first_to_stay; ++number)
      erase({table::event, {}, {number}});
  if (first_to_stay <= row.first_event) return;
  row.first_event = first_to_stay;
  put(row);
}

void transaction::emit(event e) {
  auto row = numbers();
  e.number = row.next_event++;
  e.head.id = place_of_event(row, e.number);
  e.by = asked_;
  auto name = std::move(e.who.name);
  if (e.who.protocol == "tls" && level() >= levels::sixth)
    if (const auto id = e.who.certificate_id ? e.who.certificate_id
                                             : find(table::certificate, {}, e.who.username))
      if (const auto client = shared_row<certificate>({}, *id)) name = client->name;
  e.who = {std::move(e.who.username), std::move(e.who.protocol),
           std::move(e.who.address)};  // without its rights
  e.who.name = std::move(name);
  if (row.first_event != 0) {
    e.behind_bytes = row.event_bytes;
    row.event_bytes += bytes_of(e);
  }
  put(row);
  if (level() >= levels::sixth) charge_event(*this, e);
  add(e);
  if (e.number % log_rules::events_between_looks == 0)
    drop_events(first_to_stay(*this, stamp_ms_, 4 * log_rules::events_between_looks));
  e.head.created = e.head.modified = applied_;
  e.head.created_ms = e.head.modified_ms = stamp_ms_;
  events_.push_back(std::move(e));
}

}  // namespace muster::state
