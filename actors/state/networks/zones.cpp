#include "actors/state/networks/zones.hpp"

#include "actors/state/networks/zone_entries.hpp"
#include "actors/state/networks/zone_settings.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/features.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace muster::state {

namespace {

failure bad_zone(std::string text) { return fail(errc::bad_request, std::move(text)); }

constexpr std::array keys_of_zones{"dns.zone.forward", "dns.zone.reverse.ipv4",
                                   "dns.zone.reverse.ipv6"};
constexpr std::size_t entries_max = 1000;
constexpr std::size_t label_max = 63;
constexpr std::size_t zone_peers_max = 64;
constexpr std::size_t zone_name_servers_max = 32;
constexpr std::size_t zone_entries_max = 5000;
constexpr std::size_t zone_bytes_max = 1U << 20;

/// Returns whether the cluster's format level is high enough for the state machine to check the
/// fully qualified record names and the total size of a zone.
bool checks_expanded_zones(const state_view& s) {
  return supports(s, feature::expanded_zone_checks);
}

/// Checks that a zone's name consists of labels separated by dots. Slashes are allowed, because
/// classless reverse zones contain them.
status check_zone_name(std::string_view name) {
  const auto fits = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-._/").find(c) != std::string_view::npos;
  };
  const bool is_name = !name.empty() && name.size() <= 253 &&
                       std::all_of(name.begin(), name.end(), fits) && name.front() != '/' &&
                       name.front() != '.' && name.back() != '.' && name.back() != '/' &&
                       name.find("..") == std::string_view::npos;
  bool has_long = false;
  for (std::size_t at = 0; at < name.size(); at = std::min(name.find('.', at), name.size()) + 1)
    has_long = has_long || std::min(name.find('.', at), name.size()) - at > label_max;
  return is_name && !has_long ? ok() : status(bad_zone("Invalid name of a network zone"));
}

/// Checks the name of a zone record. "@" stands for the zone itself, and "*" for any name.
status check_record_name(std::string_view name) {
  if (name == "@" || name == "*") return ok();
  if (name.starts_with("*.")) name.remove_prefix(2);
  return check_zone_name(name).ok() && name.find('/') == std::string_view::npos
             ? ok()
             : status(bad_zone("Invalid name of a network zone record"));
}

bool is_base64(std::string_view text) {
  constexpr std::size_t four = 4;
  const auto end = std::min(text.find('='), text.size());
  return !text.empty() && text.size() % four == 0 && text.size() - end < four - 1 &&
         text.find_first_not_of('=', end) == std::string_view::npos &&
         text.substr(0, end).find_first_not_of(
             "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/") ==
             std::string_view::npos;
}

/// Returns whether the text is a mail address, in the usual or the DNS notation.
bool is_contact(std::string_view text) {
  const auto at = std::min(text.find('@'), text.size());
  return is_domain_name(text.substr(0, at)) &&
         (at == text.size() || is_domain_name(text.substr(at + 1)));
}

status check_zone_config(const string_map& config) {
  for (const auto& [key, value] : config) {
    if (key.starts_with("user.") || value.empty()) continue;
    const bool is_peer = key.starts_with("peers.") && key.find('.', 6) != std::string::npos;
    const auto all_are = [&value](bool (*fits)(std::string_view)) {
      const auto all = units::words(value);
      return std::all_of(all.begin(), all.end(), fits);
    };
    if (is_peer && !is_domain_name(key.substr(6, key.rfind('.') - 6)))
      return bad_zone("Invalid option " + in_quotes(key));
    if (is_peer && key.ends_with(".address")) {
      if (!ip_text::parse_one(value)) return bad_zone("Invalid value for " + in_quotes(key));
    } else if (is_peer && key.ends_with(".key")) {
      if (!is_base64(value))
        return bad_zone("Invalid value for " + in_quotes(key) + ": must be a secret in Base64");
    } else if (key == "dns.nameservers" || key == "dns.contact") {
      if (!all_are(key == "dns.contact" ? is_contact : is_domain_name))
        return bad_zone("Invalid value for " + in_quotes(key));
    } else if (key == "network.nat") {
      if (!units::flag(value)) return bad_zone("Invalid value for " + in_quotes(key));
    } else {
      return bad_zone("Invalid option " + in_quotes(key));
    }
  }
  return ok();
}

/// Checks that a restricted project's zone is below one of `restricted.networks.zones`.
status check_zone_of_project(const state_view& s, project_id of, const network_zone& z) {
  const auto in = s.row<project>({}, {of.value});
  if (!in || !is_restricted(*in)) return ok();
  const auto allowed = units::words(value_in(in->config, "restricted.networks.zones"));
  const bool is_allowed = std::any_of(allowed.begin(), allowed.end(), [&](const auto& one) {
    return z.name == one || z.name.ends_with("." + one);
  });
  return is_allowed ? ok()
                    : status(fail(errc::forbidden, "Project isn't allowed to use this DNS zone"));
}

/// Checks that a project's own network uses only zones that the project has or may use.
status check_zone_of_network(const state_view& s, const network& n, const network_zone& z) {
  const auto of = n.head.project;
  if (!of || z.head.project == of) return ok();
  if (z.head.project != home_of(s, of, "networks.zones"))
    return fail(errc::forbidden, "Project isn't allowed to use this DNS zone");
  return check_zone_of_project(s, of, z);
}

/// Checks that the zone's TSIG key names are unique among all zones, because nsd has one namespace
/// for all keys.
status check_key_names(const state_view& s, const network_zone& z, const zone_settings& settings) {
  const auto taken = [](const std::string& name) {
    return bad_zone("The TSIG key name " + in_quotes(name) +
                    " is already in use: choose another peer name");
  };
  std::set<std::string> own;
  for (const auto& name : key_names_of(settings))
    if (!own.insert(name).second) return taken(name);
  if (own.empty()) return ok();
  const auto own_start = text_rules::lower(z.name) + "_";
  for (const auto& other : s.all<network_zone>()) {
    const auto start = text_rules::lower(other.name) + "_";
    if (start == own_start || (!start.starts_with(own_start) && !own_start.starts_with(start)))
      continue;
    if (const auto theirs = parse_zone(other))
      for (const auto& name : key_names_of(*theirs))
        if (own.contains(name)) return taken(name);
  }
  return ok();
}

status check_zone_settings(const state_view& s, const network_zone& z) {
  if (auto good = check_zone_config(z.config); !good || !checks_expanded_zones(s)) return good;
  const auto settings = parse_zone(z);
  MUSTER_TRY(settings);
  if (units::words(value_in(z.config, "dns.contact")).size() > 1)
    return bad_zone("Invalid value for \"dns.contact\": name a single address");
  if (settings->peers.size() > zone_peers_max ||
      settings->name_servers.size() > zone_name_servers_max)
    return bad_zone("The network zone " + in_quotes(z.name) + " exceeds the limit of " +
                    std::to_string(zone_peers_max) + " peers and " +
                    std::to_string(zone_name_servers_max) + " name servers: remove some");
  return check_key_names(s, z, *settings);
}

status check_zone(const state_view& s, const object& row) {
  const auto& z = std::get<network_zone>(row);
  if (const auto there = find_zone(s, z.name); there && there->head.id != z.head.id)
    return bad_zone("The network zone already exists");
  MUSTER_TRY(check_zone_of_project(s, z.head.project, z));
  return check_zone_settings(s, z);
}
status check_changed_zone(const state_view& s, const object&, const object& next) {
  return check_zone_settings(s, std::get<network_zone>(next));
}

status may_erase_zone(const state_view& s, const object& row) {
  if (networks_in(s, std::get<network_zone>(row)).empty()) return ok();
  return bad_zone("Cannot delete a zone that is in use");
}
status refuse_other_name(const state_view&, const object&, std::string_view) {
  return bad_zone("Network zones and their records cannot be renamed");
}

status check_entry(const zone_entry& e) {
  constexpr std::size_t value_max = 1024;
  if (e.value.size() > value_max) return bad_zone("Bad zone record entry: the value is too long");
  const auto text = entry_text(e);
  return text ? ok() : status(text.error());
}

/// The size that records add to the file of their zone. A record without entries counts as one
/// entry.
struct zone_size {
  std::size_t entries = 0;
  std::size_t bytes = 0;  ///< total length of each entry's full name and value

  void add(const network_zone& z, const zone_record& r) {
    entries += std::max<std::size_t>(r.entries.size(), 1);
    for (const auto& e : r.entries) bytes += r.name.size() + 1 + z.name.size() + e.value.size();
  }
};

/// Checks that the zone stays within its size limits with the record `r`. A zone that already
/// exceeds the limits, because an earlier release created it, accepts changes that do not make it
/// larger.
status check_zone_size(const state_view& s, const network_zone& z, const zone_record& r) {
  zone_size before;
  zone_size after;
  after.add(z, r);
  s.each(table::zone_record, r.head.project, [&](const object& row) {
    const auto& stored = std::get<zone_record>(row);
    before.add(z, stored);
    if (stored.name != r.name) after.add(z, stored);
    return true;
  });
  if (after.entries <= std::max(zone_entries_max, before.entries) &&
      after.bytes <= std::max(zone_bytes_max, before.bytes))
    return ok();
  return bad_zone("Cannot store the record " + in_quotes(r.name) + ": the network zone " +
                  in_quotes(z.name) + " would exceed the limit of " +
                  std::to_string(zone_entries_max) +
                  " entries and 1 MiB of names and values. Remove records, or split the zone");
}

status check_expanded_record(const state_view& s, const zone_record& r) {
  const auto z = s.row<network_zone>(r.home, {r.head.project.value});
  const auto origin = z ? net::zone_name::parse(z->name) : std::nullopt;
  if (!origin) return fail(errc::not_found, "Network zone not found");
  MUSTER_TRY(record_name_in(*origin, r));
  if (std::any_of(r.entries.begin(), r.entries.end(), has_several_caa_values))
    return bad_zone("Bad zone record entry: a CAA entry has one value; put it in quotes");
  for (const auto& e : r.entries)
    if (e.ttl > zone_ttl_max)
      return bad_zone("Bad zone record entry: the TTL exceeds " + std::to_string(zone_ttl_max) +
                      " seconds");
  return check_zone_size(s, *z, r);
}

status check_record(const state_view& s, const object& row) {
  const auto& r = std::get<zone_record>(row);
  for (const auto& [key, value] : r.config)
    if (!key.starts_with("user.")) return bad_zone("Invalid option " + in_quotes(key));
  if (r.entries.size() > entries_max) return bad_zone("There are too many entries");
  std::set<std::pair<std::string, std::string>> seen;
  for (const auto& e : r.entries) {
    MUSTER_TRY(check_entry(e));
    if (!seen.insert({e.type, e.value}).second)
      return bad_zone("Duplicate record for type " + in_quotes(e.type) + " and value " +
                      in_quotes(e.value));
  }
  return checks_expanded_zones(s) ? check_expanded_record(s, r) : ok();
}
status check_changed_record(const state_view& s, const object&, const object& next) {
  return check_record(s, next);
}

failure zone_name_taken(std::string_view) { return bad_zone("The network zone already exists"); }
failure record_name_taken(std::string_view) {
  return bad_zone("The network zone record already exists");
}

}  // namespace

std::optional<network_zone> find_zone(const state_view& s, std::string_view name) {
  for (auto& z : s.all<network_zone>())
    if (text_rules::lower(z.name) == text_rules::lower(name)) return std::move(z);
  return std::nullopt;
}

std::vector<network> networks_in(const state_view& s, const network_zone& zone) {
  auto all = s.all<network>();
  std::erase_if(all, [&](const network& n) {
    return std::none_of(keys_of_zones.begin(), keys_of_zones.end(), [&](const char* key) {
      const auto names = units::words(value_in(n.config, key));
      return std::find(names.begin(), names.end(), zone.name) != names.end();
    });
  });
  return all;
}

status check_zones_of(const state_view& s, const network& n) {
  for (const std::string key : keys_of_zones) {
    const auto names = units::words(value_in(n.config, key));
    if (key != keys_of_zones[0] && names.size() > 1)
      return bad_zone("Invalid " + in_quotes(key) + " must contain only single DNS zone name");
    std::set<project_id> projects;
    for (const auto& name : names) {
      const auto z = find_zone(s, name);
      if (!z)
        return bad_zone("Invalid " + in_quotes(key) + ", network zone " + in_quotes(name) +
                        " not found");
      MUSTER_TRY(check_zone_of_network(s, n, *z));
      if (!projects.insert(z->head.project).second)
        return bad_zone("Invalid " + in_quotes(key) +
                        ", contains multiple zones from the same project");
    }
  }
  return ok();
}

table_rules zone_rules() {
  return {.noun = "network-zone",
          .collection = "network-zones",
          .may_create = check_zone,
          .may_erase = may_erase_zone,
          .may_rename = refuse_other_name,
          .taken = zone_name_taken,
          .check_name = check_zone_name,
          .may_replace = check_changed_zone};
}

table_rules zone_record_rules() {
  return {.noun = "network-zone-record",
          .collection = "records",
          .may_create = check_record,
          .may_rename = refuse_other_name,
          .taken = record_name_taken,
          .check_name = check_record_name,
          .may_replace = check_changed_record};
}

}  // namespace muster::state
