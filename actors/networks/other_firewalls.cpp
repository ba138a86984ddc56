#include "actors/networks/other_firewalls.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/keeper/networks/chains.hpp"

#include <algorithm>
#include <array>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <poll.h>
#include <sstream>
#include <sys/eventfd.h>
#include <sys/socket.h>

namespace muster::networks {

namespace {

constexpr int unasked_look_ms = 5000;
constexpr auto firewall_changes_together = std::chrono::milliseconds(20);

/// With `# handle N` behind each rule.
std::string shown_by_nft(std::vector<std::string> what) {
  what.insert(what.begin(), {"nft", "-a", "list"});
  const auto text = instances::run_program(what, std::chrono::seconds(10));
  return text ? *text : std::string{};
}

/// Lines of a chain that this has written.
std::vector<std::string> our_rules_in(const std::string& chain) {
  std::vector<std::string> all;
  std::istringstream lines(chain);
  for (std::string line; std::getline(lines, line);)
    if (line.find("comment \"muster\"") != std::string::npos) all.push_back(line);
  return all;
}

/// Written without sets, which iptables-save loses: a rule that is restored must mean the same.
void ask_to_let_pass(const std::vector<unsigned>& ports) {
  const std::vector<std::string> passing{"iifname \"muo*\" ", "oifname \"muo*\" "};
  std::vector<std::string> coming(ports.size());
  std::transform(ports.begin(), ports.end(), coming.begin(),
                 [](unsigned port) { return "udp dport " + std::to_string(port) + " "; });
  for (const auto& c : keeper::dropping_chains(shown_by_nft({"chains"}))) {
    if (c.table.starts_with("muster")) continue;
    const auto rules = shown_by_nft({"chain", c.family, c.table, c.name});
    if (rules.empty()) continue;
    const auto ours = our_rules_in(rules);
    for (const auto& match : rules.find("hook input") != std::string::npos ? coming : passing)
      if (std::none_of(ours.begin(), ours.end(), [&](const std::string& one) {
            return one.find(match) != std::string::npos;
          }))
        (void)instances::run({"nft", "insert", "rule", c.family, c.table, c.name, match,
                              "accept comment \"muster\""})
            .ok();
  }
}

}  // namespace

other_firewalls::other_firewalls(std::vector<unsigned> ports)
    : ports_(std::move(ports)),
      changes_(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER)),
      end_(::eventfd(0, EFD_CLOEXEC)) {
  sockaddr_nl group{};
  group.nl_family = AF_NETLINK;
  group.nl_groups = 1U << (NFNLGRP_NFTABLES - 1);
  // If it hears nothing, it looks by the clock.
  (void)!::bind(changes_.fd, reinterpret_cast<const sockaddr*>(&group), sizeof group);
  ask_to_let_pass(ports_);
  if (end_.fd >= 0) listener_ = std::thread([this] { listen(); });
}

other_firewalls::~other_firewalls() {
  if (!listener_.joinable()) return;
  ::eventfd_write(end_.fd, 1);
  listener_.join();
}

void other_firewalls::listen() const {
  for (;;) {
    std::array<pollfd, 2> heard{{{end_.fd, POLLIN, 0}, {changes_.fd, POLLIN, 0}}};
    ::poll(heard.data(), heard.size(), unasked_look_ms);
    if (heard[0].revents != 0) return;
    for (char any = 0; ::recv(changes_.fd, &any, 1, 0) > 0;) continue;
    ask_to_let_pass(ports_);
    std::this_thread::sleep_for(firewall_changes_together);
  }
}

void other_firewalls::take_back(const std::string& with) {
  constexpr std::string_view handle = "# handle ";
  for (const auto& c : keeper::dropping_chains(shown_by_nft({"chains"})))
    for (const auto& line : our_rules_in(shown_by_nft({"chain", c.family, c.table, c.name})))
      if (const auto at = line.find(handle);
          at != std::string::npos && line.find(with) != std::string::npos)
        (void)instances::run({"nft", "delete", "rule", c.family, c.table, c.name, "handle",
                              line.substr(at + handle.size())})
            .ok();
}

}  // namespace muster::networks
