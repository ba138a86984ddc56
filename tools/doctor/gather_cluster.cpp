#include "actors/host/process/process.hpp"
#include "actors/link/tls/tls_stream.hpp"
#include "actors/networks/rules/dnsmasq_arguments.hpp"
#include "actors/node/join_token.hpp"
#include "actors/pools/pool_places.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/problems/warning_types.hpp"
#include "storage/data_layout.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/doctor/gather.hpp"
#include "tools/doctor/network_probes.hpp"
#include "tools/own_member.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::doctor {

namespace {

/// The names and addresses of the other members, and the fingerprint of the certificate that they
/// must present.
struct peer_list {
  std::vector<std::pair<std::string, std::string>> members;
  std::string fingerprint;
};

/// Returns the whole answer of the local musterd to a GET request.
result<json_object> query(const std::string& data_dir, const std::string& target) {
  using answer = result<std::string>;
  const auto text = with_deadline(
      tools::answer_within + std::chrono::seconds(1),
      [=] { return tools::ask_member_text(data_dir, "GET", target, ""); },
      answer(fail(errc::timed_out, "musterd does not accept connections")));
  return text ? json_object::parse(*text, limits::answer_bytes_max) : text.error();
}

/// Returns the objects of an API collection. On failure, adds a message to `to.failed_queries` and
/// returns nothing.
std::optional<std::vector<json_object>> query_list(const std::string& data_dir,
                                                   const std::string& target, cluster_facts& to) {
  const auto answer = query(data_dir, target);
  if (answer) return answer->objects("metadata").value_or(std::vector<json_object>{});
  to.failed_queries.push_back(
      "GET " + target +
      " failed, so the checks that need it are incomplete: " + answer.error().detail);
  return std::nullopt;
}

/// Determines the state of musterd after `GET /1.0` has failed with the error `why`.
daemon_state state_without_answer(const std::string& data_dir, const failure& why) {
  if (why.code != errc::unavailable) return daemon_state::silent;
  if (::access((data_dir + paths::unix_socket).c_str(), W_OK) != 0 && errno == EACCES)
    return daemon_state::inaccessible;
  return ::access((data_dir + paths::server_certificate).c_str(), F_OK) == 0 ? daemon_state::stopped
                                                                             : daemon_state::absent;
}

void gather_overlays(const std::string& data_dir, const std::string& own_name, cluster_facts& to) {
  const std::vector<json_object> none;
  const auto networks =
      query_list(data_dir, "/1.0/networks?recursion=1&all-projects=true", to).value_or(none);
  for (const auto& network : networks) {
    if (network.text("type") != "ovn") continue;
    const auto config = network.object("config");
    const auto mtu = units::number(config.text("bridge.mtu"), UINT16_MAX)
                         .value_or(networks::default_overlay_mtu);
    to.overlays.push_back({network.text("name"), network.text("project", "default"),
                           static_cast<unsigned>(mtu),
                           units::is_true(config.text("security.encryption"))});
  }
  const auto warnings = query_list(data_dir, "/1.0/warnings?recursion=1", to);
  if (!warnings) return;
  to.are_tunnels_probed = !to.overlays.empty() && host::has_program("ping");
  for (const auto& warning : *warnings) {
    const auto from = warning.text("location");
    const auto url = warning.text("entity_url");
    const auto other = url.substr(url.rfind('/') + 1);
    if (warning.text("type") == warning_type::member_networks_unreachable &&
        warning.text("status") != "resolved" && (from == own_name || other == own_name))
      to.tunnel_warnings.push_back("from " + from + " to " + other + ": " +
                                   warning.text("last_message"));
  }
}

/// Adds the facts that the running musterd reports to `to`, and returns the other members of its
/// cluster.
peer_list gather_member(const std::string& data_dir, const json_object& environment, facts& to) {
  const std::vector<json_object> none;
  const auto pools =
      query_list(data_dir, "/1.0/storage-pools?recursion=1", to.cluster).value_or(none);
  for (const auto& pool : pools)
    to.pools.push_back(inspect_pool(
        {pool.text("name"), pool.text("driver"), keeper::pool_place(data_dir, pool.text("name"))}));
  if (const auto machines = query(data_dir, "/internal/machines")) {
    to.kernel.kvm = {machines->flag("kvm") ? attempt::outcome::worked : attempt::outcome::failed,
                     machines->text("why")};
  } else {
    to.cluster.failed_queries.push_back("musterd did not report on KVM: " +
                                        machines.error().detail);
  }
  const auto own_name = environment.text("server_name");
  gather_overlays(data_dir, own_name, to.cluster);
  peer_list others{{}, environment.text("certificate_fingerprint")};
  to.cluster.is_clustered = environment.flag("server_clustered");
  if (!to.cluster.is_clustered) return others;
  if (const auto overview = query(data_dir, "/internal/overview"))
    to.cluster.has_quorum = overview->object("metadata").text("state") != "no quorum";
  else
    to.cluster.failed_queries.push_back("musterd did not report on its quorum: " +
                                        overview.error().detail);
  const auto members =
      query_list(data_dir, "/1.0/cluster/members?recursion=1", to.cluster).value_or(none);
  for (const auto& one : members)
    if (const auto url = one.text("url"); one.text("server_name") != own_name)
      others.members.emplace_back(one.text("server_name"), url.substr(url.rfind('/') + 1));
    else
      to.cluster.is_witness = one.flag("witness");
  for (const auto& one : members)
    if (one.flag("witness") && one.text("server_name") != own_name)
      to.cluster.other_witnesses.push_back(one.text("server_name"));
  if (to.cluster.is_witness) to.cluster.overlays.clear();
  return others;
}

result<peer_list> peers_of_token(const std::string& text, cluster_facts& to) {
  const auto token = node::decode_join_token(text);
  MUSTER_TRY(token);
  to.has_token = true;
  // Incus writes the year 1, which is read as 0, for a token that never expires.
  if (const auto end = node::ms_of_rfc3339(token->expires_at).value_or(0);
      end != 0 && end < wall_ms())
    to.expired_token_of = token->server_name;
  peer_list peers{{}, token->fingerprint};
  for (const auto& address : token->addresses) peers.members.emplace_back(address, address);
  return peers;
}

void probe_peers(const peer_list& peers, cluster_facts& to) {
  unsigned needed_mtu = usual_path_mtu;
  for (const auto& network : to.overlays)
    needed_mtu = std::max(needed_mtu, network.mtu + network.overhead());
  std::vector<storage::task<peer_facts>> probes;
  probes.reserve(peers.members.size());
  for (const auto& [name, address] : peers.members)
    probes.push_back(storage::start_task(
        "probe of " + name,
        std::bind_front(probe_peer, name, address, peers.fingerprint, needed_mtu)));
  for (auto& one : probes) to.peers.push_back(one.get());
}

}  // namespace

status gather_cluster(const std::string& data_dir, const std::string& address,
                      const std::string& token, facts& to) {
  const auto intended = tls::canonical_address(address);
  if (units::number(tls::split_address(intended).second, UINT16_MAX).value_or(0) == 0)
    return fail(errc::bad_request,
                "Invalid address \"" + address + "\": use HOST:PORT or INTERFACE:PORT");
  auto peers = token.empty() ? peer_list{} : peers_of_token(token, to.cluster);
  MUSTER_TRY(peers);
  const auto server = query(data_dir, "/1.0");
  to.cluster.daemon =
      server ? daemon_state::running : state_without_answer(data_dir, server.error());
  std::vector<std::string> served;
  std::string fingerprint;
  if (server) {
    const auto environment = server->object("metadata").object("environment");
    auto others = gather_member(data_dir, environment, to);
    fingerprint = others.fingerprint;
    served = environment.list("addresses").value_or(served);
    if (token.empty()) peers = std::move(others);
  }
  if (to.pools.empty()) to.pools.push_back(inspect_pool({{}, {}, data_dir}));
  const auto [host, port] = tls::split_address(intended);
  const auto own = std::ranges::find_if(
      served, [host = address_of_interface(host), port = port](const std::string& one) {
        return tls::split_address(one) == std::pair(host, port);
      });
  if (!served.empty() && (address.empty() || own != served.end()))
    to.cluster.port = probe_served_port(address.empty() ? served.front() : *own, fingerprint);
  else if (address.empty() && to.cluster.daemon == daemon_state::stopped)
    to.cluster.port = {"the member's address", port_facts::state::unknown,
                       "unknown while musterd is stopped; name it with --address"};
  else
    to.cluster.port = probe_free_port(intended, address.empty());
  probe_peers(*peers, to.cluster);
  return ok();
}

}  // namespace muster::doctor
