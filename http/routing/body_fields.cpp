#include "http/routing/body_fields.hpp"

#include "schemas/json/json_reader.hpp"

#include <algorithm>

namespace muster::http {

namespace {

/// The JSON fields that a POST, PUT or PATCH request may send to a path, grouped by type. Each
/// string after `path` lists field names, separated by spaces.
struct body_fields {
  std::string_view path;
  std::string_view texts;
  std::string_view flags{};
  std::string_view numbers{};
  std::string_view lists{};    ///< fields that are lists of strings
  std::string_view objects{};  ///< fields that are objects with any contents
  std::string_view rows{};     ///< fields that are lists of objects
};

constexpr body_fields known_bodies[] = {
    {.path = "/1.0", .texts = "", .objects = "config"},
    {.path = "/1.0/certificates",
     .texts = "certificate description name trust_token type",
     .flags = "restricted token",
     .lists = "projects"},
    {.path = "/1.0/certificates/{fingerprint}",
     .texts = "certificate description name type",
     .flags = "restricted",
     .lists = "projects"},
    {.path = "/1.0/cluster",
     .texts = "cluster_address cluster_certificate cluster_token server_address server_name",
     .flags = "enabled",
     .rows = "member_config"},
    {.path = "/1.0/cluster/certificate", .texts = "cluster_certificate cluster_certificate_key"},
    {.path = "/1.0/cluster/groups", .texts = "description name", .lists = "members"},
    {.path = "/1.0/cluster/groups/{name}", .texts = "description name", .lists = "members"},
    {.path = "/1.0/cluster/members", .texts = "server_name"},
    {.path = "/1.0/cluster/members/{name}",
     .texts = "description failure_domain server_name",
     .lists = "groups roles",
     .objects = "config"},
    {.path = "/1.0/cluster/members/{name}/state", .texts = "action mode"},
    {.path = "/1.0/images",
     .texts = "compression_algorithm expires_at filename format",
     .flags = "auto_update public",
     .lists = "profiles",
     .objects = "properties source",
     .rows = "aliases"},
    {.path = "/1.0/images/{fingerprint}",
     .texts = "expires_at",
     .flags = "auto_update public",
     .lists = "profiles",
     .objects = "properties"},
    {.path = "/1.0/images/aliases", .texts = "description name target type"},
    {.path = "/1.0/images/aliases/{name...}", .texts = "description name target"},
    {.path = "/1.0/instances",
     .texts = "architecture description instance_type name restore type",
     .flags = "disk_only ephemeral start stateful",
     .lists = "profiles",
     .objects = "config devices source state"},
    {.path = "/1.0/instances/{name}",
     .texts = "architecture description name pool project restore",
     .flags = "allow_inconsistent disk_only ephemeral instance_only live migration stateful",
     .lists = "profiles",
     .objects = "config devices target"},
    {.path = "/1.0/instances/{name}/backups",
     .texts = "compression_algorithm expires_at name",
     .flags = "container_only instance_only optimized_storage root_only",
     .objects = "target"},
    {.path = "/1.0/instances/{name}/backups/{backup}", .texts = "name"},
    {.path = "/1.0/instances/{name}/console",
     .texts = "type",
     .flags = "force",
     .numbers = "height width"},
    {.path = "/1.0/instances/{name}/exec",
     .texts = "cwd",
     .flags = "interactive record-output wait-for-websocket",
     .numbers = "group height user width",
     .lists = "command",
     .objects = "environment"},
    {.path = "/1.0/instances/{name}/metadata",
     .texts = "architecture",
     .numbers = "creation_date expiry_date",
     .objects = "properties templates"},
    {.path = "/1.0/instances/{name}/port-forward", .texts = "address", .numbers = "port"},
    {.path = "/1.0/instances/{name}/debug/repair", .texts = "action"},
    {.path = "/1.0/instances/{name}/bitmaps",
     .texts = "name",
     .flags = "disabled persistent",
     .numbers = "granularity"},
    {.path = "/1.0/storage-pools/{pool}/volumes/{type}/{name}/bitmaps",
     .texts = "name",
     .flags = "disabled persistent",
     .numbers = "granularity"},
    {.path = "/1.0/instances/{name}/rebuild", .texts = "", .objects = "source"},
    {.path = "/1.0/instances/{name}/snapshots", .texts = "expires_at name", .flags = "stateful"},
    {.path = "/1.0/instances/{name}/snapshots/{snapshot}",
     .texts = "expires_at name",
     .flags = "live migration",
     .objects = "target"},
    {.path = "/1.0/instances/{name}/state",
     .texts = "action",
     .flags = "force stateful",
     .numbers = "timeout"},
    {.path = "/1.0/networks", .texts = "description name type", .objects = "config"},
    {.path = "/1.0/networks/{name}", .texts = "description name", .objects = "config"},
    {.path = "/1.0/profiles", .texts = "description name", .objects = "config devices"},
    {.path = "/1.0/profiles/{name}", .texts = "description name", .objects = "config devices"},
    {.path = "/1.0/projects", .texts = "description name", .objects = "config"},
    {.path = "/1.0/projects/{name}", .texts = "description name", .objects = "config"},
    {.path = "/1.0/storage-pools", .texts = "description driver name", .objects = "config"},
    {.path = "/1.0/storage-pools/{name}", .texts = "description", .objects = "config"},
    {.path = "/1.0/storage-pools/{pool}/volumes",
     .texts = "content_type description name restore type",
     .objects = "config source"},
    {.path = "/1.0/storage-pools/{pool}/volumes/{type}",
     .texts = "content_type description name restore type",
     .objects = "config source"},
    {.path = "/1.0/storage-pools/{pool}/volumes/{type}/{name}",
     .texts = "description name pool project restore",
     .flags = "migration volume_only",
     .objects = "config source target"},
    {.path = "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups",
     .texts = "compression_algorithm expires_at name",
     .flags = "optimized_storage volume_only",
     .objects = "target"},
    {.path = "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups/{backup}", .texts = "name"},
    {.path = "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots",
     .texts = "description expires_at name"},
    {.path = "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots/{snapshot}",
     .texts = "description expires_at name",
     .flags = "migration",
     .objects = "target"},
    {.path = "/1.0/warnings/{uuid}", .texts = "status"}};

const body_fields* fields_of(std::string_view path) {
  const auto* const at = std::find_if(std::begin(known_bodies), std::end(known_bodies),
                                      [&](const body_fields& one) { return one.path == path; });
  return at == std::end(known_bodies) ? nullptr : at;
}

template <class Read>
void each_name(std::string_view names, const Read& read) {
  while (!names.empty()) {
    const auto end = std::min(names.find(' '), names.size());
    read(names.substr(0, end));
    names.remove_prefix(std::min(end + 1, names.size()));
  }
}

}  // namespace

status check_fields(const request& r) {
  const auto* const all = r.way ? fields_of(r.way->row->path) : nullptr;
  if (!all || r.body.empty()) return ok();
  const auto body = json_object::parse(r.body);
  if (!body) return ok();  // the route's handler reports malformed JSON
  each_name(all->texts, [&](auto name) { (void)body->maybe_text(name); });
  each_name(all->flags, [&](auto name) { (void)body->flag(name); });
  each_name(all->numbers, [&](auto name) { (void)body->number(name); });
  each_name(all->lists, [&](auto name) { (void)body->list(name); });
  each_name(all->objects, [&](auto name) { (void)body->object(name); });
  each_name(all->rows, [&](auto name) { (void)body->objects(name); });
  return body->good();
}

}  // namespace muster::http
