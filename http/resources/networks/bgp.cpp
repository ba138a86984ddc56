#include "actors/networks/bgp/announcements.hpp"
#include "actors/networks/bgp/bird_process.hpp"
#include "actors/node/node.hpp"
#include "http/resources/resources.hpp"

/// The route that shows a member's BGP peers, and the prefixes that the member announces to them.
namespace muster::http {

namespace {

std::string bgp_document(const state_view& s, member_id self, const std::string& data_dir) {
  const auto speaker = networks::bgp_speaker_of(s, self);
  const networks::bird_process bird(data_dir);
  json_writer w;
  w.begin_object().key("server").begin_object().field("running", bird.is_running());
  w.field("asn", std::uint64_t{speaker.asn})
      .field("router_id", speaker.peers.empty() ? "" : speaker.router_id.text())
      .end_object();
  w.key("peers").begin_array();
  for (const auto& peer : speaker.peers) {
    w.begin_object().field("address", peer.endpoint()).field("asn", std::uint64_t{*peer.asn});
    w.field("holdtime", std::uint64_t{peer.hold_time_s}).end_object();
  }
  w.end_array().key("prefixes").begin_array();
  for (const auto& [prefix, route] : networks::announcements_of(s, self, data_dir)) {
    w.begin_object().field("prefix", prefix.text()).field("owner", route.owner);
    w.field("nexthop", route.next_hop.value_or(net::address{prefix.host.family}).text())
        .end_object();
  }
  return w.end_array().end_object().take();
}

}  // namespace

void add_bgp_routes(router& routes, api& a) {
  routes.add("GET", "/internal/debug/bgp",
             a.reading([&a](const request&, const captures&, const state_view& s) {
               return sync(bgp_document(s, a.server().self(), a.server().data_dir()));
             }));
}

}  // namespace muster::http
