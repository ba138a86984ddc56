#pragma once
#include "actors/pools/pool_check.hpp"
#include "actors/pools/pool_driver.hpp"
#include "actors/reconcile/keeper_core.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/commands.hpp"
#include "schemas/stop_member.hpp"
#include "storage/owners/made_files.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <set>

namespace muster::keeper {

struct keeper_settings {
  std::string data_dir;
  std::function<std::optional<acting_member>()> acting;
  /// Waits for a fresh read index: before it nothing is made or removed.
  std::function<status()> readable;
  std::function<result<outcome>(command_body)> write;
  /// Everything that was there at the start has been looked at.
  std::function<void()> told_ready;
  /// Whether a pool can be used on this server, and whether a file system of its own is mounted
  /// there.
  std::function<void(const std::string& pool, const status& in_place, bool is_mounted)> told_pool;
  std::function<void(const std::string&)> log;
  raft::stop_member stop;
  std::vector<pool_driver> pools = pool_drivers();
};

/// What the passes over the pools of one name remember.
struct keeper_state {
  std::shared_ptr<const keeper_settings> with;
  std::string name;
  std::unique_ptr<made_files> made;
  std::map<row_key, std::uint64_t> failed;
  std::map<row_key, std::chrono::steady_clock::time_point> absent_since;
  std::map<row_key, pool_check> checks;
  /// The pools whose `source.wipe` is still stored, but must not be applied any more.
  std::set<row_key> expired_wipes;
  /// For each stored `source.wipe`: the pool's source, and the disks that this source named when
  /// the member first saw the request.
  std::map<row_key, std::pair<std::string, std::string>> wiped_disks;
  bool has_reconciled = false;  ///< whether this process has completed a pass
  std::string looked_in;        ///< cluster and member of the first look
  /// The last arguments of `told_pool`.
  status availability = ok();
  bool is_mounted = false;
  std::atomic<bool> has_reported = false;  ///< whether a pass has called `told_pool`
};

/// Reports each pool as unavailable whose disk is not mounted, as after a reboot. Must be called
/// before musterd serves requests: the actor mounts pools only once there is a quorum, and files
/// that arrived earlier would be hidden beneath the mount point. Also restricts the modes of
/// the pools' directories. Waits up to 2 s for pools that hang.
void report_unmounted_pools(const keeper_settings& with);

/// Creates, updates and removes the pools of one name as the records say. Blocks the calling
/// thread.
void run_pool_pass(keeper_state& state, bool retries_failures);

}  // namespace muster::keeper
