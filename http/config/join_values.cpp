#include "http/config/join_values.hpp"

#include "actors/state/spreads/spreads.hpp"
#include "http/config/spread_keys.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/net/uplink_config.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>
#include <set>

namespace muster::http {

namespace {

const spread_noun& noun_of_table(table where) {
  return where == table::network ? network_noun : pool_noun;
}

bool is_value_of(const member_key& given, const object& row) {
  return given.where == table_of(row) && given.name == name_of(row);
}

/// Returns the pools and networks that a new member creates, and to which its values can refer.
std::vector<object> rows_to_create(const state_view& s) {
  std::vector<object> rows;
  each_spread(s, [&](const object& row) {
    if (!spread_of(row)->is_pending && state::takes_join_values(row)) rows.push_back(row);
    return true;
  });
  return rows;
}

string_map joiner_config(const object& row, const std::vector<member_key>& values) {
  string_map config;
  for (const auto& given : values)
    if (is_value_of(given, row) && !given.value.empty()) config[given.key] = given.value;
  return config;
}

string_map with_cluster_keys(const object& row, string_map own) {
  own.insert(config_of(row).begin(), config_of(row).end());
  return own;
}

/// Returns why the value has no effect, or an empty text if it has one.
std::string why_unused(const std::vector<object>& rows, const member_key& given) {
  const auto& noun = noun_of_table(given.where);
  const auto row = std::ranges::find_if(rows, [&](const auto& r) { return is_value_of(given, r); });
  const auto subject = std::string(noun.noun) + " " + in_quotes(given.name);
  if (row == rows.end()) return "the cluster has not created a " + subject;
  if (is_member_key(given.where, given.key) && !given.key.starts_with("volatile.") &&
      check_keys(noun, std::string(kind_of(*row)), given.name, {{given.key, ""}}))
    return {};
  return "the " + subject + " has no member-specific key " + in_quotes(given.key);
}

status check_shared_source(const object& row, const std::string& source) {
  if (source.empty() || table_of(row) != table::storage_pool || !is_shared_driver(kind_of(row)))
    return ok();
  for (const auto& [id, existing] : spread_of(row)->parts)
    if (const auto other = value_in(existing.config, "source");
        existing.state == part_state::created && !other.empty() && other != source)
      return fail(errc::bad_request, "the source " + in_quotes(source) +
                                         " differs from that of the other members: leave it out");
  return ok();
}

status check_joiner_config(object row, const string_map& own) {
  const auto& noun = noun_of_table(table_of(row));
  const std::string kind(kind_of(row));
  const bool is_pool = table_of(row) == table::storage_pool;
  MUSTER_TRY(text_rules::check_config(own));
  MUSTER_TRY(check_together(noun, kind, is_pool ? string_map{} : config_of(row),
                            with_cluster_keys(row, own)));
  MUSTER_TRY(check_shared_source(row, value_in(own, "source")));
  if (!is_pool) return ok();
  spread_of(row)->parts.clear();
  spread_of(row)->parts[{}].config = own;
  return check_pool_keys_apply(row, nullptr);
}

struct needed_interface {
  std::string network;
  std::string key;
  std::string name;
};

/// Adds the host interfaces that the network needs on the new member, and those that it creates.
void add_interfaces(const network& row, const string_map& config,
                    std::vector<needed_interface>& needed, std::set<std::string>& created) {
  if (const auto parent = value_in(config, "parent");
      !parent.empty() && (parent != "none" || !net::is_uplink(row)))
    needed.push_back({row.name, "parent", parent});
  if (row.type != "bridge") return;
  created.insert(row.name);
  const auto bridge = net::parse_network_config(config);
  for (const auto& port : bridge.external_interfaces)
    needed.push_back({row.name, "bridge.external_interfaces", port.text()});
  for (const auto& vlan : bridge.external_vlans) {
    created.insert(vlan.name.text());
    needed.push_back({row.name, "bridge.external_interfaces", vlan.parent.text()});
  }
  for (const auto& tunnel : bridge.tunnels) {
    created.insert(row.name + "-" + tunnel.name);
    if (tunnel.interface)
      needed.push_back(
          {row.name, "tunnel." + tunnel.name + ".interface", tunnel.interface->text()});
  }
}

}  // namespace

join_values sort_join_values(const state_view& s, const std::vector<member_key>& given) {
  const auto rows = rows_to_create(s);
  join_values sorted;
  for (const auto& one : given) {
    const auto why = why_unused(rows, one);
    if (why.empty())
      sorted.used.push_back(one);
    else if (!one.value.empty())
      sorted.unused += (sorted.unused.empty() ? "" : "; ") + one.name + ":" + one.key + "=" +
                       one.value + " (" + why + ")";
  }
  return sorted;
}

status check_join_values(const state_view& s, const std::vector<member_key>& used) {
  for (const auto& row : rows_to_create(s)) {
    const auto own = joiner_config(row, used);
    if (own.empty()) continue;
    const auto& noun = noun_of_table(table_of(row));
    const std::string name(name_of(row));
    const auto subject = std::string(noun.noun) + " " + in_quotes(name);
    for (const auto& one : used)
      if (is_value_of(one, row) && !one.value.empty() && own.at(one.key) != one.value)
        return fail(errc::bad_request, "The key " + in_quotes(one.key) + " of " + subject +
                                           " has two different values: give only one");
    MUSTER_TRY(check_keys(noun, std::string(kind_of(row)), name, own));
    if (const auto good = check_joiner_config(row, own); !good)
      return fail(errc::bad_request, "Invalid values for " + subject + ": " + good.error().detail);
  }
  return ok();
}

std::string join_requirements_json(const state_view& s, const std::vector<member_key>& used) {
  std::vector<needed_interface> needed;
  std::set<std::string> created;
  json_writer w;
  w.begin_object().key("pools").begin_array();
  for (const auto& row : rows_to_create(s)) {
    const auto own = joiner_config(row, used);
    if (const auto* one = std::get_if<network>(&row)) {
      add_interfaces(*one, with_cluster_keys(row, own), needed, created);
    } else if (!own.empty()) {
      w.begin_object().field("name", name_of(row)).field("driver", kind_of(row));
      w.field("config", own).end_object();
    }
  }
  w.end_array().key("interfaces").begin_array();
  for (const auto& one : needed) {
    if (created.contains(one.name)) continue;
    w.begin_object().field("network", one.network).field("key", one.key);
    w.field("name", one.name).end_object();
  }
  return w.end_array().end_object().take();
}

}  // namespace muster::http
