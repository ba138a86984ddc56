#pragma once
#include "actors/networks/drivers/network_driver.hpp"
#include "actors/networks/encryption/wireguard.hpp"
#include "actors/networks/health/health_watch.hpp"
#include "actors/networks/job.hpp"
#include "storage/owners/made_files.hpp"

#include <mutex>

namespace muster::networks {

/// The networks that this member has built, including those that are no longer in the cluster
/// state. Thread-safe.
class built_networks {
public:
  explicit built_networks(const std::string& data_dir) : files_(data_dir, table::network) {}
  [[nodiscard]] std::vector<row_key> keys() const;
  [[nodiscard]] std::optional<keeper::made> find(const row_key& key) const;
  /// Returns whether another network that this member has built has the same project and name.
  [[nodiscard]] bool has_name_conflict(const network& row) const;
  status store(const keeper::made& built);
  status forget(const row_key& key);

private:
  mutable std::mutex lock_;
  keeper::made_files files_;
};

/// The state shared by the jobs of all networks. It outlives the jobs.
struct network_context {
  const member_access& access;
  const std::vector<network_driver>& drivers;
  built_networks& built;
  wireguard& encryption;
  health_watch& health;
};

/// Creates the job that builds one network, reconciles the network with the cluster state, reports
/// its status, and tears it down once it is deleted.
std::unique_ptr<job> make_network_job(const network_context& context, const row_key& key);

}  // namespace muster::networks
