#include "actors/networks/uplinks/edge.hpp"

#include "actors/host/net/links.hpp"
#include "actors/host/net/programs.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"

namespace muster::networks {

host_net::netns edge_of(const std::string& data_dir, object_id uplink) {
  return host_net::netns(data_dir + paths::uplink_edges + "/" + std::to_string(uplink.value));
}

std::map<object_id, host_net::netns> existing_edges(const std::string& data_dir) {
  std::map<object_id, host_net::netns> all;
  for (const auto& name : host::names_in(data_dir + paths::uplink_edges))
    if (const object_id id{units::number(name).value_or(0)}; edge_of(data_dir, id).exists())
      all[id] = edge_of(data_dir, id);
  return all;
}

status delete_port(const host_net::netns& edge) {
  const auto port = host_net::link_named(edge, "port");
  MUSTER_TRY(port);
  auto deleted = *port ? host_net::delete_link(edge, "port") : ok();
  if (deleted) return deleted;
  // The gateway's lease and the removal of the edge can delete the port at the same time.
  const auto remaining = host_net::link_named(edge, "port");
  return remaining && !*remaining ? ok() : deleted;
}

storage::resource_lock lock_edges(const std::string& data_dir) {
  return {storage::lock_kind::uplink_edges, data_dir, storage::program_lock_timeout};
}

}  // namespace muster::networks
