#include "actors/keeper/networks/bridge.hpp"
#include "actors/keeper/networks/network_driver.hpp"

#include <net/if.h>

/// Networks that go out by an interface of the server, and make nothing there.
namespace muster::keeper {

namespace {

result<string_map> check_parent(const wish& w) {
  const auto parent = w.value("parent");
  if (parent.empty()) return fail(errc::refused, "Missing required \"parent\" key");
  if (::if_nametoindex(parent.c_str()) == 0)
    return fail(errc::refused, "Parent interface \"" + parent + "\" not found");
  return string_map{};
}

network_driver with_parent(std::string_view name) {
  network_driver d;
  d.name = name;
  d.keys = {{"parent", values::plain, effect::acts, secrecy::harmless, tenant_access::denied,
             "Interface of the server"},
            {"vlan", network_values::vlan, effect::acts, secrecy::harmless, tenant_access::denied,
             "VLAN on it, 1 to 4094"}};
  d.make = check_parent;
  d.remove = [](const wish&) { return ok(); };
  return d;
}

}  // namespace

network_driver physical_driver() { return with_parent("physical"); }
network_driver macvlan_driver() { return with_parent("macvlan"); }

}  // namespace muster::keeper
