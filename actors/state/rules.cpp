#include "actors/state/rules.hpp"

#include "actors/state/groups.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/state/networks/forwards.hpp"
#include "actors/state/networks/network_checks.hpp"
#include "actors/state/networks/peers.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "actors/state/networks/zones.hpp"
#include "actors/state/rules/images.hpp"
#include "actors/state/rules/projects.hpp"
#include "actors/state/rules/vaults.hpp"
#include "actors/state/rules/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/intent.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/projects.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::state {

namespace {

bool is_alnum(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

failure taken_profile(std::string_view name) {
  return fail(errc::refused, "Error inserting \"" + std::string(name) +
                                 "\" into database: The profile already exists");
}
failure taken_project(std::string_view name) {
  return fail(errc::refused, "Failed creating project \"" + std::string(name) +
                                 "\": Failed adding database record: Project \"" +
                                 std::string(name) + "\" already exists");
}
failure taken_alias(std::string_view name) {
  return fail(errc::conflict, "Alias \"" + std::string(name) + "\" already exists");
}
failure taken_image(std::string_view) {
  return fail(errc::conflict, "Image with same fingerprint already exists");
}
failure taken_instance(std::string_view name) {
  return fail(errc::conflict, "Instance \"" + std::string(name) + "\" already exists");
}
failure taken_group(std::string_view name) {
  return fail(errc::conflict, "Cluster group \"" + std::string(name) + "\" already exists");
}
failure taken_certificate(std::string_view) {
  return fail(errc::conflict, "Certificate already in trust store");
}
/// The client is the same, with another certificate.
status may_remake_certificate(const state_view& s, const object&, const object& next) {
  if (s.only<cluster>().value_or(cluster{}).level < levels::fourth)
    return fail(
        errc::unavailable,
        "members of an earlier version cannot replace a trusted certificate: upgrade them first");
  if (s.find(table::certificate, {}, name_of(next))) return taken_certificate({});
  return ok();
}

bool is_default(const object& row) { return name_of(row) == default_project; }

status check_profile_name(std::string_view name) {
  return text_rules::check_path_name("profile", name);
}
/// Part of URLs, of a client's certificates and of its configuration.
status check_project_name(std::string_view name) {
  if (name.find('/') != std::string_view::npos)
    return fail(errc::bad_request, "Project names may not contain slashes");
  for (const auto& [barred, what] : {std::pair{' ', "spaces"},
                                     {'_', "underscores"},
                                     {'\'', "single quotes"},
                                     {'"', "double quotes"},
                                     {',', "commas"},
                                     {'?', "question marks"},
                                     {'&', "ampersands"},
                                     {'+', "plus signs"}})
    if (name.find(barred) != std::string_view::npos)
      return fail(errc::bad_request, std::string("Project names may not contain ") + what);
  if (name == "*") return fail(errc::bad_request, "Reserved project name");
  return text_rules::check_path_name("project", name);
}
status check_alias_name(std::string_view name) { return text_rules::check_name("alias", name); }
status check_group_name(std::string_view name) {
  return is_valid_name(name) ? ok() : status(fail(errc::bad_request, "Invalid cluster group name"));
}
status check_member_name(std::string_view name) {
  return is_valid_name(name) ? ok()
                             : status(fail(errc::bad_request, "Invalid name of a cluster member"));
}
status check_instance_name(std::string_view name) {
  return is_valid_instance_name(name) ? ok()
                                      : status(fail(errc::bad_request, "Invalid instance name"));
}
status check_fingerprint(std::string_view name) {
  const auto is_hex = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
  if (name.size() != 64 || !std::all_of(name.begin(), name.end(), is_hex))
    return fail(errc::bad_request, "Invalid fingerprint");
  return ok();
}

status may_erase_profile(const state_view& state, const object& row) {
  if (is_default(row)) return fail(errc::forbidden, "The \"default\" profile cannot be deleted");
  bool used = false;
  each_user_of_profile(state, std::get<profile>(row), [&](const instance&) { used = true; });
  if (used) return fail(errc::bad_request, "Profile is currently in use");
  return ok();
}

status may_rename_profile(const state_view&, const object& row, std::string_view) {
  if (is_default(row)) return fail(errc::forbidden, "The \"default\" profile cannot be renamed");
  return ok();
}

status may_create_alias(const state_view& state, const object& row) {
  const auto& alias = std::get<image_alias>(row);
  if (const auto target = state.row<image>(alias.head.project, alias.target);
      !target || target->is_deleted)
    return fail(errc::not_found, "Image not found");
  return ok();
}

status may_rename_instance(const state_view& state, const object&, std::string_view name) {
  return check_first_letter(state, name);
}

status may_create_instance(const state_view& state, const object& row) {
  const auto& value = std::get<instance>(row);
  if (auto good = check_first_letter(state, value.name); !good) return good;
  const auto owner = state.row<member>({}, {value.owner.value});
  if (!owner) return fail(errc::not_found, "Cluster member not found");
  if (owner->is_witness) return witness_refusal(owner->name);
  if (owner->state != member_state::created)
    return fail(errc::forbidden, "Cluster member is evacuated");
  if (value.image_fingerprint.empty() ||
      state.by_name<image>(home_of(state, value.head.project, "images"), value.image_fingerprint))
    return ok();
  // What a copy has of its image is where its source is, whichever project has the record of it.
  if (!value.tree.empty()) return ok();
  return fail(errc::not_found, "Image not found");  // it has gone since it was looked up
}

status may_remake_instance(const state_view& state, const object& row, const object& next) {
  const auto level = state.only<cluster>().value_or(cluster{}).level;
  // Whoever makes its files would not find it again.
  if (level >= levels::third && std::get<instance>(row).status == instance_status::creating)
    return fail(errc::busy, "The instance is being created");
  // A running VM without host devices may change its project, and nothing else.
  auto moved = std::get<instance>(row);
  moved.head.project = head_of(next).project;
  moved.seeded.clear();
  const bool may_run = level >= levels::sixth && is_machine(moved) &&
                       moved.head.project != head_of(row).project &&
                       moved == std::get<instance>(next);
  if (moved.wanted != power::stopped && !may_run)
    return fail(errc::bad_request, "Instance is running");
  if (auto good = check_first_letter(state, name_of(next)); !good) return good;
  const auto there = state.find(table::instance, head_of(next).project, name_of(next));
  return !there || *there == head_of(row).id ? ok() : status(taken_instance(name_of(next)));
}

/// The volumes of an instance that awaits a promotion exist only inside its replicas.
status may_replace_instance(const state_view& state, const object& old, const object& next) {
  const auto& before = std::get<instance>(old);
  if (!awaits_promotion(before)) return ok();
  const auto kept = volumes_of(state, std::get<instance>(next));
  for (const auto& v : kept_volumes_of(state, before))
    if (std::none_of(kept.begin(), kept.end(), [&](const auto& one) { return one.row == v.row; }))
      return needs_promotion(before);
  return ok();
}

status may_erase_instance(const state_view&, const object& row) {
  if (std::get<instance>(row).wanted != power::stopped)
    return fail(errc::bad_request, "Instance is running");
  return ok();
}

void keep_instance(const object& old, object& next) {
  const auto& before = std::get<instance>(old);
  auto& after = std::get<instance>(next);
  after.uuid = before.uuid;
  after.image_fingerprint = before.image_fingerprint;
  after.type = before.type;
  after.owner = before.owner;
  after.generation = before.generation;
  after.wanted = before.wanted;
  after.status = before.status;
  after.operation = before.operation;
  after.last_used_ms = before.last_used_ms;
  after.tree = before.tree;
  after.carried = before.carried;
  after.holders = before.holders;
  after.seeded = before.seeded;
  after.lost = before.lost;
  after.resume = before.resume;
  after.claims = before.claims;
}

void keep_image(const object& old, object& next) {
  const auto& before = std::get<image>(old);
  auto& after = std::get<image>(next);
  after.fingerprint = before.fingerprint;
  after.size_bytes = before.size_bytes;
  after.locations = before.locations;
  after.unpacked_bytes = before.unpacked_bytes;
  after.is_deleted = before.is_deleted;
}

void keep_project(const object& old, object& next) {
  std::get<project>(next).deleted_images = std::get<project>(old).deleted_images;
}

void keep_member(const object& old, object& next) {
  const auto& before = std::get<member>(old);
  auto& after = std::get<member>(next);
  after.certificate = before.certificate;
  after.fingerprint = before.fingerprint;
  after.address = before.address;
  after.architecture = before.architecture;
  after.state = before.state;
  after.own_config = before.own_config;
  after.join_secret_hash = before.join_secret_hash;
}

/// Whether a device of a profile or instance names the pool or network.
bool is_used(const state_view& state, const object& row) {
  const target what{table_of(row), std::string(name_of(row))};
  if (const auto* n = std::get_if<network>(&row)) {
    const auto means_it = [&](const auto& one) {
      const auto named = find_network(state, one.head.project, n->name);
      return named && named->head.id == n->head.id;
    };
    const auto instances = state.referring<instance>(what);
    const auto profiles = state.referring<profile>(what);
    return std::any_of(instances.begin(), instances.end(), means_it) ||
           std::any_of(profiles.begin(), profiles.end(), means_it);
  }
  return state.is_referred<instance>(what) || state.is_referred<profile>(what);
}

failure taken_pool(std::string_view) {
  return fail(errc::refused, "The storage pool is already created");
}
failure taken_network(std::string_view) {
  return fail(errc::refused, "The network is already created");
}

/// A bridge has the name of its network; files and firewall tables are named after it.
status check_interface_name(std::string_view name, std::size_t most) {
  const auto fits = [](char c) { return is_alnum(c) || c == '-' || c == '_' || c == '.'; };
  if (name.size() > most)
    return fail(errc::bad_request,
                "Network name must be at most " + std::to_string(most) + " characters long");
  if (!std::all_of(name.begin(), name.end(), fits))
    return fail(errc::bad_request,
                "Invalid network name \"" + std::string(name) +
                    "\": use only letters, digits, dots, hyphens and underscores");
  return ok();
}

/// Those that are the same on all members have interfaces that are named by number.
status check_network_name(const network& n) {
  constexpr std::size_t interface_max = 15;
  constexpr std::size_t label_max = 63;
  return check_interface_name(n.name,
                              kind_of_network(n.type).is_cluster_wide ? label_max : interface_max);
}

status may_create_spread(const state_view& s, const object& row) {
  const bool is_pool = std::holds_alternative<storage_pool>(row);
  if (!is_valid_name(name_of(row)) || name_of(row) == "none")
    return fail(errc::bad_request,
                std::string(is_pool ? "Invalid storage pool name \"" : "Invalid network name \"") +
                    std::string(name_of(row)) + "\"");
  if (is_pool) return ok();
  const auto& n = std::get<network>(row);
  if (auto good = check_network_name(n); !good) return good;
  return check_network(s, nullptr, n);
}

status may_replace_network(const state_view& s, const object& old, const object& next) {
  return check_network(s, &std::get<network>(old), std::get<network>(next));
}

status may_erase_pool(const state_view& state, const object& row) {
  const auto pool = by_id(table::storage_pool, head_of(row).id);
  for (const auto& key : state.referrers(pool, table::volume, std::nullopt, 1))
    return fail(errc::refused,
                "Volume \"" + std::string(name_of(*state.get(key))) +
                    "\" of type \"custom\" in project \"" + project_name(state, key.project) +
                    "\" still exists in storage pool \"" + std::string(name_of(row)) + "\"");
  if (is_used(state, row)) return fail(errc::bad_request, "The storage pool is currently in use");
  return ok();
}

bool is_linked(const state_view& state, const object& row) {
  if (head_of(row).project) return false;  // nobody has an interface of its name
  const auto what = by_link(name_of(row));
  return state.is_referred<instance>(what) || state.is_referred<profile>(what);
}

status may_erase_network(const state_view& state, const object& row) {
  if (is_used(state, row) || is_linked(state, row))
    return fail(errc::bad_request, "The network is currently in use");
  const auto& n = std::get<network>(row);
  if (const auto users = overlays_on(state, n); !users.empty())
    return fail(errc::bad_request,
                "The network is currently in use as the uplink of \"" + users.front().name + "\"");
  for (const auto& peer : state.all<network_peer>(project_id{n.head.id.value}))
    if (peered_network(state, peer) || !users_of_peer(state, peer).empty())
      return fail(errc::bad_request,
                  "The network is currently in use: delete its peer \"" + peer.name + "\" first");
  return ok();
}

status refuse_rename(const state_view&, const object&, std::string_view) {
  return fail(errc::bad_request, "Renaming storage pools is not supported");
}

/// Of a server alone: its bridge is made anew under the new name.
status may_rename_network(const state_view& s, const object& row, std::string_view name) {
  const auto all = s.only<cluster>().value_or(cluster{});
  if (all.enabled || all.level < levels::fourth)
    return fail(errc::bad_request, "Renaming clustered network not supported");
  if (auto unused = may_erase_network(s, row); !unused) return unused;
  auto next = std::get<network>(row);
  next.name = name;
  if (!is_valid_name(name) || name == "none")
    return fail(errc::bad_request, "Invalid network name \"" + next.name + "\"");
  return check_network_name(next);
}

void keep_pool(const object& old, object& next) {
  std::get<storage_pool>(next).driver = std::get<storage_pool>(old).driver;
}

void keep_network(const object& old, object& next) {
  std::get<network>(next).type = std::get<network>(old).type;
  std::get<network>(next).gateway = std::get<network>(old).gateway;
  std::get<network>(next).gateway_term = std::get<network>(old).gateway_term;
}

/// Users change the status, nothing else.
void keep_warning(const object& old, object& next) {
  const auto wanted = std::get<warning>(next).status;
  next = old;
  std::get<warning>(next).status = wanted;
}

status refuse_direct(const state_view&, const object&) {
  return fail(errc::bad_request, "rows of this table are not made or removed directly");
}
status refuse_replace(const state_view&, const object&, const object&) {
  return fail(errc::bad_request, "rows of this table are not replaced directly");
}

table_rules pool_rules() {
  return {.noun = "storage-pool",
          .collection = "storage-pools",
          .may_create = may_create_spread,
          .may_erase = may_erase_pool,
          .may_rename = refuse_rename,
          .taken = taken_pool,
          .keep = keep_pool};
}

table_rules project_rules() {
  return {.noun = "project",
          .collection = "projects",
          .may_erase = may_erase_project,
          .may_rename = may_rename_project,
          .taken = taken_project,
          .check_name = check_project_name,
          .may_replace = may_replace_project,
          .keep = keep_project};
}

table_rules profile_rules() {
  return {.noun = "profile",
          .collection = "profiles",
          .may_erase = may_erase_profile,
          .may_rename = may_rename_profile,
          .taken = taken_profile,
          .check_name = check_profile_name};
}

table_rules image_rules() {
  return {.noun = "image",
          .collection = "images",
          .may_create = may_create_image,
          .may_erase = may_erase_image,
          .taken = taken_image,
          .check_name = check_fingerprint,
          .keep = keep_image};
}

table_rules network_rules() {
  return {.noun = "network",
          .collection = "networks",
          .may_create = may_create_spread,
          .may_erase = may_erase_network,
          .may_rename = may_rename_network,
          .taken = taken_network,
          .may_replace = may_replace_network,
          .keep = keep_network};
}

table_rules group_rules() {
  return {.noun = "cluster-group",
          .collection = "cluster/groups",
          .may_create = refuse_direct,
          .may_erase = may_erase_group,
          .may_rename = may_rename_group,
          .taken = taken_group,
          .check_name = check_group_name,
          .may_replace = refuse_replace};
}

table_rules member_rules() {
  return {.noun = "cluster-member",
          .collection = "cluster/members",
          .may_create = refuse_direct,
          .may_erase = refuse_direct,
          .check_name = check_member_name,
          .may_replace = may_replace_member,
          .keep = keep_member};
}

table_rules certificate_rules() {
  return {.noun = "certificate",
          .collection = "certificates",
          .taken = taken_certificate,
          .check_name = check_fingerprint,
          .may_remake = may_remake_certificate};
}

table_rules instance_rules() {
  return {.noun = "instance",
          .collection = "instances",
          .may_create = may_create_instance,
          .may_erase = may_erase_instance,
          .may_rename = may_rename_instance,
          .taken = taken_instance,
          .check_name = check_instance_name,
          .may_replace = may_replace_instance,
          .may_remake = may_remake_instance,
          .keep = keep_instance};
}

/// Of what belongs to networks.
table_rules rules_on_networks(table where) {
  if (where == table::network_acl) return acl_rules();
  if (where == table::address_set) return address_set_rules();
  if (where == table::network_forward) return forward_rules();
  if (where == table::load_balancer) return balancer_rules();
  if (where == table::network_peer) return peer_rules();
  return where == table::network_zone ? zone_rules() : zone_record_rules();
}

table_rules warning_rules() {
  return {.noun = "warning",
          .collection = "warnings",
          .may_create = refuse_direct,
          .keep = keep_warning};
}

table_rules make_rules(table where) {
  switch (where) {
    case table::member:
      return member_rules();
    case table::cluster_group:
      return group_rules();
    case table::certificate:
      return certificate_rules();
    case table::token:
      return {.noun = "token"};
    case table::project:
      return project_rules();
    case table::profile:
      return profile_rules();
    case table::storage_pool:
      return pool_rules();
    case table::network:
      return network_rules();
    case table::warning:
      return warning_rules();
    case table::image:
      return image_rules();
    case table::image_alias:
      return {.noun = "image-alias",
              .collection = "images/aliases",
              .may_create = may_create_alias,
              .taken = taken_alias,
              .check_name = check_alias_name};
    case table::instance:
      return instance_rules();
    case table::instance_snapshot:
      return instance_snapshot_rules();
    case table::backup:
      return backup_rules();
    case table::volume:
      return volume_rules();
    case table::volume_snapshot:
      return volume_snapshot_rules();
    case table::network_acl:
    case table::address_set:
    case table::network_forward:
    case table::load_balancer:
    case table::network_peer:
    case table::network_zone:
    case table::zone_record:
      return rules_on_networks(where);
    case table::vault:
      return vault_rules();
    case table::vault_note:
      return {.noun = "note", .may_create = refuse_direct};
    case table::application_revision:
      return {.noun = "revision", .may_create = refuse_direct};
    case table::access_grant:
      return {.noun = "grant", .may_create = refuse_direct};
    default:  // records that only their own commands change
      break;
  }
  return {.may_create = refuse_direct, .may_erase = refuse_direct};
}

}  // namespace

const table_rules& rules_of(table where) {
  static const auto all = [] {
    std::vector<table_rules> rules;
    for (unsigned t = 0; t <= static_cast<unsigned>(table::last); ++t)
      rules.push_back(make_rules(static_cast<table>(t)));
    return rules;
  }();
  return all[static_cast<std::size_t>(where)];
}

failure taken_plain(std::string_view name) {
  return fail(errc::conflict, "\"" + std::string(name) + "\" already exists");
}

bool is_valid_name(std::string_view name) {
  constexpr std::string_view barred = "$?&+\"'`*/ ";
  return !name.empty() && name.size() <= limits::name_bytes_max && is_alnum(name.front()) &&
         is_alnum(name.back()) && name.find_first_of(barred) == std::string_view::npos &&
         text_rules::is_line(name);
}

bool is_valid_instance_name(std::string_view name) {
  const auto fits = [](char c) { return is_alnum(c) || c == '-'; };
  return !name.empty() && name.size() < limits::name_bytes_max &&
         std::all_of(name.begin(), name.end(), fits) && name.front() != '-' && name.back() != '-';
}

status check_first_letter(const state_view& s, std::string_view name) {
  const bool has_digit = !name.empty() && name.front() >= '0' && name.front() <= '9';
  if (!has_digit || s.only<cluster>().value_or(cluster{}).level >= levels::fourth) return ok();
  return fail(errc::unavailable,
              "members of an earlier version do not support instance names that begin with a "
              "digit: upgrade them first");
}

}  // namespace muster::state
