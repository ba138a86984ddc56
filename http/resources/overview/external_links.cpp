#include "http/resources/overview/external_links.hpp"

#include "actors/networks/bgp/bird_process.hpp"
#include "actors/state/networks/uplinks.hpp"

namespace muster::http {

void write_own_sessions(json_writer& w, const state_view& s, member_id self,
                        const std::string& data_dir) {
  w.key("bgp").begin_array();
  for (const auto& [peer, state, reason] :
       networks::bird_process(data_dir).sessions(networks::bgp_speaker_of(s, self))) {
    w.begin_object()
        .field("peer", peer.name)
        .field("address", peer.endpoint())
        .field("asn", std::uint64_t{*peer.asn});
    w.field("state", state).field("reason", reason).end_object();
  }
  w.end_array();
}

void write_external_links(json_writer& w, const state_view& s,
                          const std::map<std::string, json_object>& parts) {
  w.key("uplinks").begin_array();
  for (const auto& row : s.all<network>(project_id{})) {
    const std::uint64_t users = state::overlays_on(s, row).size();
    if (users == 0) continue;
    w.begin_object().field("name", row.name).field("networks", users);
    w.field("gateway", s.row<member>({}, {row.gateway.value}).value_or(member{}).name).end_object();
  }
  w.end_array().key("bgp").begin_array();
  for (const auto& [name, part] : parts)
    for (const auto& session : part.objects("bgp").value_or(std::vector<json_object>{})) {
      w.begin_object().field("member", name).field("asn", session.number("asn"));
      for (const char* field : {"peer", "address", "state", "reason"})
        w.field(field, session.text(field));
      w.end_object();
    }
  w.end_array();
}

}  // namespace muster::http
