#include "actors/node/stores/member_stores.hpp"

#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/log_lines.hpp"
#include "storage/data_layout.hpp"
#include "storage/log/log_salvage.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/snapshots/snapshot_files.hpp"

#include <filesystem>

namespace muster::node {

namespace {

log_index last_index_of(const raft::snapshot_meta& start, const std::vector<raft::entry>& entries) {
  return start.index + entries.size();
}

bool is_only_voter(const raft::start_state& start, member_id self) {
  const auto& members = raft::members_of(start);
  return !members.is_joint() && members.voters == std::vector{self};
}

raft::start_plan plan_from(storage::raft_store::contents log, const raft::snapshot_meta& state) {
  return raft::plan_start(log.hard, std::move(log.start), std::move(log.entries), state);
}

status open_intact_state(const std::string& data_dir, rocksdb::Env* env, member_stores& stores) {
  MUSTER_TRY(storage::prepare_state(data_dir));
  const auto directory = storage::state_directory(data_dir);
  if (const auto intact = storage::state_store::verify(directory, env); !intact) {
    if (intact.error().code != errc::corrupt) return intact;
    stores.state_damage = intact.error().detail;
    return ok();
  }
  auto state = storage::state_store::open(directory, env);
  MUSTER_TRY(state);
  stores.state = *std::move(state);
  return ok();
}

/// Plans the start from a log whose files have passed their checks. Closes the log if the state
/// proves that it has lost entries.
void plan_from_open_log(const std::string& data_dir, member_id self,
                        const raft::snapshot_meta& state, member_stores& stores) {
  auto contents = stores.log->take_contents();
  const auto last = last_index_of(contents.start, contents.entries);
  const auto applied = std::max(stores.mark->read().index, state.index);
  stores.plan = plan_from(std::move(contents), state);
  stores.matches_mark =
      !stores.log->had_torn_end() &&
      (stores.mark->read_synced() || (stores.mark->read().index && applied <= last));
  if (stores.plan.start.hard.is_repairing) {
    const auto stored = storage::read_file(data_dir + paths::log_damage);
    stores.log_damage = stored && !stored->empty() ? *stored : lost_entries_damage;
  } else if (last < applied && is_only_voter(stores.plan.start, self)) {
    // The only voter applies an entry only after it has synced the entry. Other members may apply
    // an entry that only the rest of a quorum has synced.
    stores.log_damage = "it ends at entry " + std::to_string(last.value) +
                        ", but this member has applied entry " + std::to_string(applied.value);
    stores.log.reset();
  }
}

void plan_from_damaged_log(const std::string& data_dir, const raft::snapshot_meta& state,
                           member_stores& stores) {
  auto salvaged =
      storage::salvage_log(data_dir + paths::raft_log, storage::log_disk::here(), state);
  const auto last = last_index_of(salvaged.contents.start, salvaged.contents.entries);
  if (salvaged.last_readable > last)
    stores.log_damage += "; entries up to " + std::to_string(salvaged.last_readable.value) +
                         " are readable, but cannot be applied without entry " +
                         std::to_string(last.value + 1);
  stores.plan = plan_from(std::move(salvaged.contents), state);
}

std::string unused_repair_directory(const std::string& data_dir) {
  std::error_code failed;
  for (std::uint64_t number = 1;; ++number)
    if (auto path = data_dir + paths::before_repair + std::to_string(number);
        !std::filesystem::exists(path, failed))
      return path;
}

status replace_damaged_state(const std::string& data_dir, const std::string& kept,
                             const std::string& damage) {
  const auto directory = storage::state_directory(data_dir);
  MUSTER_TRY(preserve_files(directory, kept + paths::state));
  MUSTER_TRY(storage::drop_replaced(data_dir));
  // One rename discards the state, because a half-deleted state could pass for an older one. The
  // next `prepare_state` deletes the renamed directory.
  std::error_code failed;
  std::filesystem::rename(directory, storage::outgoing_directory(data_dir, 0), failed);
  if (failed) return fail(errc::refused, "cannot move " + directory + ": " + failed.message());
  log_line(
      log_part::state, log_level::warning,
      "The cluster state of this member is damaged (" + damage + "), and was moved to " + kept);
  return storage::sync_directory(storage::state_root(data_dir));
}

status replace_damaged_log(const std::string& data_dir, const std::string& kept,
                           const member_stores& found) {
  const auto directory = data_dir + paths::raft_log;
  auto& disk = storage::log_disk::here();
  const bool has_files = !storage::log_file::numbers_in(disk, directory).empty();
  if (has_files) MUSTER_TRY(preserve_files(directory, kept + paths::raft_log));
  MUSTER_TRY(storage::sync_directory(data_dir));  // the directory of the log may be new
  MUSTER_TRY(storage::write_file_durably(
      data_dir + paths::log_damage,
      found.log_damage + (has_files ? "; the damaged files are kept in " + kept : "")));
  fault_point("repair.before_new_log");
  const auto& start = found.plan.start;
  return storage::raft_store::replace(directory, disk, {},
                                      {start.hard, start.snapshot, start.entries},
                                      found.mark->read_synced().value_or(storage::log_position{}));
}

status replace_damaged_stores(const std::string& data_dir, const member_stores& found) {
  const auto kept = unused_repair_directory(data_dir);
  if (!found.log) MUSTER_TRY(replace_damaged_log(data_dir, kept, found));
  return found.state ? ok() : replace_damaged_state(data_dir, kept, found.state_damage);
}

/// Keeps the directories that were created after an older copy of the only voter's log was made.
/// Any other member gets their records back from the leader.
result<member_stores> keep_later_directories(const std::string& data_dir, member_id self,
                                             member_stores stores) {
  const auto& start = stores.plan.start;
  if (is_only_voter(start, self) &&
      storage::has_provenance_beyond(data_dir, last_index_of(start.snapshot, start.entries).value))
    MUSTER_TRY(storage::begin_new_lineage(data_dir));
  return stores;
}

}  // namespace

result<member_stores> inspect_stores(const std::string& data_dir, const storage::identity& who,
                                     rocksdb::Env* env) {
  member_stores stores;
  stores.mark = std::make_shared<const storage::applied_mark>(data_dir, who);
  // A member's first log record is synced before its identity is stored, so the log must exist.
  auto log = storage::raft_store::open(
      data_dir + paths::raft_log, stores.mark->read_synced().value_or(storage::log_position{}));
  if (!log && log.error().code != errc::corrupt) return log.error();
  MUSTER_TRY(open_intact_state(data_dir, env, stores));
  const auto state = stores.state ? stores.state->meta() : raft::snapshot_meta{};
  if (log) {
    stores.log = *std::move(log);
    plan_from_open_log(data_dir, who.member, state, stores);
  } else {
    stores.log_damage = log.error().detail;
  }
  if (!stores.log) plan_from_damaged_log(data_dir, state, stores);
  return stores;
}

result<member_stores> open_member_stores(const std::string& data_dir, const storage::identity& who,
                                         rocksdb::Env* env) {
  {
    auto found = inspect_stores(data_dir, who, env);
    MUSTER_TRY(found);
    if (found->log && found->state)
      return keep_later_directories(data_dir, who.member, *std::move(found));
    if (const auto replaced = replace_damaged_stores(data_dir, *found); !replaced)
      return fail(errc::refused,
                  "Failed to set the damaged Raft log or state of this member aside: " +
                      replaced.error().detail +
                      ". Check the disk and its free space, and start musterd again");
  }
  auto replaced = inspect_stores(data_dir, who, env);
  if (!replaced || (replaced->log && replaced->state)) return replaced;
  return fail(errc::corrupt,
              "The files that replace the damaged Raft log or state are damaged too (" +
                  (replaced->state ? replaced->log_damage : replaced->state_damage) +
                  "). Check the disk, and start musterd again");
}

status preserve_files(const std::string& from, const std::string& to) {
  using options = std::filesystem::copy_options;
  std::error_code failed;
  std::filesystem::create_directories(to, failed);
  if (!failed) std::filesystem::permissions(to, std::filesystem::perms::owner_all, failed);
  if (!failed)
    std::filesystem::copy(from, to, options::recursive | options::create_hard_links, failed);
  if (failed) {
    std::filesystem::copy(from, to, options::recursive | options::skip_existing, failed);
    const storage::descriptor copy(::open(to.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!failed && ::syncfs(copy.fd) != 0) failed.assign(errno, std::generic_category());
  }
  if (failed)
    return fail(errc::refused, "cannot copy " + from + " to " + to + ": " + failed.message());
  const auto parent = std::filesystem::path(to).parent_path();
  for (const auto& directory : {std::filesystem::path(to), parent, parent.parent_path()})
    MUSTER_TRY(storage::sync_directory(directory));
  return ok();
}

}  // namespace muster::node
