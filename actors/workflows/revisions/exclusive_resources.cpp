#include "actors/workflows/revisions/exclusive_resources.hpp"

#include "actors/state/network_users.hpp"
#include "actors/state/networks/uplinks.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/disk_sources.hpp"
#include "schemas/expanded.hpp"
#include "schemas/passthrough.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

bool takes_host_port(const string_map& device) {
  const auto bind = value_in(device, "bind");
  return (value_in(device, "type") == "proxy" && (bind.empty() || bind == "host")) ||
         value_in(device, "nictype") == "physical" || !value_in(device, "host_name").empty();
}

bool has_fixed_address(const string_map& device) {
  return value_in(device, "type") == "nic" &&
         std::ranges::any_of(std::array{"ipv4.address", "ipv6.address", "hwaddr"},
                             [&](const char* key) {
                               const auto value = value_in(device, key);
                               return !value.empty() && value != "none";
                             });
}

/// An uplink delivers each external route to a single NIC.
bool has_route_on_uplink(const state_view& s, const instance& of, const string_map& device) {
  if (state::routes_of_nic(device, ".routes.external").empty()) return false;
  const auto on = find_network(s, of.head.project, value_in(device, "network"));
  return on && state::uplink_network_of(s, *on);
}

}  // namespace

std::string written_source(const string_map& device) {
  const auto pool = value_in(device, "pool");
  auto source = value_in(device, "source");
  if (value_in(device, "type") != "disk" || source.empty() ||
      units::is_true(value_in(device, "readonly")))
    return {};
  if (!pool.empty()) return pool + "/" + source;
  return source.starts_with('/') || is_ceph_disk(device) ? source : "";
}

std::string exclusive_resources::text() const {
  if (!volume.empty()) return "the writable volume of device " + in_quotes(volume);
  if (!directory.empty()) return "the writable host path of device " + in_quotes(directory);
  if (!address.empty()) return "the fixed address of " + in_quotes(address);
  if (port.empty() && !hardware.empty()) return "the hardware of device " + in_quotes(hardware);
  return port.empty() ? "" : "the host port or interface of device " + in_quotes(port);
}

exclusive_resources exclusive_resources_of(const state_view& s, const profile& application,
                                           const instance& replica) {
  const bool shares_disks = value_in(application.config, "application.strategy") == "start-first";
  const auto of_all = application.name == default_project
                          ? std::nullopt
                          : s.by_name<profile>(application.head.project, default_project);
  const auto all = expand(s, replica);
  exclusive_resources found;
  for (const auto& [name, device] : all.devices) {
    const bool is_shared = shares_disks || (of_all && of_all->devices.contains(name) &&
                                            of_all->devices.at(name) == device);
    if (const auto source = written_source(device); !source.empty() && !is_shared) {
      (source.starts_with('/') ? found.directory : found.volume) = name;
      found.sources.insert(source);
    }
    if (takes_host_port(device)) found.port = name;
    if (is_machine(replica) && is_passthrough(device)) found.hardware = name;
    if (has_fixed_address(device) || has_route_on_uplink(s, replica, device)) found.address = name;
  }
  if (all.config.contains("oci.address")) found.address = "oci.address";
  return found;
}

rollout_policy policy_for(const application_settings& settings, const exclusive_resources& uses) {
  const bool stops_first = settings.strategy == rollout_strategy::stop_first || uses.has_any() ||
                           (settings.strategy == rollout_strategy::automatic &&
                            (!uses.port.empty() || !uses.hardware.empty()));
  return {.stops_first = stops_first,
          .holds_exclusive_resources = uses.has_any(),
          .rolls_back = settings.rolls_back};
}

bool holds_application_data(const state_view& s, const instance& i) {
  const auto application = application_managing(s, i);
  if (!application) return false;
  const auto uses = exclusive_resources_of(s, *application, i);
  return !uses.volume.empty() && uses.directory.empty();
}

}  // namespace muster::workflows
