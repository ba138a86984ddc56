#include "http/resources/spreads/spread_json.hpp"

#include "actors/state/lifecycle.hpp"
#include "actors/state/networks/peers.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/volumes.hpp"
#include "http/resources/spreads/spread_wishes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>
#include <set>

namespace muster::http::spread_json {

namespace {

/// Returns the instances whose expanded devices name the pool or network, among those with a
/// profile of one of these names.
std::vector<instance> users_through_profiles(const state_view& s, const object& row,
                                             const std::vector<profile>& profiles) {
  const auto names_row = [&](const auto& device) {
    const auto has = [&](const char* key) { return value_in(device.second, key) == name_of(row); };
    return std::holds_alternative<network>(row) ? has("network") || has("parent") : has("pool");
  };
  std::set<std::string> names;
  for (const auto& p : profiles) names.insert(p.name);
  std::vector<instance> users;
  for (const auto& name : names)
    for (auto& i : s.referring<instance>({table::profile, name}))
      if (std::ranges::any_of(expand(s, i).devices, names_row)) users.push_back(std::move(i));
  return users;
}

/// Profiles and instances with a device that names the row.
std::vector<std::string> users_of(const state_view& s, const object& row) {
  std::vector<std::string> urls;
  std::set<row_key> seen;
  const auto means_it = [&](project_id of) {
    const auto named =
        std::holds_alternative<network>(row) ? find_network(s, of, name_of(row)) : std::nullopt;
    return !named || named->head.id == head_of(row).id;
  };
  const auto add = [&](const auto& users) {
    for (const auto& one : users)
      if (means_it(one.head.project) && seen.insert(key_of(one)).second)
        urls.push_back(state::path_of(s, one));
  };
  std::vector<target> names{{table_of(row), std::string(name_of(row))}};
  if (names[0].where == table::network) names.push_back(by_link(name_of(row)));
  for (const auto& name : names) add(s.referring<instance>(name));
  for (const auto& name : names) {
    const auto profiles = s.referring<profile>(name);
    add(users_through_profiles(s, row, profiles));
    add(profiles);
  }
  if (std::holds_alternative<storage_pool>(row))
    for (const auto& v : s.all<volume>())
      if (v.pool == head_of(row).id) urls.push_back(state::located_path_of(s, v));
  if (const auto* n = std::get_if<network>(&row))
    for (const auto& others : {state::overlays_on(s, *n), state::peered_networks(s, *n)})
      for (const auto& other : others) urls.push_back(state::path_of(s, other));
  return urls;
}

std::vector<std::string> locations_of(const state_view& s, const spread& across) {
  if (!is_clustered(s)) return {"none"};
  std::vector<std::string> names;
  for (const auto& m : hosting_members(s))
    if (across.version == 0 ? !across.is_pending || across.parts.contains(m.id())
                            : across.parts.contains(m.id()))
      names.push_back(m.name);
  return names;
}

}  // namespace

std::string writable(const object& row, const string_map& config) {
  const auto* p = std::get_if<storage_pool>(&row);
  json_writer w;
  w.begin_object().field("config", config);
  w.field("description", p ? p->description : std::get<network>(row).description);
  return w.end_object().take();
}

std::string status_of(const object& row, std::optional<member_id> of) {
  const auto& across = *spread_of(row);
  if (across.is_pending) return "Pending";
  if (of) {
    const auto at = across.parts.find(*of);
    if (across.version == 0 || at == across.parts.end()) return "Created";
    if (at->second.state == part_state::errored) return "Errored";
    return at->second.version == 0 ? "Pending" : "Created";
  }
  for (const auto& [id, p] : across.parts)
    if (p.state == part_state::errored) return "Errored";
  const bool is_set_up =
      across.version == 0 ||
      std::ranges::any_of(across.parts, [](const auto& one) { return one.second.version != 0; });
  return is_set_up || table_of(row) != table::storage_pool ? "Created" : "Pending";
}

std::string whole(const state_view& s, const object& row, std::optional<member_id> of,
                  const string_map& config, const user_filter& shown) {
  const auto* p = std::get_if<storage_pool>(&row);
  const auto* n = std::get_if<network>(&row);
  json_writer w;
  w.begin_object().field("config", config);
  w.field("description", p ? p->description : n->description);
  w.field("name", name_of(row)).field(p ? "driver" : "type", kind_of(row));
  w.field("used_by", shown(users_of(s, row)));
  if (n) w.field("managed", true);
  w.field("status", status_of(row, of)).field("locations", locations_of(s, *spread_of(row)));
  if (n)
    w.field("project",
            n->head.project ? project_name(s, n->head.project) : std::string(default_project));
  return w.end_object().take();
}

std::string unmanaged(const state_view& s, const std::string& name, const std::string& type) {
  json_writer w;
  w.begin_object().field("config", string_map{}).field("description", "").field("name", name);
  w.field("type", type);
  network interface;
  interface.name = name;
  w.field("used_by", users_of(s, interface)).field("managed", false).field("status", "");
  return w.key("locations").null().field("project", default_project).end_object().take();
}

}  // namespace muster::http::spread_json
