#include "actors/state/spreads/spreads.hpp"

#include "actors/state/handlers.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/spread.hpp"
#include "schemas/tunnel_keys.hpp"
#include "schemas/witnesses.hpp"

namespace muster::state {

namespace {

const char* warning_of(const row_key& key) {
  return key.where == table::network ? warning_type::network_unavailable
                                     : warning_type::pool_unavailable;
}

/// `parent` says where a network of some types goes out; nothing can stand for it.
bool needs_parent(const object& row) {
  return table_of(row) == table::network && kind_of_network(kind_of(row)).has_parent;
}

/// Returns whether a member-specific key also holds for a server that replaces the member. An order
/// to wipe a disk does not, nor does what the old server generated or kept in its data directory.
bool is_inherited(const object& row, const std::string& key, const std::string& value) {
  if (key == "source.wipe" || key.starts_with("volatile.") || key == public_tunnel_key)
    return false;
  const std::string name(name_of(row));
  return table_of(row) != table::storage_pool || key != "source" ||
         !(value.ends_with("/storage-pools/" + name) || value.ends_with("/disks/" + name + ".img"));
}

outcome report_leftover(transaction& tx, const report_part& b) {
  auto row = tx.row<leftover>({}, b.key.id);
  if (!row || row->on != b.on) return done();  // said before
  if (b.state == part_state::created) {
    forget_warnings(tx, b.on, row->of);
    tx.erase(b.key);
    return done(b.key.id);
  }
  row->reason = b.reason.substr(0, log_rules::reason_bytes_max);
  tx.put(*row);
  raise(tx, {warning_of(row->of), b.on, row->of,
             "Removing \"" + row->of_name + "\": " + row->reason, severity::high});
  return done(b.key.id);
}

}  // namespace

void settle_spread(const state_view& state, const object* old, object& next) {
  auto* now = spread_of(next);
  if (!now) return;
  const auto* before = old ? spread_of(*old) : nullptr;
  now->version = before ? before->version : 0;
  if (before)
    for (const auto& [id, was] : before->parts) {
      auto& is = now->parts[id];
      is.state = was.state;
      is.reason = was.reason;
      is.version = was.version;
    }
  if (now->is_pending) return;
  ++now->version;
  for (const auto& m : hosting_members(state)) now->parts.try_emplace(m.id());
}

void leave_over(transaction& tx, const object& row) {
  const auto* s = spread_of(row);
  if (!s) return;
  forget_warnings(tx, std::nullopt, key_of(row));
  std::map<member_id, std::size_t> owed;
  for (const auto& l : tx.all<leftover>()) ++owed[l.on];
  for (const auto& [id, p] : s->parts) {
    if (s->version == 0) continue;
    if (p.version == 0 && owed[id] >= log_rules::leftovers_max) continue;
    leftover l;
    l.head.id = tx.next_object();
    l.of = key_of(row);
    l.of_name = name_of(row);
    l.on = id;
    tx.put(l);
  }
}

std::vector<member_key> with_inherited_keys(const state_view& s, member_id old,
                                            std::vector<member_key> keys) {
  each_spread(s, [&](const object& row) {
    const auto& parts = spread_of(row)->parts;
    const auto own = parts.find(old);
    if (own == parts.end()) return true;
    for (const auto& item : own->second.config) {
      const bool is_given = std::any_of(keys.begin(), keys.end(), [&](const member_key& k) {
        return k.where == table_of(row) && k.name == name_of(row) && k.key == item.first;
      });
      if (!is_given && is_inherited(row, item.first, item.second))
        keys.push_back({table_of(row), std::string(name_of(row)), item.first, item.second});
    }
    return true;
  });
  return keys;
}

status check_member_keys(const state_view& state, const std::vector<member_key>& config) {
  status all = ok();
  each_spread(state, [&](const object& row) {
    if (spread_of(row)->is_pending || !needs_parent(row)) return true;
    const bool given = std::any_of(config.begin(), config.end(), [&](const member_key& k) {
      return k.where == table_of(row) && k.name == name_of(row) && k.key == "parent" &&
             !k.value.empty();
    });
    if (!given)
      all = fail(errc::refused, "Missing network \"" + std::string(name_of(row)) +
                                    "\" in project \"default\": member_config gives no value for "
                                    "its key \"parent\"");
    return given;
  });
  return all;
}

bool takes_join_values(const object& row) {
  const auto* own = std::get_if<network>(&row);
  return !own || !own->head.project;  // the default project's networks are stored without a project
}

status spread_to(transaction& tx, member_id fresh, const std::vector<member_key>& config) {
  if (auto good = check_member_keys(tx, config); !good) return good;
  std::vector<object> rows;
  each_spread(tx, [&](const object& row) {
    if (!spread_of(row)->is_pending) rows.push_back(row);
    return true;
  });
  for (auto& row : rows) {
    part fresh_part;
    const bool takes_values = tx.level() < levels::seventh || takes_join_values(row);
    for (const auto& k : config)
      if (takes_values && k.where == table_of(row) && k.name == name_of(row) && !k.value.empty() &&
          is_member_key(k.where, k.key) && !k.key.starts_with("volatile."))
        fresh_part.config[k.key] = k.value;
    auto& across = *spread_of(row);
    if (across.version == 0 && fresh_part.config.empty()) continue;
    across.version = std::max<std::uint64_t>(across.version, 1);
    across.parts[fresh] = std::move(fresh_part);
    tx.put(row);
  }
  return ok();
}

void forget_parts(transaction& tx, member_id gone) {
  std::vector<object> rows;
  each_spread(tx, [&](const object& row) {
    if (spread_of(row)->parts.contains(gone)) rows.push_back(row);
    return true;
  });
  for (auto& row : rows) {
    spread_of(row)->parts.erase(gone);
    tx.put(row);
  }
  for (const auto& l : tx.all<leftover>())
    if (l.on == gone) tx.erase(key_of(l));
  forget_warnings(tx, gone, std::nullopt);
  if (const auto report = tx.row<device_report>({}, {gone.value})) tx.erase(key_of(*report));
  if (const auto report = tx.row<host_report>({}, {gone.value})) tx.erase(key_of(*report));
}

outcome handle(transaction& tx, const requestor&, const report_part& b) {
  if (b.key.where == table::leftover) return report_leftover(tx, b);
  const auto found = tx.get(b.key);
  if (!found || !spread_of(*found)) return refuse(errc::not_found, "the object is gone");
  object row = *found;
  auto& across = *spread_of(row);
  const auto at = across.parts.find(b.on);
  if (at == across.parts.end()) {
    if (!tx.row<member>({}, {b.on.value}))
      return refuse(errc::not_found, "Cluster member not found");
  } else if (b.version < at->second.version) {
    return refuse(errc::changed, "the report is on an older version");
  }
  auto& p = across.parts[b.on];
  p.version = std::min(b.version, across.version);
  p.state = b.state;
  p.reason = b.reason.substr(0, log_rules::reason_bytes_max);
  if (b.config.contains(public_tunnel_key)) p.config.erase(public_tunnel_key);  // the newest counts
  for (const auto& [key, value] : b.config)
    if (is_member_key(b.key.where, key)) p.config.try_emplace(key, value);
  const bool has_failed = p.state == part_state::errored;
  // A request to wipe a disk applies to one attempt: the device name may later mean another disk.
  if (tx.level() >= (has_failed ? levels::seventh : levels::third)) p.config.erase("source.wipe");
  const auto reason = p.reason;
  tx.put(row);
  if (has_failed)
    raise(tx, {warning_of(b.key), b.on, b.key, reason, severity::high});
  else
    settle(tx, warning_of(b.key), b.on, b.key);
  if (!is_due(across, b.on)) settle(tx, warning_type::change_missed, b.on, b.key);
  return done(b.key.id);
}

}  // namespace muster::state
