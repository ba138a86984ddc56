#include "actors/applications/readiness.hpp"

#include "actors/instances/applications/probes.hpp"
#include "actors/state/networks/port_mappings.hpp"
#include "schemas/application_replicas.hpp"
#include "schemas/expanded.hpp"

#include <algorithm>

namespace muster::workflows {

readiness_probes readiness_probes_of(const state_view& s, const instance& replica,
                                     const std::vector<load_balancer>& balancers) {
  constexpr std::size_t ports_max = 16;
  readiness_probes probes;
  if (is_machine(replica)) return probes;  // the host cannot enter the guest's network
  probes.check = readiness_check_of(expand(s, replica).config);
  for (const auto& balancer : balancers) {
    const auto own = with_only(s, balancer, replica);
    if (own.backends.empty()) continue;
    const auto published = state::parse_published(own, true);
    if (!published) continue;  // an invalid load balancer is reported when its network is set up
    for (const auto& mapping : published->ports)
      for (const auto& target : mapping.targets)
        if (const std::pair port{target.address.text(), target.port};
            mapping.protocol == net::transport::tcp && probes.ports.size() < ports_max &&
            std::ranges::count(probes.ports, port) == 0)
          probes.ports.push_back(port);
  }
  return probes;
}

readiness probe_readiness(const instances::instance_drivers& drivers, const instances::container& c,
                          const readiness_probes& probes) {
  // Run the readiness check first, so that its command starts while this thread is still in the
  // server's network namespace.
  if (const auto passed = probes.check ? instances::probe_health(drivers, c, *probes.check) : ok();
      !passed)
    return {"its readiness check fails"};
  readiness found;
  std::size_t closed = 0;
  for (const auto& [address, port] : probes.ports)
    if (!instances::probe_tcp(drivers.processes->pid_of(c.id), address, port))
      found.closed_ports += (closed++ == 0 ? "" : ",") + std::to_string(port);
  if (closed != 0 && closed == probes.ports.size())
    return {"port " + found.closed_ports + " does not answer"};
  return found;
}

}  // namespace muster::workflows
