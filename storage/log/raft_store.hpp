#pragma once
#include "storage/disk/descriptor.hpp"
#include "storage/log/log_file.hpp"
#include "storage/log/log_replay.hpp"

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

namespace muster::storage {

/// Term, vote and entries of one member, in files of records that are written one after the other.
/// One synced record a write: when it returns, all of it is durable. Used by the log writer's
/// thread only.
class raft_store {
public:
  using contents = log_replay::contents;
  /// Of its files: each is twice as large as the one before, within these.
  struct sizes {
    std::size_t min_bytes = 1u << 20;
    std::size_t max_bytes = 16u << 20;
  };

  /// Opens or makes the store. A torn end (a write that never finished) is cut.
  /// @param synced if given, the log must exist, and must reach at least this position
  /// @errors errc::corrupt with a description of the damage; no file was changed. errc::refused:
  /// another process has the store, or the disk refuses a write.
  static result<std::unique_ptr<raft_store>> open(const std::string& folder,
                                                  std::optional<log_position> synced = {});
  static result<std::unique_ptr<raft_store>> open(const std::string& folder, log_disk& disk,
                                                  const sizes& files,
                                                  std::optional<log_position> synced = {});
  /// Replaces all files of a damaged log by one file with `kept`, at a position after `synced`. If
  /// a crash interrupts the call, the next `open` finds either the new log or a damaged log.
  static status replace(const std::string& folder, log_disk& disk, const sizes& files,
                        const contents& kept, log_position synced);
  ~raft_store();

  /// Calls `report` with the end of the log: now, and after each synced write.
  void report_syncs(std::function<void(log_position)> report);
  /// Returns whether `open` has cut an incomplete last record.
  [[nodiscard]] bool had_torn_end() const { return had_torn_end_; }

  /// What the disk held when the store was opened; gives it away.
  contents take_contents() { return std::move(contents_); }

  /// With `begins_behind` all entries go and the log begins anew behind it: a snapshot took their
  /// place. Entries at and behind entries.front().index are replaced.
  /// @errors errc::corrupt: the disk refused; the member must stop before it answers anything.
  status write(const std::optional<raft::hard_state>& hard,
               const std::optional<raft::snapshot_meta>& begins_behind,
               const std::vector<raft::entry>& entries);
  /// Drops the entries up to start.index; the log begins behind it.
  status compact(const raft::snapshot_meta& start);

private:
  using file_ptr = std::unique_ptr<log_file>;
  raft_store(std::string folder, log_disk& disk, const sizes& files, int lock);
  status load(std::optional<log_position> synced);
  [[nodiscard]] result<bool> is_unbegun(std::uint64_t number) const;
  status load_file(std::uint64_t number, bool is_last, log_replay& into);
  status check_header(std::string_view file, std::uint64_t number);
  status resume_writing(std::optional<std::uint64_t> unbegun);
  status put(std::string& record);
  status begin_file(std::size_t record_bytes);
  result<file_ptr> next_file(std::size_t size_bytes_min);
  void prepare_next();
  void drop_files_before(log_index begins);

  const std::string folder_;
  log_disk& disk_;
  const sizes sizes_;
  const descriptor lock_;
  contents contents_;
  raft::hard_state hard_;
  raft::snapshot_meta start_;
  log_index last_;
  std::map<std::uint64_t, log_index> ended_;  ///< files before the current one: highest index
  file_ptr current_;
  log_index highest_;  ///< in it
  std::future<result<file_ptr>> next_;
  std::string record_;
  std::function<void(log_position)> report_sync_;
  bool had_torn_end_ = false;
  log_index last_before_first_file_;  ///< the log must be compacted up to this entry
};

}  // namespace muster::storage
