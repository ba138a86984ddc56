#pragma once
#include "actors/workflows/context.hpp"
#include "schemas/applications.hpp"

/// Finds out whether a replica of an application may get requests.
namespace muster::workflows {

struct readiness_probes {
  std::optional<health_check> check{};                    ///< of `oci.readiness`
  std::vector<std::pair<std::string, unsigned>> ports{};  ///< TCP targets of load balancers
  [[nodiscard]] bool empty() const { return !check && ports.empty(); }
  bool operator==(const readiness_probes&) const = default;
};
readiness_probes readiness_probes_of(const state_view& s, const instance& replica,
                                     const std::vector<load_balancer>& balancers);

/// The values of `unready_key` and `closed_ports_key`.
struct readiness {
  std::string unready{};
  std::string closed_ports{};
  bool operator==(const readiness&) const = default;
};
/// A replica is ready if its check passes and at least one of its ports answers. Blocks, and leaves
/// the calling thread in the replica's network namespace.
readiness probe_readiness(const instances::instance_driver& driver, const instances::container& c,
                          const readiness_probes& probes);

}  // namespace muster::workflows
