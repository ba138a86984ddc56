#include "actors/state/cluster_facts.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/spread.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <map>

namespace muster::state {

namespace {

/// A key of the cluster's configuration; checked when it was set.
template <class T>
void read_number(const string_map& config, const char* key, T& into) {
  if (const auto at = config.find(key); at != config.end())
    std::from_chars(at->second.data(), at->second.data() + at->second.size(), into);
}

/// Each table is read once, however many members there are.
std::vector<member_facts> members_in(const state_view& state) {
  std::map<member_id, member_facts> all;
  state.each(table::member, std::nullopt, [&](const object& row) {
    const auto& m = std::get<member>(row);
    auto& its = all[m.id()];
    its.id = m.id();
    its.name = m.name;
    its.failure_domain = m.failure_domain;
    its.is_witness = m.is_witness;
    its.is_database_client = std::ranges::count(m.roles, "database-client") != 0;
    its.is_event_hub = std::ranges::count(m.roles, "event-hub") != 0;
    its.is_drained = m.state != member_state::created;
    return true;
  });
  state.each(table::member_standing, std::nullopt, [&](const object& row) {
    const auto& s = std::get<member_standing>(row);
    const auto at = all.find({s.head.id.value});
    if (at == all.end()) return true;
    at->second.role = s.role;
    at->second.is_offline = s.is_offline;
    at->second.level = s.level;
    return true;
  });
  each_spread(state, [&](const object& row) {
    for (auto& [id, its] : all)
      its.owes = its.owes || (!its.is_witness && is_due(*spread_of(row), id));
    return true;
  });
  for (const auto& left : state.all<leftover>())
    if (const auto at = all.find(left.on); at != all.end()) at->second.owes = true;
  std::vector<member_facts> in_order;
  in_order.reserve(all.size());
  for (auto& [id, its] : all) in_order.push_back(std::move(its));
  return in_order;
}

}  // namespace

cluster_facts facts_of(const state_view& state) {
  cluster_facts f;
  f.members = members_in(state);
  for (const auto& w : state.referring<warning>(by_subject({}))) {
    const auto of = std::find_if(f.members.begin(), f.members.end(),
                                 [&](const member_facts& m) { return m.id == w.location; });
    if (w.status == warning_status::resolved || of == f.members.end()) continue;
    if (w.type == warning_type::clock_skew) of->is_clock_off = true;
    if (w.type == warning_type::voter_stalled) of->is_stalled = true;
    if (w.type == warning_type::certificate_missed) of->certificate_missed = w.head.modified;
  }
  f.level = state.only<cluster>().value_or(cluster{}).level;
  const auto config = state.only<server_config>().value_or(server_config{}).config;
  f.holds_level = units::is_true(value_in(config, "cluster.hold_format"));
  read_number(config, "cluster.max_voters", f.roles.voters_max);
  read_number(config, "cluster.max_standby", f.roles.standbys_max);
  auto timeout_ms = std::chrono::milliseconds(limits::election_timeout).count();
  read_number(config, "cluster.election_timeout", timeout_ms);
  f.election_timeout = std::chrono::milliseconds(timeout_ms);
  auto threshold_s = std::chrono::seconds(limits::offline_threshold).count();
  read_number(config, "cluster.offline_threshold", threshold_s);
  f.offline_threshold = std::chrono::seconds(threshold_s);
  return f;
}

bool decides_facts(const row_changes& changes) {
  constexpr std::array tables{table::cluster,      table::server_config, table::member,
                              table::storage_pool, table::network,       table::member_standing,
                              table::warning,      table::leftover};
  return std::any_of(tables.begin(), tables.end(),
                     [&](table where) { return touches(changes, where); });
}

}  // namespace muster::state
