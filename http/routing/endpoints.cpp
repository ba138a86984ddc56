#include "http/routing/endpoints.hpp"

#include <array>
#include <vector>

namespace muster::http {

namespace {

/// Of the server and the cluster.
constexpr std::array of_server{
    endpoint{"GET", "/", open_to::anybody},
    endpoint{"GET", "/ui", open_to::anybody},
    endpoint{"GET", "/ui/{file...}", open_to::anybody},
    endpoint{"GET", "/healthz", open_to::health},
    endpoint{"GET", "/readyz", open_to::health},
    endpoint{"GET", "/1.0", open_to::anybody},
    endpoint{"PUT", "/1.0", open_to::whole},
    endpoint{"PATCH", "/1.0", open_to::whole},
    endpoint{"GET", "/1.0/events", open_to::bounded},
    endpoint{"GET", "/1.0/certificates", open_to::whole},
    endpoint{"POST", "/1.0/certificates", open_to::token},
    endpoint{"GET", "/1.0/certificates/{fingerprint}", open_to::itself},
    endpoint{"PUT", "/1.0/certificates/{fingerprint}", open_to::itself},
    endpoint{"PATCH", "/1.0/certificates/{fingerprint}", open_to::itself},
    endpoint{"DELETE", "/1.0/certificates/{fingerprint}", open_to::whole},
    endpoint{"GET", "/1.0/cluster", open_to::bounded},
    endpoint{"PUT", "/1.0/cluster", open_to::whole},
    endpoint{"PUT", "/1.0/cluster/certificate", open_to::whole},
    endpoint{"GET", "/1.0/cluster/groups", open_to::bounded},
    endpoint{"POST", "/1.0/cluster/groups", open_to::whole},
    endpoint{"GET", "/1.0/cluster/groups/{name}", open_to::bounded},
    endpoint{"PUT", "/1.0/cluster/groups/{name}", open_to::whole},
    endpoint{"PATCH", "/1.0/cluster/groups/{name}", open_to::whole},
    endpoint{"POST", "/1.0/cluster/groups/{name}", open_to::whole},
    endpoint{"DELETE", "/1.0/cluster/groups/{name}", open_to::whole},
    endpoint{"GET", "/1.0/cluster/overview", open_to::whole},
    endpoint{"GET", "/1.0/cluster/members", open_to::bounded},
    endpoint{"POST", "/1.0/cluster/members", open_to::whole},
    endpoint{"GET", "/1.0/cluster/members/{name}", open_to::bounded},
    endpoint{"PUT", "/1.0/cluster/members/{name}", open_to::whole},
    endpoint{"PATCH", "/1.0/cluster/members/{name}", open_to::whole},
    endpoint{"POST", "/1.0/cluster/members/{name}", open_to::whole},
    endpoint{"DELETE", "/1.0/cluster/members/{name}", open_to::whole},
    endpoint{"GET", "/1.0/cluster/members/{name}/state", open_to::bounded},
    endpoint{"POST", "/1.0/cluster/members/{name}/state", open_to::whole},
    endpoint{"GET", "/1.0/metadata/configuration", open_to::bounded},
    endpoint{"GET", "/1.0/metrics", open_to::metrics},
    endpoint{"GET", "/1.0/networks", open_to::listed},
    endpoint{"POST", "/1.0/networks", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/networks/{name}", open_to::project},
    endpoint{"PUT", "/1.0/networks/{name}", open_to::owned, "networks"},
    endpoint{"PATCH", "/1.0/networks/{name}", open_to::owned, "networks"},
    endpoint{"POST", "/1.0/networks/{name}", open_to::whole},
    endpoint{"DELETE", "/1.0/networks/{name}", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/networks/{name}/leases", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/networks/{name}/peers", open_to::project},
    endpoint{"POST", "/1.0/networks/{name}/peers", open_to::whole},
    endpoint{"GET", "/1.0/networks/{name}/state", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/operations", open_to::bounded},
    endpoint{"GET", "/1.0/operations/{id}", open_to::bounded},
    endpoint{"DELETE", "/1.0/operations/{id}", open_to::bounded},
    endpoint{"GET", "/1.0/operations/{id}/wait", open_to::bounded},
    endpoint{"GET", "/1.0/operations/{id}/websocket", open_to::token},
    endpoint{"GET", "/1.0/projects", open_to::bounded},
    endpoint{"POST", "/1.0/projects", open_to::whole},
    endpoint{"GET", "/1.0/projects/{name}", open_to::named},
    endpoint{"PUT", "/1.0/projects/{name}", open_to::whole},
    endpoint{"PATCH", "/1.0/projects/{name}", open_to::whole},
    endpoint{"POST", "/1.0/projects/{name}", open_to::whole},
    endpoint{"DELETE", "/1.0/projects/{name}", open_to::whole},
    endpoint{"GET", "/1.0/projects/{name}/access", open_to::whole},
    endpoint{"GET", "/1.0/projects/{name}/state", open_to::named},
    endpoint{"GET", "/1.0/resources", open_to::whole},
    endpoint{"GET", "/1.0/storage-pools", open_to::bounded},
    endpoint{"POST", "/1.0/storage-pools", open_to::whole},
    endpoint{"GET", "/1.0/storage-pools/{name}", open_to::bounded},
    endpoint{"PUT", "/1.0/storage-pools/{name}", open_to::whole},
    endpoint{"PATCH", "/1.0/storage-pools/{name}", open_to::whole},
    endpoint{"POST", "/1.0/storage-pools/{name}", open_to::whole},
    endpoint{"DELETE", "/1.0/storage-pools/{name}", open_to::whole},
    endpoint{"GET", "/1.0/storage-pools/{name}/resources", open_to::bounded},
    endpoint{"GET", "/1.0/vaults", open_to::whole},
    endpoint{"POST", "/1.0/vaults", open_to::whole},
    endpoint{"GET", "/1.0/vaults/{name}", open_to::whole},
    endpoint{"PATCH", "/1.0/vaults/{name}", open_to::whole},
    endpoint{"DELETE", "/1.0/vaults/{name}", open_to::whole},
    endpoint{"GET", "/1.0/vaults/{name}/backups", open_to::whole},
    endpoint{"POST", "/1.0/vaults/{name}/run", open_to::whole},
    endpoint{"POST", "/1.0/vaults/{name}/check", open_to::whole},
    endpoint{"POST", "/1.0/vaults/{name}/restore", open_to::whole},
    endpoint{"POST", "/1.0/vaults/{name}/everything", open_to::whole},
    endpoint{"GET", "/1.0/warnings", open_to::listed},
    endpoint{"GET", "/1.0/warnings/{uuid}", open_to::bounded},
    endpoint{"PUT", "/1.0/warnings/{uuid}", open_to::whole},
    endpoint{"PATCH", "/1.0/warnings/{uuid}", open_to::whole},
    endpoint{"DELETE", "/1.0/warnings/{uuid}", open_to::whole}};

/// What lies in projects.
constexpr std::array of_projects{
    endpoint{"GET", "/1.0/images", open_to::published},
    endpoint{"POST", "/1.0/images", open_to::project, "images"},
    endpoint{"GET", "/1.0/images/aliases", open_to::published},
    endpoint{"POST", "/1.0/images/aliases", open_to::project, "images"},
    endpoint{"GET", "/1.0/images/aliases/{name...}", open_to::published},
    endpoint{"PUT", "/1.0/images/aliases/{name...}", open_to::project, "images"},
    endpoint{"PATCH", "/1.0/images/aliases/{name...}", open_to::project, "images"},
    endpoint{"POST", "/1.0/images/aliases/{name...}", open_to::project, "images"},
    endpoint{"DELETE", "/1.0/images/aliases/{name...}", open_to::project, "images"},
    endpoint{"GET", "/1.0/images/{fingerprint}", open_to::published},
    endpoint{"PUT", "/1.0/images/{fingerprint}", open_to::project, "images"},
    endpoint{"PATCH", "/1.0/images/{fingerprint}", open_to::project, "images"},
    endpoint{"DELETE", "/1.0/images/{fingerprint}", open_to::project, "images"},
    endpoint{"GET", "/1.0/images/{fingerprint}/export", open_to::published},
    endpoint{"POST", "/1.0/images/{fingerprint}/refresh", open_to::project, "images"},
    endpoint{"POST", "/1.0/images/{fingerprint}/export", open_to::project, "images"},
    endpoint{"POST", "/1.0/images/{fingerprint}/secret", open_to::project, "images"},
    endpoint{"GET", "/1.0/instances", open_to::listed},
    endpoint{"POST", "/1.0/instances", open_to::project},
    endpoint{"PUT", "/1.0/instances", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}", open_to::project},
    endpoint{"PUT", "/1.0/instances/{name}", open_to::project},
    endpoint{"PATCH", "/1.0/instances/{name}", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/access", open_to::whole},
    endpoint{"GET", "/1.0/instances/{name}/backups", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/backups", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/backups/{backup}", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/backups/{backup}", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}/backups/{backup}", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/backups/{backup}/export", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/console", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/console", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}/console", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/exec", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/files", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/files", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}/files", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/logs", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/logs/{file}", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}/logs/{file}", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/logs/exec-output", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/logs/exec-output/{file}", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}/logs/exec-output/{file}", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/metadata", open_to::project},
    endpoint{"PUT", "/1.0/instances/{name}/metadata", open_to::project},
    endpoint{"PATCH", "/1.0/instances/{name}/metadata", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/metadata/templates", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/metadata/templates", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}/metadata/templates", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/rebuild", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/sftp", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/snapshots", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/snapshots", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/snapshots/{snapshot}", open_to::project},
    endpoint{"PUT", "/1.0/instances/{name}/snapshots/{snapshot}", open_to::project},
    endpoint{"PATCH", "/1.0/instances/{name}/snapshots/{snapshot}", open_to::project},
    endpoint{"POST", "/1.0/instances/{name}/snapshots/{snapshot}", open_to::project},
    endpoint{"DELETE", "/1.0/instances/{name}/snapshots/{snapshot}", open_to::project},
    endpoint{"GET", "/1.0/instances/{name}/state", open_to::project},
    endpoint{"PUT", "/1.0/instances/{name}/state", open_to::project},
    endpoint{"GET", "/1.0/network-acls", open_to::listed},
    endpoint{"POST", "/1.0/network-acls", open_to::project, "networks"},
    endpoint{"GET", "/1.0/network-acls/{name}", open_to::project},
    endpoint{"PUT", "/1.0/network-acls/{name}", open_to::project, "networks"},
    endpoint{"PATCH", "/1.0/network-acls/{name}", open_to::project, "networks"},
    endpoint{"POST", "/1.0/network-acls/{name}", open_to::project, "networks"},
    endpoint{"DELETE", "/1.0/network-acls/{name}", open_to::project, "networks"},
    endpoint{"GET", "/1.0/network-acls/{name}/log", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/network-address-sets", open_to::listed},
    endpoint{"POST", "/1.0/network-address-sets", open_to::project, "networks"},
    endpoint{"GET", "/1.0/network-address-sets/{name}", open_to::project},
    endpoint{"PUT", "/1.0/network-address-sets/{name}", open_to::project, "networks"},
    endpoint{"PATCH", "/1.0/network-address-sets/{name}", open_to::project, "networks"},
    endpoint{"POST", "/1.0/network-address-sets/{name}", open_to::project, "networks"},
    endpoint{"DELETE", "/1.0/network-address-sets/{name}", open_to::project, "networks"},
    endpoint{"GET", "/1.0/network-allocations", open_to::listed},
    endpoint{"GET", "/1.0/network-zones", open_to::listed},
    endpoint{"POST", "/1.0/network-zones", open_to::project, "networks.zones"},
    endpoint{"GET", "/1.0/network-zones/{name}", open_to::project},
    endpoint{"PUT", "/1.0/network-zones/{name}", open_to::project, "networks.zones"},
    endpoint{"PATCH", "/1.0/network-zones/{name}", open_to::project, "networks.zones"},
    endpoint{"DELETE", "/1.0/network-zones/{name}", open_to::project, "networks.zones"},
    endpoint{"GET", "/1.0/network-zones/{zone}/records", open_to::listed},
    endpoint{"POST", "/1.0/network-zones/{zone}/records", open_to::project, "networks.zones"},
    endpoint{"GET", "/1.0/network-zones/{zone}/records/{record}", open_to::project},
    endpoint{"PUT", "/1.0/network-zones/{zone}/records/{record}", open_to::project,
             "networks.zones"},
    endpoint{"PATCH", "/1.0/network-zones/{zone}/records/{record}", open_to::project,
             "networks.zones"},
    endpoint{"DELETE", "/1.0/network-zones/{zone}/records/{record}", open_to::project,
             "networks.zones"},
    endpoint{"GET", "/1.0/networks/{name}/forwards", open_to::owned, "networks"},
    endpoint{"POST", "/1.0/networks/{name}/forwards", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/networks/{name}/forwards/{address}", open_to::owned, "networks"},
    endpoint{"PUT", "/1.0/networks/{name}/forwards/{address}", open_to::owned, "networks"},
    endpoint{"PATCH", "/1.0/networks/{name}/forwards/{address}", open_to::owned, "networks"},
    endpoint{"DELETE", "/1.0/networks/{name}/forwards/{address}", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/networks/{name}/load-balancers", open_to::owned, "networks"},
    endpoint{"POST", "/1.0/networks/{name}/load-balancers", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/networks/{name}/load-balancers/{address}", open_to::owned, "networks"},
    endpoint{"PUT", "/1.0/networks/{name}/load-balancers/{address}", open_to::owned, "networks"},
    endpoint{"PATCH", "/1.0/networks/{name}/load-balancers/{address}", open_to::owned, "networks"},
    endpoint{"DELETE", "/1.0/networks/{name}/load-balancers/{address}", open_to::owned, "networks"},
    endpoint{"GET", "/1.0/networks/{name}/load-balancers/{address}/state", open_to::owned,
             "networks"},
    endpoint{"GET", "/1.0/profiles", open_to::listed},
    endpoint{"POST", "/1.0/profiles", open_to::project, "profiles"},
    endpoint{"GET", "/1.0/profiles/{name}", open_to::project},
    endpoint{"PUT", "/1.0/profiles/{name}", open_to::project, "profiles"},
    endpoint{"PATCH", "/1.0/profiles/{name}", open_to::project, "profiles"},
    endpoint{"POST", "/1.0/profiles/{name}", open_to::project, "profiles"},
    endpoint{"DELETE", "/1.0/profiles/{name}", open_to::project, "profiles"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/buckets", open_to::listed},
    endpoint{"POST", "/1.0/storage-pools/{pool}/buckets", open_to::project},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes", open_to::listed},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes", open_to::project, "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}", open_to::listed},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes/{type}", open_to::project,
             "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}", open_to::project},
    endpoint{"PUT", "/1.0/storage-pools/{pool}/volumes/{type}/{name}", open_to::project,
             "storage.volumes"},
    endpoint{"PATCH", "/1.0/storage-pools/{pool}/volumes/{type}/{name}", open_to::project,
             "storage.volumes"},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}", open_to::project,
             "storage.volumes"},
    endpoint{"DELETE", "/1.0/storage-pools/{pool}/volumes/{type}/{name}", open_to::project,
             "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/state", open_to::project},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/files", open_to::project,
             "storage.volumes"},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/files", open_to::project,
             "storage.volumes"},
    endpoint{"DELETE", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/files", open_to::project,
             "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/sftp", open_to::project,
             "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots", open_to::project},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots", open_to::project,
             "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots/{snapshot}",
             open_to::project},
    endpoint{"PUT", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots/{snapshot}",
             open_to::project, "storage.volumes"},
    endpoint{"PATCH", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots/{snapshot}",
             open_to::project, "storage.volumes"},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots/{snapshot}",
             open_to::project, "storage.volumes"},
    endpoint{"DELETE", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/snapshots/{snapshot}",
             open_to::project, "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups", open_to::project},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups", open_to::project,
             "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups/{backup}",
             open_to::project},
    endpoint{"POST", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups/{backup}",
             open_to::project, "storage.volumes"},
    endpoint{"DELETE", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups/{backup}",
             open_to::project, "storage.volumes"},
    endpoint{"GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups/{backup}/export",
             open_to::project}};

/// Between members, and for tools on this server.
constexpr std::array of_members{
    endpoint{"POST", "/internal/cluster/address", open_to::members},
    endpoint{"GET", "/internal/cluster/certificate", open_to::members},
    endpoint{"PUT", "/internal/cluster/certificate", open_to::members},
    endpoint{"DELETE", "/internal/cluster/certificate", open_to::members},
    endpoint{"POST", "/internal/cluster/join", open_to::token},
    endpoint{"DELETE", "/internal/cluster/raft-node/{address}", open_to::members},
    endpoint{"POST", "/internal/cluster/removed", open_to::members},
    endpoint{"GET", "/internal/balance", open_to::members},
    endpoint{"POST", "/internal/balance", open_to::members},
    endpoint{"GET", "/internal/current", open_to::members},
    endpoint{"GET", "/internal/debug/gc", open_to::members},
    endpoint{"GET", "/internal/debug/bgp", open_to::members},
    endpoint{"GET", "/internal/debug/image-refresh", open_to::members},
    endpoint{"POST", "/internal/debug/warnings", open_to::members},
    endpoint{"GET", "/internal/images/coming", open_to::members},
    endpoint{"GET", "/internal/images/dropped", open_to::members},
    endpoint{"GET", "/internal/images/status", open_to::members},
    endpoint{"GET", "/internal/images/{fingerprint}", open_to::members},
    endpoint{"POST", "/internal/images/{fingerprint}/check", open_to::members},
    endpoint{"GET", "/internal/images/{fingerprint}/chunks", open_to::members},
    endpoint{"POST", "/internal/images/{fingerprint}/fetch", open_to::members},
    endpoint{"GET", "/internal/instances/state", open_to::members},
    endpoint{"POST", "/internal/instances/{name}/owner", open_to::members},
    endpoint{"POST", "/internal/knock", open_to::members},
    endpoint{"GET", "/internal/load", open_to::members},
    endpoint{"GET", "/internal/log", open_to::members},
    endpoint{"GET", "/internal/log-levels", open_to::members},
    endpoint{"PUT", "/internal/log-levels", open_to::members},
    endpoint{"GET", "/internal/network-acls/{name}/log", open_to::members},
    endpoint{"GET", "/internal/networks/current", open_to::members},
    endpoint{"GET", "/internal/networks/{name}/leases", open_to::members},
    endpoint{"GET", "/internal/operations", open_to::members},
    endpoint{"GET", "/internal/overview", open_to::members},
    endpoint{"GET", "/internal/overview/own", open_to::members},
    endpoint{"POST", "/internal/recover/validate", open_to::members},
    endpoint{"POST", "/internal/recover/import", open_to::members},
    endpoint{"GET", "/internal/deleted", open_to::members},
    endpoint{"POST", "/internal/deleted", open_to::members},
    endpoint{"POST", "/internal/departures/{id}", open_to::members},
    endpoint{"GET", "/internal/arrivals/{id}", open_to::members},
    endpoint{"POST", "/internal/arrivals/{id}", open_to::members},
    endpoint{"PUT", "/internal/arrivals/{id}", open_to::members},
    endpoint{"GET", "/internal/arrivals/refreshes/{id}", open_to::members},
    endpoint{"PUT", "/internal/arrivals/refreshes/{id}", open_to::members},
    endpoint{"POST", "/internal/arrivals/refreshes/{id}", open_to::members},
    endpoint{"PUT", "/internal/arrivals/volumes/{pool}", open_to::members},
    endpoint{"GET", "/internal/arrivals/volumes/{pool}", open_to::members},
    endpoint{"POST", "/internal/arrivals/volumes/{pool}", open_to::members},
    endpoint{"GET", "/internal/machines", open_to::members},
    endpoint{"POST", "/internal/machines/{id}", open_to::members},
    endpoint{"GET", "/internal/parcels/{id}", open_to::members},
    endpoint{"DELETE", "/internal/arrivals/volumes/{pool}", open_to::members},
    endpoint{"POST", "/internal/placement", open_to::members},
    endpoint{"DELETE", "/internal/instances/{id}", open_to::members},
    endpoint{"DELETE", "/internal/volumes/{id}", open_to::members},
    endpoint{"GET", "/internal/ready", open_to::members},
    endpoint{"GET", "/internal/replicas/{id}", open_to::members},
    endpoint{"PUT", "/internal/replicas/{id}", open_to::members},
    endpoint{"POST", "/internal/replicas/{id}", open_to::members},
    endpoint{"GET", "/internal/roles-rest", open_to::members},
    endpoint{"PUT", "/internal/shutdown", open_to::members},
    endpoint{"POST", "/internal/scriptlet", open_to::members},
    endpoint{"GET", "/internal/snapshot", open_to::members},
    endpoint{"GET", "/internal/snapshot/{id}/{chunk}", open_to::members},
    endpoint{"GET", "/internal/sql", open_to::members},
    endpoint{"POST", "/internal/sql", open_to::members},
    endpoint{"GET", "/internal/status", open_to::members},
    endpoint{"POST", "/internal/applications/{id}", open_to::members},
    endpoint{"POST", "/internal/vaults/{id}", open_to::members},
    endpoint{"GET", "/internal/what-if", open_to::members}};

std::string_view shown(open_to may) {
  switch (may) {
    case open_to::anybody:
      return "anybody";
    case open_to::health:
      return "anybody, also at core.metrics_address";
    case open_to::token:
      return "whoever has a token";
    case open_to::metrics:
      return "every client, for what it sees, and certificates for metrics";
    case open_to::bounded:
      return "every client, for what it sees";
    case open_to::published:
      return "clients that see the project, and who shows no certificate for what is public";
    case open_to::project:
      return "clients that see the project";
    case open_to::listed:
      return "clients that see the project, or all projects for what they see";
    case open_to::named:
      return "clients that see the project it names";
    case open_to::owned:
      return "clients that see the project, if it has its own; else those without bounds";
    case open_to::itself:
      return "the client it names";
    case open_to::whole:
      return "clients without bounds";
    case open_to::members:
      return "members, and the unix socket";
  }
  return {};
}

}  // namespace

std::span<const endpoint> endpoints() {
  static const auto all = [] {
    std::vector<endpoint> rows(of_server.begin(), of_server.end());
    rows.insert(rows.end(), of_projects.begin(), of_projects.end());
    rows.insert(rows.end(), of_members.begin(), of_members.end());
    return rows;
  }();
  return all;
}

std::string endpoints_as_text() {
  std::string text = "| | path | who may ask |\n|---|---|---|\n";
  for (const auto& row : endpoints()) {
    text += "| " + std::string(row.method) + " | `" + std::string(row.path) + "` | ";
    text += shown(row.may);
    if (!row.feature.empty())
      text += " (that it lies in, by `features." + std::string(row.feature) + "`)";
    text += " |\n";
  }
  return text;
}

}  // namespace muster::http
