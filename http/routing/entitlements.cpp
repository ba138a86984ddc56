#include "http/routing/entitlements.hpp"

#include "http/routing/api.hpp"
#include "schemas/config_key.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

namespace {

struct protected_type {
  std::string_view collection;
  const char* name;
  const char* feature;  ///< null for the objects of the server
  const char* creation;
};

/// A longer path comes before its prefix.
constexpr protected_type protected_types[]{
    {"/1.0/certificates", "certificate", nullptr, "can_create_certificates"},
    {"/1.0/images/aliases", "image_alias", "images", "can_create_image_aliases"},
    {"/1.0/images", "image", "images", "can_create_images"},
    {"/1.0/instances", "instance", "", "can_create_instances"},
    {"/1.0/network-acls", "network_acl", "networks", "can_create_network_acls"},
    {"/1.0/network-address-sets", "network_address_set", "networks",
     "can_create_network_address_sets"},
    {"/1.0/network-zones", "network_zone", "networks.zones", "can_create_network_zones"},
    {"/1.0/networks", "network", "networks", "can_create_networks"},
    {"/1.0/profiles", "profile", "profiles", "can_create_profiles"},
    {"/1.0/projects", "project", nullptr, "can_create_projects"},
    {"/1.0/storage-pools/{pool}/volumes/{type}", "storage_volume", "storage.volumes",
     "can_create_storage_volumes"},
    {"/1.0/storage-pools/{pool}/volumes", "storage_volume", "storage.volumes",
     "can_create_storage_volumes"},
    {"/1.0/storage-pools", "storage_pool", nullptr, "can_create_storage_pools"}};

/// The entitlements for the paths below an object that differ from can_view and can_edit.
constexpr struct {
  std::string_view path;
  const char* to_read;
  const char* to_change;
} special_entitlements[]{{"/backups/{backup}/export", "can_manage_backups", "can_manage_backups"},
                         {"/backups", "can_view", "can_manage_backups"},
                         {"/console", "can_view", "can_access_console"},
                         {"/debug", "can_edit", "can_edit"},
                         {"/exec", "can_exec", "can_exec"},
                         {"/files", "can_access_files", "can_access_files"},
                         {"/logs/exec-output", "can_exec", "can_exec"},
                         {"/nbd", "can_connect_nbd", "can_connect_nbd"},
                         {"/port-forward", "can_connect_tcp", "can_connect_tcp"},
                         {"/sftp", "can_connect_sftp", "can_connect_sftp"},
                         {"/snapshots", "can_view", "can_manage_snapshots"},
                         {"/state", "can_view", "can_update_state"}};

const protected_type* protected_type_of(const request& r) {
  for (const auto& type : protected_types)
    if (r.way && r.way->row->path.starts_with(type.collection)) return &type;
  return nullptr;
}

/// Names the objects of one type.
struct object_namer {
  const state_view& s;
  const protected_type& type;
  std::string project;
  std::string pool{};
  std::string volume_type{};

  [[nodiscard]] bool is(std::string_view name) const { return name == type.name; }

  /// Returns the project that holds the objects.
  [[nodiscard]] std::string home() const {
    const auto id = s.find(table::project, {}, project);
    if (!id || !type.feature || volume_type == "container" || volume_type == "virtual-machine")
      return project;
    return project_name(s, home_of(s, {id->value}, type.feature));
  }

  /// A snapshot counts as its instance or volume.
  [[nodiscard]] std::string operator()(std::string name) const {
    if (!is("image_alias")) name = name.substr(0, name.find('/'));
    for (auto at = name.find('/'); at != name.npos; at = name.find('/')) name.replace(at, 1, "%2F");
    return type.name + (":" + (type.feature ? home() + "/" : "")) +
           (is("storage_volume") ? pool + "/" + volume_type + "/" : "") + name;
  }

  /// Returns the full names for a name in a path, where a fingerprint can be abbreviated.
  [[nodiscard]] std::vector<std::string> expanded(const std::string& name) const {
    std::vector<std::string> all;
    const auto add_matches = [&](const auto& rows) {
      for (const auto& row : rows)
        if (row.fingerprint.starts_with(name)) all.push_back(row.fingerprint);
    };
    if (is("certificate")) add_matches(s.all<certificate>());
    if (const auto id = s.find(table::project, {}, home()); id && is("image"))
      add_matches(s.all<image>(project_id{id->value}));
    return all.empty() ? std::vector{name} : all;
  }
};

object_namer namer_for(const state_view& s, const request& r) {
  return {s, *protected_type_of(r), api::project_asked(r), value_in(r.found, "pool"),
          r.found.contains("type") ? r.found.at("type") : "custom"};
}

std::string name_in_path(const request& r, const protected_type& type) {
  const auto rest = r.way->row->path.substr(type.collection.size() + 2);
  return r.found.at(std::string(rest.substr(0, rest.find_first_of(".}"))));
}

request_needs server_needs(const char* entitlement) {
  const permission needed{server_administration.object, entitlement};
  return {{needed}, needed};
}

request_needs needs_without_object(const request& r) {
  const auto& row = *r.way->row;
  const auto project = api::project_asked(r);
  const bool is_read = row.method == "GET";
  if (row.may == open_to::anybody || row.may == open_to::health)
    return {{}, {server_administration.object, "can_view_sensitive"}};
  if (row.path == "/1.0/metrics") return server_needs("can_view_metrics");
  if (row.path == "/1.0/resources") return server_needs("can_view_resources");
  if (row.path == "/1.0/events" || row.path == "/1.0/timeline")
    return {.project_entitlement = "can_view_events"};
  if (row.path == "/1.0/network-allocations") return {.project_entitlement = "can_view"};
  if (row.path == "/1.0/operations") return {.project_entitlement = "can_view_operations"};
  if (row.path.starts_with("/1.0/operations/"))  // whoever knows the id may follow an operation
    return is_read ? request_needs{.projects = {every_project}}
                   : request_needs{.project_entitlement = "can_create_instances"};
  if (row.path.starts_with("/1.0/applications"))
    return {{{"project:" + project, "can_edit"}}, server_administration, {project}};
  if (row.may == open_to::bounded &&
      (row.path.starts_with("/1.0/cluster") || row.path.starts_with("/1.0/metadata")))
    return {{{server_administration.object, "can_view"}}};
  return server_needs("can_edit");
}

/// Adds the source of a copy, the object that a refresh overwrites, and the project that a move
/// leads to.
void add_needs_of_body(const request& r, const object_namer& namer, bool is_creation,
                       request_needs& needs) {
  const auto body = json_object::parse(r.body, r.body.size());
  if (r.method != "POST" || !body || !(namer.is("instance") || namer.is("storage_volume"))) return;
  const auto source = body->object("source");
  auto other = namer;
  if (const auto named = (is_creation ? source : *body).text("project"); !named.empty())
    other.project = named;
  if (const auto named = source.text("pool"); !named.empty()) other.pool = named;
  if (is_creation && source.flag("refresh"))
    needs.required.push_back({namer(body->text("name")), "can_edit"});
  if (is_creation && source.text("type") == "copy")
    needs.required.push_back(
        {other(source.text(namer.is("instance") ? "source" : "name")), "can_view"});
  else if (other.project != namer.project)
    needs.required.push_back(
        {"project:" + other.home(), is_creation ? "can_view" : namer.type.creation});
  needs.projects.insert(needs.projects.end(), {other.project, other.home()});
}

const char* entitlement_for(const endpoint& row, const protected_type& type) {
  const auto below = row.path.substr(row.path.find('}', type.collection.size()) + 1);
  if (row.path == "/1.0/projects/{name}/access" || (below == "/console" && row.method == "DELETE"))
    return "can_edit";
  for (const auto& special : special_entitlements)
    if (below.starts_with(special.path))
      return row.method == "GET" ? special.to_read : special.to_change;
  return row.method == "GET" ? "can_view" : "can_edit";
}

/// Returns the value of a label in a line of OpenMetrics text.
std::optional<std::string> label_of_sample(std::string_view line, const std::string& label) {
  // Quotes inside values are escaped, so these patterns match only the names of labels.
  auto at = std::min(line.find("{" + label + "=\""), line.find("," + label + "=\""));
  if (at == line.npos) return std::nullopt;
  std::string value;
  for (at += label.size() + 3; at < line.size() && line[at] != '"'; ++at) {
    if (line[at] == '\\' && at + 1 < line.size()) ++at;
    value += line[at];
  }
  return value;
}

}  // namespace

bool lists_protected_objects(const request& r) {
  const auto* type = protected_type_of(r);
  return type && r.way->row->method == "GET" && r.way->row->path == type->collection;
}

request_needs needs_of(const state_view& s, const request& r) {
  if (!r.way) return server_needs("can_edit");
  const auto* type = protected_type_of(r);
  if (!type) return needs_without_object(r);
  const auto& row = *r.way->row;
  if (row.path.ends_with("/resources")) return server_needs("can_view_resources");
  const auto namer = namer_for(s, r);
  request_needs needs{.projects = {namer.project, namer.home()}};
  const bool is_collection = row.path == type->collection;
  if (lists_protected_objects(r)) {
    needs.project_entitlement = "can_view";
    if (namer.is("certificate")) needs.lifts_restrictions.entitlement = "can_view";
    return needs;
  }
  if (is_collection && row.method == "PUT") {
    for (const auto& one : s.all<instance>(api::project_of(s, r, "")))
      needs.required.push_back({namer(one.name), "can_update_state"});
    needs.required.push_back({"project:" + namer.project, "can_view"});
  } else if (is_collection) {
    needs.required.push_back(
        {type->feature ? "project:" + namer.home() : server_administration.object, type->creation});
  } else {
    for (const auto& name : namer.expanded(name_in_path(r, *type)))
      needs.required.push_back({namer(name), entitlement_for(row, *type)});
    if (namer.is("project")) needs.projects = {name_in_path(r, *type)};
  }
  // Restricted clients can neither use these endpoints nor see the configuration of pools and
  // shared networks.
  if (row.may == open_to::whole || namer.is("certificate") ||
      (row.may == open_to::owned && namer.home() == default_project && !r.asks("all-projects")))
    needs.lifts_restrictions = needs.required.front();
  else if (row.method == "GET" &&
           values::is_one_of(row.path, {"/1.0/networks/{name}", "/1.0/storage-pools/{name}"}))
    needs.lifts_restrictions.object = needs.required.front().object;
  // An image can be published from an instance of the named project.
  if (is_collection && namer.home() != namer.project)
    needs.required.push_back({"project:" + namer.project, "can_view"});
  add_needs_of_body(r, namer, is_collection, needs);
  return needs;
}

permission permission_for_item(const state_view& s, const request& list, const json_object& item) {
  auto namer = namer_for(s, list);
  if (const auto project = item.text("project"); !project.empty()) namer.project = project;
  if (namer.is("storage_volume")) namer.volume_type = item.text("type");
  return {namer(item.text(namer.is("image") || namer.is("certificate") ? "fingerprint" : "name")),
          "can_view"};
}

permission permission_for_url(const state_view& s, const request& list, const std::string& url) {
  auto namer = namer_for(s, list);
  const std::size_t name_at = namer.is("storage_volume") ? 5 : namer.is("image_alias") ? 3 : 2;
  request item;
  item.target = url;
  if (!parse_target(item) || item.segments.size() <= name_at) return server_administration;
  if (item.query.contains("project") || list.asks("all-projects"))
    namer.project = api::project_asked(item);
  if (namer.is("storage_volume")) namer.volume_type = item.segments[name_at - 1];
  auto name = item.segments[name_at];
  for (auto n = name_at + 1; n < item.segments.size(); ++n) name += "/" + item.segments[n];
  return {namer(name), "can_view"};
}

std::optional<permission> permission_for_sample(std::string_view line) {
  const auto project = line.starts_with('#') ? std::nullopt : label_of_sample(line, "project");
  if (!project) return std::nullopt;
  const auto name = label_of_sample(line, "name");
  return permission{name ? "instance:" + *project + "/" + *name : "project:" + *project,
                    "can_view"};
}

}  // namespace muster::http
