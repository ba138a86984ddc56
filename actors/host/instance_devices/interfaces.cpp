#include "actors/host/instance_devices/interfaces.hpp"

#include "schemas/basic/quotes.hpp"
#include "storage/data_layout.hpp"

#include <net/if.h>

namespace muster::instances {

netns host_side_of(const container& c, const nic& n) {
  return n.type == nic_type::overlay ? netns(router_of(c.data_dir, n.link)) : netns();
}

unsigned interface_index(const netns& where, const std::string& name) {
  unsigned index = 0;
  const auto entered = where.enter([&] {
    index = ::if_nametoindex(name.c_str());
    return ok();
  });
  return entered ? index : 0;
}

result<host_net::link> read_interface(const netns& where, const std::string& name) {
  const auto all = host_net::links(where);
  MUSTER_TRY(all);
  if (const auto* found = host_net::find_link(*all, name)) return *found;
  return fail(errc::not_found, "The network interface " + in_quotes(name) + " does not exist");
}

status delete_interface(const netns& where, const std::string& name) {
  if (interface_index(where, name) == 0) return ok();
  auto deleted = host_net::delete_link(where, name);
  // A failure is ignored if the interface is gone: the kernel may have removed it meanwhile,
  // together with a container's namespace.
  return deleted || interface_index(where, name) == 0 ? ok() : deleted;
}

}  // namespace muster::instances
