#include "actors/membership/membership.hpp"
#include "actors/node/node.hpp"

namespace muster::membership {

status record_address(node::node& server, member_id who, const std::string& address,
                      const requestor& by) {
  if (!node::is_dialable(address))
    return fail(errc::bad_request, "the address is not one that other members can connect to");
  auto done = server.write(relocate_member{who, address}, by, "address",
                           rpc::clock::now() + limits::write_deadline);
  return done ? ok() : status(done.error());
}

bool has_unannounced_address(node::node& server) {
  const auto own = server.local_view()->row<member>({}, {server.self().value});
  const auto address = server.address();
  return own && !address.empty() && own->address != address && server.is_clustered() &&
         !server.identity().is_excluded();
}

status announce_address(node::node& server, const std::stop_token& stop) {
  MUSTER_TRY(server.identity().check_recorded_address(*server.local_view()));
  if (server.leader())
    return record_address(server, server.self(), server.address(),
                          {server.name(), "cluster", server.address()});
  status told = fail(errc::unavailable, "no cluster member could be reached");
  for (const auto& m : server.local_view()->all<member>()) {
    if (stop.stop_requested() || m.id() == server.self()) continue;
    told = server.identity().announce_address_to(m);
    if (told || told.error().code == errc::conflict) break;
  }
  return told;
}

}  // namespace muster::membership
