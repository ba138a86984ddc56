#pragma once
#include "actors/instances/boot_order.hpp"
#include "actors/instances/hotplug_watch.hpp"
#include "actors/instances/instances_core.hpp"
#include "actors/instances/orders.hpp"
#include "actors/instances/protocol.hpp"
#include "actors/instances/situation.hpp"
#include "actors/instances/start_slots.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/basic/wall_clock.hpp"

#include <caf/fwd.hpp>
#include <caf/typed_actor.hpp>

#include <chrono>
#include <deque>
#include <memory>
#include <set>

namespace muster::instances {

struct instances_settings {
  std::string data_dir;
  instance_drivers drivers;
  std::function<std::optional<acting_member>()> acting;
  /// Waits for a fresh read index: before it nothing is started, stopped or removed.
  std::function<status()> readable;
  std::function<result<outcome>(command_body, const requestor&, const std::string& trace)> write;
  /// Gets the image to this member if it is not here. Blocks.
  std::function<status(project_id, const std::string& fingerprint)> fetch_image;
  std::function<void(const std::string&)> log;
  /// Before an instance starts: whether it may run on this member now.
  std::function<status(const state_view&, const instance&)> admit;
  /// Before the first start in this run: records whether a replica is newer than the files. Blocks.
  std::function<status(const instance&)> check_replicas{};
  /// When a starting instance has its addresses: waits until the rules for its NICs are in force.
  std::function<status(const instance&)> await_nic_rules = [](const instance&) { return ok(); };
  /// Whether the member that has the volume has files of that uuid for it. Blocks.
  std::function<status(const state_view&, const volume&, const std::string& uuid)> has_files;
  /// Blocks.
  std::function<status(const volume&, const volume_snapshot&)> snapshot_volume;
  /// How often containers were ended here because the member could have been lost.
  std::function<std::uint64_t()> forced_ends;
  /// What runs at the start of this server is decided and written.
  std::function<void()> has_booted{};
  reconcile::work_starter begin_work{};    ///< for orders
  reconcile::work_starter begin_upkeep{};  ///< for all other work
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

/// What a job remembers from one round to the next. Only that job uses it.
struct volume_rounds {
  std::uint64_t began_ms = wall_ms();                     ///< this run
  std::map<object_id, std::uint64_t> snapshot_minutes{};  ///< in which one was begun
  std::map<object_id, log_index> noted{};                 ///< see `note_record`
  std::map<std::string, std::uint64_t> left_since{};      ///< folders without a record
  bool has_noted_old_directories = false;
  /// New owners of volumes are being asked.
  std::shared_ptr<std::atomic<bool>> is_asking = std::make_shared<std::atomic<bool>>(false);
};

/// The workers' tasks in one storage pool.
struct pool_tasks {
  observation observed;  ///< the last that has ended
  bool has_instances = false;
  bool is_observing = false;
  bool has_missed_round = false;  ///< an early round found the observation still running
  std::deque<correction> due;     ///< of the last plan
  std::size_t correcting = 0;
  std::shared_ptr<volume_rounds> rounds;
  /// Takes the place of `records_written_at` if a running upkeep made the pool miss a round.
  std::optional<log_index> records_behind_since;
  bool is_upkeep_due = false;
  bool is_maintaining = false;

  [[nodiscard]] bool is_unused() const {
    return !has_instances && !is_observing && correcting == 0 && !is_maintaining;
  }
};

struct trash_job {
  std::optional<std::chrono::steady_clock::time_point> swept_at{};
  bool is_running = false;
};

using shared_pool_jobs = std::map<object_id, std::shared_ptr<struct shared_pool_rounds>>;

struct instances_state {
  using time_point = std::chrono::steady_clock::time_point;

  std::shared_ptr<const instances_settings> with;
  std::optional<reconcile::workers> workers;  ///< for orders
  std::optional<reconcile::workers> upkeep;   ///< for all other work

  std::map<object_id, std::deque<order_ptr>> queues;  ///< first: under way, or next
  std::set<object_id> held;      ///< a correction or the autostart runs, and orders wait for it
  std::uint64_t work_ended = 0;  ///< counts the ends of orders and corrections
  std::map<object_id, std::uint64_t> last_work;  ///< `work_ended` after each instance's last work
  std::map<order_ptr, std::shared_future<void>> kills;  ///< that must precede these orders
  start_slots starts;
  std::map<object_id, memory> known;
  std::map<object_id, std::string> logged_failures;  ///< the last reason, until an order succeeds

  std::string looked_as;           ///< cluster and member; empty: the records may be old
  bool is_preparing = false;       ///< a worker confirms the records, or applies the autostart
  std::optional<boot_order> boot;  ///< none: the server has just come up
  /// The instances that a client has created or stopped before `boot` was set.
  std::set<object_id> ordered_before_boot;
  bool is_booting = false;  ///< some instances wait for their turn in `boot`

  std::map<object_id, std::string> listing;  ///< the pool of each instance with files
  std::uint64_t listed_at = 0;               ///< `work_ended` at the time of `listing`
  std::map<std::string, pool_tasks> pools;
  std::set<std::string> awaited_pools;  ///< the round is planned when they have been observed
  previous_look previous;
  hotplug_watch nodes;
  std::uint64_t forced_ends = 0;  ///< as at the last look
  std::uint64_t fenced_at = 0;    ///< `work_ended` when `forced_ends` last changed
  std::string shown_since;        ///< the LXCFS generation at the last look
  bool is_early_look_due = false;

  std::uint64_t began_ms = wall_ms();
  log_index records_written_at;      ///< the entry that the record files follow
  std::optional<time_point> tended;  ///< when the upkeep was last due
  /// The instances and volumes whose record files lack a change of a snapshot or backup.
  std::set<object_id> with_changed_snapshots;
  std::shared_ptr<volume_rounds> volumes = std::make_shared<volume_rounds>();  ///< of the member
  bool is_maintaining_member = false;
  shared_pool_jobs shared_pools;
  std::set<std::string> unheld;  ///< pools on which something has a size that nobody holds it to
  std::vector<row_key> limit_warnings;  ///< this member's warnings about limits and sizes
  time_point trash_checked_at{};
  /// By the pool's name. The empty name stands for the data directory.
  std::map<std::string, trash_job> trash_jobs;
  static inline const char* name = "instances";
};

/// Keeps this member's containers as the records want them. Only its workers touch the pools.
instances_handle::behavior_type instances_actor(
    instances_handle::stateful_pointer<instances_state> self, instances_settings with);

/// Raises or settles a warning of this member about a row, if that is news.
void note(const instances_settings& with, const acting_member& me, const char* type,
          const row_key& about, const status& how, bool needs_operator = false);

}  // namespace muster::instances
