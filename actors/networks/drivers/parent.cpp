#include "actors/networks/drivers/network_driver.hpp"
#include "actors/networks/drivers/network_keys.hpp"
#include "actors/networks/drivers/uplink_keys.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/uplink_config.hpp"

#include <net/if.h>

/// The network types "physical" and "macvlan", which use an existing interface of the host and
/// create nothing.
namespace muster::networks {

namespace {

class parent_reconciler final : public network_reconciler {
public:
  [[nodiscard]] bool exists(const network&) const override { return false; }
  status remove(const network&) override { return ok(); }

  /// Checks that the parent interface exists. After a success, a physical network is not checked
  /// until the network changes, because a running instance may have taken the parent away.
  network_outcome reconcile(const network_task& task) override {
    const auto& row = task.model.row;
    if (row.type == "physical" && checked_version_ == row.across.version) return {};
    const auto own = row.across.parts.find(task.model.self);
    auto parent = own == row.across.parts.end() ? "" : value_in(own->second.config, "parent");
    if (parent.empty()) parent = value_in(row.config, "parent");
    if (parent.empty()) return {fail(errc::refused, "Missing required \"parent\" key")};
    if (parent == "none" && net::is_uplink(row)) return {};  // this member is never the gateway
    if (::if_nametoindex(parent.c_str()) == 0)
      return {fail(errc::refused, "Parent interface \"" + parent + "\" not found")};
    checked_version_ = row.across.version;
    return {};
  }

private:
  std::uint64_t checked_version_ = 0;
};

status check_gvrp(const string_map&, const string_map& config) {
  if (!units::is_true(value_in(config, "gvrp")) || !value_in(config, "vlan").empty()) return ok();
  return fail(errc::bad_request, "GVRP registers a VLAN: set vlan together with gvrp");
}

network_driver with_parent(std::string_view name) {
  using namespace key_columns;
  network_driver d;
  d.name = name;
  d.check = check_gvrp;
  d.keys = {{"parent", network_values::interface_name, acts, harmless, denied,
             "Parent interface on the host"},
            {"gvrp", values::flag, acts, harmless, denied,
             "Whether the VLAN is registered with the switch by GVRP", "false"},
            {"vlan", network_values::vlan, acts, harmless, denied, "VLAN on it, 1 to 4094"}};
  d.create = [](const std::string&, wireguard&) { return std::make_unique<parent_reconciler>(); };
  return d;
}

}  // namespace

network_driver physical_driver() {
  auto d = with_parent("physical");
  for (const auto& key : physical_uplink_keys()) d.keys.push_back(key);
  d.check = [](const string_map& before, const string_map& config) {
    auto valid = check_gvrp(before, config);
    return valid ? check_uplink_ranges(config) : valid;
  };
  return d;
}
network_driver macvlan_driver() {
  using namespace key_columns;
  auto d = with_parent("macvlan");
  const config_key mtu{"mtu",    values::mtu, acts,
                       harmless, denied,      "MTU of the NICs, at most the parent's MTU"};
  d.keys.push_back(mtu);
  return d;
}

}  // namespace muster::networks
