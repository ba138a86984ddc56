#include "tools/box/qemu/qga_bridge.hpp"

#include "actors/host/qemu/agent_messages.hpp"
#include "storage/disk/write_all.hpp"
#include "tools/box/qemu/qga_client.hpp"
#include "tools/box/qemu/qga_exec.hpp"

#include <algorithm>
#include <poll.h>

namespace muster::instances::vms {

namespace {

using namespace std::chrono_literals;

/// Windows has spaces in the names of interfaces.
std::string as_one_word(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c <= ' '; }, '_');
  return text.empty() ? "?" : text;
}

std::string interface_lines(const json_object& one) {
  const auto name = as_one_word(one.text("name"));
  const bool is_loopback = name == "lo" || name.starts_with("Loopback");
  auto text = "interface " + name + (is_loopback ? " 1 1 0" : " 1 0 0");
  for (const char* counter : {"rx-bytes", "tx-bytes", "rx-packets", "tx-packets"})
    text += " " + std::to_string(one.object("statistics").number(counter));
  text += " " + one.text("hardware-address") + "\n";
  for (const auto& entry : one.objects("ip-addresses").value_or(std::vector<json_object>{})) {
    const auto address = as_one_word(entry.text("ip-address"));
    const bool is_link = address.starts_with("fe80:") || address.starts_with("169.254.");
    text += "address " + name + (entry.text("ip-address-type") == "ipv4" ? " inet " : " inet6 ") +
            address.substr(0, address.find('%')) + " " + std::to_string(entry.number("prefix")) +
            (is_loopback ? " local\n"
             : is_link   ? " link\n"
                         : " global\n");
  }
  return text;
}

/// Returns the lines of tools/agent/facts.cpp that the agent can fill. It does not count processes,
/// and clients take any positive number for a running agent.
std::string qga_facts(const std::string& run) {
  qga_client agent(run);
  const auto interfaces = agent.query("guest-network-get-interfaces", {}, 1s);
  if (!interfaces) return {};
  std::string text = "qemu-guest-agent\nprocesses 1\n";
  for (const auto& one : list_of(interfaces)) text += interface_lines(one);
  if (const auto system = agent.query("guest-get-osinfo", {}, 1s))
    for (const auto& [ours, theirs] : {std::pair{"os ", "name"},
                                       {"os_version ", "version-id"},
                                       {"kernel_version ", "kernel-release"}})
      text += std::string("system ") + ours + system->object("return").text(theirs) + "\n";
  if (const auto host = agent.query("guest-get-host-name", {}, 1s))
    text += "system hostname " + host->object("return").text("host-name") + "\n";
  return text;
}

void log_failure(const std::string& action, const result<json_object>& reply) {
  if (!reply)
    (void)storage::write_all(STDERR_FILENO,
                             "Failed to " + action + ": " + reply.error().detail + "\n");
}

bool has_hung_up(int client, int wait_ms) {
  pollfd ended{client, POLLIN, 0};
  return ::poll(&ended, 1, wait_ms) != 0;
}

/// The connection to the agent stays open, so that other requests wait until the guest is thawed.
void freeze_through_qga(const std::string& run, int client) {
  qga_client agent(run);
  const auto system = agent.query("guest-get-osinfo", {}, 20s);
  if (has_hung_up(client, 0) || (!system && system.error().code != errc::refused)) return;
  // Windows thaws by itself after 10 s.
  const int frozen_ms_max = system && is_windows_guest(*system) ? 9'000 : 30'000;
  const auto frozen = agent.query("guest-fsfreeze-freeze", {}, 20s);
  log_failure("freeze the guest", frozen);
  if (frozen && storage::write_all(client, ".")) has_hung_up(client, frozen_ms_max);
  ::close(client);
  // A freeze that has timed out may still take effect, and the guest may be paused for long.
  log_failure("thaw the guest", agent.query("guest-fsfreeze-thaw", {}, frozen ? 60s : 1h));
}

}  // namespace

void serve_through_qga(const std::string& run, int client) {
  const auto request = next_message(client);
  if (!request) return;
  if (request->what == message_type::state) (void)storage::write_all(client, qga_facts(run));
  if (request->what == message_type::freeze) freeze_through_qga(run, client);
  if (request->what == message_type::command)
    run_through_qga(run, client, decode_strings(request->content));
  if (request->what != message_type::ping) return;
  // Closing the connection is the answer, so keep it open while the agent is silent.
  while (!qga_client(run).query("guest-ping", {}, 5s) && !has_hung_up(client, 100)) {
  }
}

void shut_down_through_qga(const std::string& run) {
  // The agent replies only if the command fails.
  const auto reply = qga_client(run).query("guest-shutdown", {}, 2s);
  if (!reply && reply.error().code == errc::refused) log_failure("shut down the guest", reply);
}

}  // namespace muster::instances::vms
