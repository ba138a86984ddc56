#include "actors/networks/chassis_keeper.hpp"

#include "actors/host/net_interfaces.hpp"
#include "actors/instances/box/process.hpp"
#include "actors/networks/rules/chassis.hpp"
#include "actors/networks/rules/mesh_ways.hpp"
#include "schemas/basic/ip_text.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <csignal>
#include <unistd.h>

namespace muster::networks {

namespace {

using namespace std::chrono_literals;
constexpr auto program_begins_within = 10s;

std::vector<mesh_peer> candidates(const state_view& s) {
  std::vector<mesh_peer> chosen;
  std::vector<mesh_peer> all;
  for (const auto& m : s.all<member>()) {
    const auto peer = peer_of(m);
    if (!peer) continue;
    all.push_back(*peer);
    if (std::find(m.roles.begin(), m.roles.end(), "ovn-chassis") != m.roles.end())
      chosen.push_back(*peer);
  }
  return chosen.empty() ? all : chosen;
}

/// The interface of this server on whose link an address is; none: it has no such link.
std::string link_with(const std::map<std::string, host::net_interface>& all,
                      const std::string& address) {
  const auto one = ip_text::parse_one(address);
  for (const auto& [name, i] : all)
    for (const auto& a : i.addresses) {
      const auto range = ip_text::parse(a.address + "/" + a.netmask);
      if (one && range && !range->is_one() && !i.is_loopback && !name.starts_with("muo") &&
          ip_text::holds(*range, *one))
        return name;
    }
  return {};
}

}  // namespace

int chassis_keeper::program() const {
  const auto pid_file = file("chassis.pid");
  const auto text = storage::read_file(pid_file);
  const auto pid = text ? static_cast<pid_t>(std::strtol(text->c_str(), nullptr, 10)) : 0;
  if (pid <= 1) return 0;
  const auto line = storage::read_file("/proc/" + std::to_string(pid) + "/cmdline");
  return line && line->find(pid_file) != std::string::npos ? pid : 0;
}

status chassis_keeper::follow(const acting_member& me, const std::set<std::string>& addresses) {
  const auto all = candidates(*me.view);
  const auto here =
      std::find_if(all.begin(), all.end(), [&](const mesh_peer& p) { return p.id == me.self; });
  std::map<std::string, shared_link> links;
  std::string nowhere;
  if (here != all.end() && !addresses.empty()) {
    const auto interfaces = host::interfaces_of(::getpid());
    const auto own_link = link_with(interfaces, here->address);
    for (const auto& address : addresses) {
      const auto on = link_with(interfaces, address);
      if (on.empty()) nowhere = address;
      if (on.empty()) continue;
      auto& link = links[on];
      link.interface = on;
      link.addresses.push_back(address);
      if (on != own_link || !link.own_address.empty()) continue;
      link.own_address = here->address;
      for (const auto& p : all)
        if (p.id != me.self) link.others.push_back(p.address);
    }
  }
  std::vector<shared_link> wanted;
  wanted.reserve(links.size());
  for (auto& [name, link] : links) wanted.push_back(std::move(link));
  const auto running = program();
  const auto text = wanted.empty()
                        ? std::string{}
                        : chassis_text(wanted, static_cast<std::size_t>(here - all.begin()));
  if (wanted.empty() && running != 0) ::kill(running, SIGTERM);
  if (wanted.empty()) ::unlink(file("chassis.conf").c_str());
  if (!wanted.empty() && (text != told_ || running == 0)) {
    if (auto written = storage::write_passing_file(file("chassis.conf"), text); !written)
      return written;
    if (running != 0)
      ::kill(running, SIGHUP);
    else if (auto begun = instances::run_program(
                 {"keepalived", "--vrrp", "--use-file=" + file("chassis.conf"),
                  "--pid=" + file("chassis.pid"), "--vrrp_pid=" + file("chassis.vrrp.pid")},
                 program_begins_within, "keepalived");
             !begun)
      return begun.error();
  }
  told_ = text;
  if (nowhere.empty()) return ok();
  return fail(errc::refused, "this member is on no link where " + nowhere +
                                 " could be: " + "give the members that are the role ovn-chassis");
}

}  // namespace muster::networks
