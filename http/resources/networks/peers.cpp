#include "actors/state/networks/peers.hpp"

#include "actors/node/node.hpp"
#include "http/resources/networks/named_objects.hpp"
#include "schemas/config_key.hpp"
#include "schemas/features.hpp"

/// The routes for the peers of overlay networks.
namespace muster::http {

namespace {

/// A client that may not see the peers of a network gets an empty list of them.
result<object_scope> scope_of_peers(const state_view& s, const request& r) {
  auto scope = scope_of_network(s, r);
  return scope || r.method != "GET" ? scope : object_scope{};
}

/// Reads the target of a new peer. The state machine keeps the target of an existing peer.
void read_peer_target(const json_object& body, network_peer& peer, bool) {
  peer.target_project = body.text("target_project");
  peer.target_network = body.text("target_network");
}

status apply_peer_defaults(api&, const request& r, const state_view& s, network_peer& peer) {
  if (!supports(s, feature::network_peers))
    return fail(errc::unavailable,
                "Members of an earlier version do not support peering: upgrade them first");
  if (const auto body = json_object::parse(r.body);
      body && (!values::is_one_of(body->text("type"), {"", "local"}) ||
               !body->text("target_integration").empty()))
    return fail(errc::bad_request,
                "Only peers of type local are supported: name a target_network of this cluster");
  if (peer.target_project.empty())
    peer.target_project = peer.home ? project_name(s, peer.home) : std::string(default_project);
  return ok();
}

void write_peer_status(json_writer& w, const state_view& s, const network_peer& peer,
                       const caller& who) {
  const bool has_lost_target = peer.target.id && !s.get(peer.target);
  w.field("target_project", peer.target_project)
      .field("target_network", peer.target_network)
      .field("type", "local");
  w.field("status", state::peered_network(s, peer) ? "Created"
                    : has_lost_target              ? "Errored"
                                                   : "Pending");
  std::vector<std::string> users;
  for (const auto& acl : state::users_of_peer(s, peer)) users.push_back(state::path_of(s, acl));
  w.field("used_by", who.seen_of(std::move(users)));
}

const object_kind<network_peer> peer_kind{.title = "Network peer",
                                          .path_parameter = "peer",
                                          .scope = scope_of_peers,
                                          .read = read_peer_target,
                                          .write_more = write_peer_status,
                                          .apply_defaults = apply_peer_defaults};

}  // namespace

void add_peer_routes(router& routes, api& a) {
  add_named_objects(routes, a, peer_kind, "/1.0/networks/{name}/peers", false);
}

}  // namespace muster::http
