#pragma once
#include "actors/raft/core/start.hpp"
#include "actors/raft/desks/log_desk.hpp"
#include "storage/log/raft_store.hpp"
#include "storage/rows/map_view.hpp"
#include "tests/simulation/world/sector_disk.hpp"

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace muster::simulation {

/// The applied state after one entry. `digest` folds in every entry's effect from the first on, by
/// other means than the chain in `meta`.
struct saved_state {
  storage::map_view rows;
  raft::snapshot_meta meta;
  std::uint64_t digest = 0;
  bool is_wrong = false;  ///< a row was changed behind apply's back, here or where it comes from
};

enum class write_fate : std::uint8_t {
  lost,
  torn,
  whole,
  cut_anywhere  ///< also while it begins a file, or just behind it
};

enum class log_damage : std::uint8_t {
  emptied,
  end_zeroed,
  file_zeroed,  ///< the end of any file
  file_deleted,
  file_truncated,
  bit_flipped
};

/// What one member keeps: the flushed state, and the real raft store on simulated sectors. Beside
/// it stands what the store must hold: each batch whole or not there, and all that was synced.
class disk {
public:
  void begin(raft::write_batch b) { writing_ = std::move(b); }
  void sync();
  /// The process and its power are gone, in the midst of a write if one is under way.
  void cut_power(write_fate fate, chance& random);
  /// Behind the write under way, if there is one.
  void compact(const raft::snapshot_meta& start);
  void flush(std::shared_ptr<const saved_state> state) { state_ = std::move(state); }
  /// The mark of a member whose state is known to be wrong.
  void condemn(bool is_condemned) { is_condemned_ = is_condemned; }
  [[nodiscard]] bool is_condemned() const { return is_condemned_; }

  /// Damages the log of a member that is down.
  void damage(log_damage kind, chance& random);
  /// Starts to replace the damaged log, and cuts the power at a random step.
  void interrupt_replacement(chance& random);
  void lose_state();
  /// Follows the rules of format level 11: an empty or shortened log counts as valid.
  void trust_damaged_logs() { trusts_damaged_logs_ = true; }
  /// What a member begins with. Replaces a damaged log by its readable part.
  /// @errors errc::corrupt if the log cannot be opened.
  result<raft::start_plan> load();
  /// Returns whether the last `load` has found that the log lost data.
  [[nodiscard]] bool has_forgotten() const { return has_forgotten_; }
  [[nodiscard]] bool needs_repair() const { return is_log_damaged_ || hard_.is_repairing; }
  /// What the store has lost or made up; empty: nothing.
  [[nodiscard]] const std::string& complaint() const { return complaint_; }

  [[nodiscard]] const raft::hard_state& hard() const { return hard_; }
  [[nodiscard]] const raft::snapshot_meta& start() const { return start_; }
  [[nodiscard]] const std::deque<raft::entry>& entries() const { return entries_; }
  [[nodiscard]] log_index last() const { return start_.index + entries_.size(); }
  [[nodiscard]] bool is_writing() const { return writing_.has_value(); }
  [[nodiscard]] const std::shared_ptr<const saved_state>& state() const { return state_; }
  /// Whether the entry of this index and term would outlive a crash, in the log or in the state.
  [[nodiscard]] bool holds(log_index index, raft_term term) const;
  /// Like `holds`, but also true for an entry that was lost by damage: its acknowledgement may
  /// still arrive at the leader.
  [[nodiscard]] bool has_held(log_index index, raft_term term) const;
  /// The first member's disk when a cluster is made.
  void bootstrap(const raft::configuration& members);

private:
  using contents = storage::raft_store::contents;
  void put(const raft::write_batch& b);
  void cut_after(std::size_t calls, chance& random);
  result<contents> open_log();
  status replace_log();
  void forget_all_but(const contents& found);
  storage::raft_store& log();
  [[nodiscard]] bool is(const contents& found) const;
  void expect(const status& done);

  raft::hard_state hard_;
  raft::snapshot_meta start_;
  std::deque<raft::entry> entries_;
  std::optional<raft::write_batch> writing_;
  std::optional<raft::snapshot_meta> cut_next_;
  std::shared_ptr<const saved_state> state_ = std::make_shared<saved_state>();
  std::unique_ptr<sector_disk> sectors_ = std::make_unique<sector_disk>();
  std::unique_ptr<storage::raft_store> store_;
  std::optional<storage::log_position> synced_;  ///< as in the file `applied`
  bool is_log_damaged_ = false;                  ///< since the last `load`
  bool has_forgotten_ = false;
  bool trusts_damaged_logs_ = false;
  std::set<std::pair<log_index, raft_term>> lost_entries_;
  log_index lost_committed_;  ///< the damaged logs and states reached at least this entry
  std::string complaint_;
  bool is_condemned_ = false;
};

}  // namespace muster::simulation
