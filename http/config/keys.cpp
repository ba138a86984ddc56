#include "http/config/keys.hpp"

#include "actors/state/rules.hpp"
#include "http/config/device_keys.hpp"
#include "http/config/instance_keys.hpp"
#include "http/config/member_keys.hpp"
#include "http/config/project_keys.hpp"
#include "http/config/server_keys.hpp"
#include "http/config/spread_keys.hpp"
#include "http/config/volume_keys.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/keys/instance_key_table.hpp"
#include "schemas/net/network_config.hpp"
#include "schemas/replica_policy.hpp"
#include "storage/instances/snapshot_names.hpp"

#include <algorithm>

namespace muster::http {

bool values::is_mode(std::string_view value) {
  return !value.empty() && value.size() <= 4 &&
         value.find_first_not_of("01234567") == std::string_view::npos;
}

bool values::is_ipv4(std::string_view value) { return net::parse_address4(value).has_value(); }
bool values::is_snapshot_pattern(std::string_view value) {
  const auto name = instances::next_snapshot_name(std::string(value), {}, 0);
  return name && state::rules_of(table::instance_snapshot).check_name(*name).ok();
}

failure not_yet(std::string_view key) {
  return fail(errc::bad_request,
              "The key \"" + std::string(key) +
                  "\" is not supported yet: it is refused because it would have no effect");
}

failure bad_value(const std::string& key, const std::string& value) {
  if (key == "application.replicas" || key == "cluster.replicas")
    return fail(
        errc::bad_request,
        "Invalid value for \"" + key + "\": \"" + value.substr(0, 100) +
            "\" (use a number from 0 to the limit of " +
            std::to_string(key == "cluster.replicas" ? replicas_max : application_replicas_max) +
            ")");
  if (key == "cluster.replicas.interval" || key == "cluster.replicas.oldest")
    return fail(errc::bad_request,
                "Invalid value for \"" + key + "\": \"" + value.substr(0, 100) +
                    "\" (use a duration such as 30S, 10M, 1H or 1d" +
                    (key.ends_with("interval") ? ", from one second to one day)" : ")"));
  return fail(errc::bad_request,
              "Invalid value for \"" + key + "\": \"" + value.substr(0, 100) + "\"" +
                  (key == "limits.cpu" ? " (use a number of CPUs, or a set such as 0-1,3)"
                   : key == "limits.memory"
                       ? " (use a size such as 512MiB, or 10%; a container needs at least 1MiB)"
                   : key == "snapshots.pattern"
                       ? " (use a pattern such as snap%d or \"{{ creation_date }}\"; the resulting "
                         "name must not contain spaces or slashes)"
                       : ""));
}

const std::vector<key_table>& all_key_tables() {
  static const auto all = [] {
    std::vector<key_table> made{{"server", "server", server_keys()},
                                {"instance", "instance", instance_keys()},
                                {"project", "project", project_keys()},
                                {"cluster", "cluster", member_keys()},
                                {"cluster-group", "cluster-group", group_keys()}};
    for (const auto& t : device_keys()) made.push_back(t);
    for (const auto& t : spread_keys()) made.push_back(t);
    made.push_back(volume_keys());
    return made;
  }();
  return all;
}

namespace {

std::string shown_name(const config_key& k) {
  return std::string(k.name) + (k.name.ends_with('.') ? "*" : "");
}

/// What docs/reference/configuration.md calls each effect.
constexpr std::string_view effect_names[] = {"at once", "next start", "**no effect yet**",
                                             "**refused**"};

void write_key(json_writer& w, const config_key& k) {
  w.begin_object().key(shown_name(k)).begin_object();
  if (!k.by_default.empty()) w.field("defaultdesc", "`" + std::string(k.by_default) + "`");
  std::string more;
  if (k.does == effect::none) more = "Stored, but without effect yet.";
  if (k.does == effect::refused) more = "Not supported yet: refused.";
  w.field("liveupdate", k.does == effect::acts ? "yes" : "no").field("longdesc", more);
  w.field("shortdesc", k.about).field("type", k.takes.type).end_object().end_object();
}

}  // namespace

std::string rows_of_page(const key_table& of) {
  std::string text = "| key | type | default | what it sets | effect |\n|---|---|---|---|---|\n";
  for (const auto& k : of.keys) {
    text += "| `" + shown_name(k) + "` | " + std::string(k.takes.type) + " | ";
    if (!k.by_default.empty()) text += "`" + std::string(k.by_default) + "`";
    text += " | " + std::string(k.about) + " | ";
    text += effect_names[static_cast<std::size_t>(k.does)];
    text += k.is_member_specific ? ", per member |\n" : " |\n";
  }
  return text;
}

std::string configuration_json() {
  const auto& all = all_key_tables();
  json_writer w;
  w.begin_object().key("configs").begin_object();
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (i == 0 || all[i].of != all[i - 1].of) w.key(all[i].of).begin_object();
    w.key(all[i].kind).begin_object().key("keys").begin_array();
    for (const auto& k : all[i].keys) write_key(w, k);
    w.end_array().end_object();
    if (i + 1 == all.size() || all[i + 1].of != all[i].of) w.end_object();
  }
  return w.end_object().end_object().take();
}

}  // namespace muster::http
