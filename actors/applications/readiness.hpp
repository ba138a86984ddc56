#pragma once
#include "actors/workflows/context.hpp"
#include "schemas/applications.hpp"

/// Probes whether a replica of an application is ready to get requests.
namespace muster::workflows {

struct readiness_probes {
  std::optional<health_check> check{};  ///< the check that `oci.readiness` configures
  /// The replica's TCP addresses and ports that load balancers forward to.
  std::vector<std::pair<std::string, unsigned>> ports{};
  [[nodiscard]] bool empty() const { return !check && ports.empty(); }
  bool operator==(const readiness_probes&) const = default;
};
readiness_probes readiness_probes_of(const state_view& s, const instance& replica,
                                     const std::vector<load_balancer>& balancers);

/// The result of the readiness probes, as stored in `unready_key` and `closed_ports_key`.
struct readiness {
  std::string unready{};
  std::string closed_ports{};
  bool operator==(const readiness&) const = default;
};
/// Runs the probes. A replica is ready if its check passes and at least one of its ports answers.
/// Blocks the calling thread, and leaves that thread in the replica's network namespace.
readiness probe_readiness(const instances::instance_drivers& drivers, const instances::container& c,
                          const readiness_probes& probes);

}  // namespace muster::workflows
