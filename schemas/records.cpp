#include "schemas/records.hpp"

namespace muster {

namespace {

template <class T>
std::string_view name_in(const T& row) {
  if constexpr (std::is_same_v<T, certificate> || std::is_same_v<T, image> ||
                std::is_same_v<T, removed_member>)
    return row.fingerprint;
  else if constexpr (std::is_same_v<T, token> || std::is_same_v<T, warning>)
    return row.uuid;
  else if constexpr (requires { row.name; } && !std::is_same_v<T, event>)
    return row.name;
  else
    return {};
}

}  // namespace

std::string_view name_of(const object& row) {
  return std::visit([](const auto& r) { return name_in(r); }, row);
}

record_head& head_of(object& row) {
  return std::visit([](auto& r) -> record_head& { return r.head; }, row);
}

const record_head& head_of(const object& row) {
  return std::visit([](const auto& r) -> const record_head& { return r.head; }, row);
}

table table_of(const object& row) {
  return std::visit([](const auto& r) { return r.where; }, row);
}

row_key key_of(const object& row) {
  const auto& head = head_of(row);
  return {table_of(row), head.project, head.id};
}

row_key parent_of(const object& row) {
  const auto in = [](table where, const auto& child) {
    return row_key{where, child.home, {child.head.project.value}};
  };
  if (const auto* s = std::get_if<instance_snapshot>(&row)) return in(table::instance, *s);
  if (const auto* b = std::get_if<backup>(&row)) return in(table::instance, *b);
  if (const auto* s = std::get_if<volume_snapshot>(&row)) return in(table::volume, *s);
  if (const auto* f = std::get_if<network_forward>(&row)) return in(table::network, *f);
  if (const auto* b = std::get_if<load_balancer>(&row)) return in(table::network, *b);
  if (const auto* p = std::get_if<network_peer>(&row)) return in(table::network, *p);
  if (const auto* r = std::get_if<zone_record>(&row)) return in(table::network_zone, *r);
  if (const auto* n = std::get_if<vault_note>(&row)) return in(table::vault, *n);
  if (const auto* r = std::get_if<application_revision>(&row)) return in(table::profile, *r);
  return {};
}

bool is_named(table t) {
  switch (t) {
    case table::member:
    case table::certificate:
    case table::token:
    case table::project:
    case table::profile:
    case table::storage_pool:
    case table::network:
    case table::image:
    case table::image_alias:
    case table::instance:
    case table::cluster_group:
    case table::removed_member:
    case table::warning:
    case table::instance_snapshot:
    case table::backup:
    case table::volume_snapshot:
    case table::network_acl:
    case table::address_set:
    case table::network_lease:
    case table::network_forward:
    case table::load_balancer:
    case table::network_peer:
    case table::network_zone:
    case table::zone_record:
    case table::vault:
    case table::vault_note:
    case table::access_grant:
    case table::open_problem:
    case table::delivery_cursor:
      return true;
    case table::counters:
    case table::cluster:
    case table::server_config:
    case table::proposer:
    case table::seen_request:
    case table::event:
    case table::event_share:
    case table::member_standing:
    case table::leftover:
    case table::host_report:
    case table::device_report:
    case table::oidc_provider:
    case table::acme_state:
    case table::drill_result:
    case table::maintenance_plan:
    case table::volume_replica:
    case table::file_position:
    case table::pending_failover:
    case table::evacuation_plan:
    case table::application_revision:
    case table::volume:  // another member may have one of that name
      return false;
  }
  return false;
}

}  // namespace muster
