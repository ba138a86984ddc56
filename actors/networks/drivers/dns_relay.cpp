#include "actors/networks/drivers/dns_relay.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <sstream>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr const char* resolved_upstreams = "/run/systemd/resolve/resolv.conf";

std::vector<net::address> host_name_servers() {
  const auto text = storage::read_file("/etc/resolv.conf");
  std::istringstream lines(text ? *text : std::string{});
  std::vector<net::address> servers;
  for (std::string line; std::getline(lines, line);) {
    std::string keyword;
    std::string value;
    std::istringstream(line) >> keyword >> value;
    if (const auto server = net::address::parse(value); server && keyword == "nameserver")
      servers.push_back(*server);
  }
  return servers;
}

bool uses_systemd_resolved(const std::vector<net::address>& servers) {
  return std::count(servers.begin(), servers.end(), *net::address::parse("127.0.0.53")) != 0 &&
         ::access(resolved_upstreams, R_OK) == 0;
}

}  // namespace

bool needs_dns_relay() {
  const auto servers = host_name_servers();
  return !uses_systemd_resolved(servers) &&
         std::any_of(servers.begin(), servers.end(), [](const net::address& server) {
           const auto use = net::reserved_use(net::range::of(server));
           return use == "loopback" || use == "unspecified";
         });
}

dns_relay::dns_relay(const std::string& directory)
    : pid_file_(directory + "/relay.pid"), program_(pid_file_) {}

result<host_net::arguments> dns_relay::reconcile(const std::optional<uplink>& link) const {
  if (!link || !needs_dns_relay()) {
    MUSTER_TRY(stop());
    if (!uses_systemd_resolved(host_name_servers())) return host_net::arguments{};
    return host_net::arguments{std::string("--resolv-file=") + resolved_upstreams};
  }
  const auto user = instances::dhcp_user();
  const auto address = link->host4.host.text();
  const auto port = std::to_string(dns_relay_port);
  const host_net::arguments command{"dnsmasq",
                                    "--conf-file=/dev/null",
                                    "--pid-file=" + pid_file_,
                                    "--user=" + (user ? user->first : "nobody"),
                                    "--group=nogroup",
                                    "--no-hosts",
                                    "--cache-size=0",
                                    "--bind-interfaces",
                                    "--except-interface=lo",
                                    "--listen-address=" + address,
                                    "--port=" + port};
  if (!program_.runs_as({}, command)) {
    MUSTER_TRY(stop());
    MUSTER_TRY(program_.start({}, command));
  }
  return host_net::arguments{"--no-resolv", "--server=" + address + "#" + port};
}

}  // namespace muster::networks
