#include "actors/instances/recovery/positions.hpp"

#include "actors/instances/recovery/file_comparison.hpp"
#include "actors/instances/recovery/lost.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/file_positions.hpp"
#include "storage/instances/position_files.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/shared_map.hpp"

#include <atomic>
#include <unistd.h>

namespace muster::instances {

namespace {

/// The directories of the instances that have passed all checks of a start in this run. Records and
/// disks are set back while musterd is stopped, so the slower checks need not be repeated.
storage::shared_map<std::string, bool>& started_instances() {
  static storage::shared_map<std::string, bool> all;
  return all;
}

/// An object of this member and the comparison of its files, from one view.
struct compared_object {
  acting_member me;
  object row;
  file_comparison found;

  [[nodiscard]] bool has_news() const {
    return found.is_ahead || found.fault != fault_of(*me.view, row);
  }
};

/// Returns nothing if the object has no position on this member, or its pool is unavailable.
std::optional<compared_object> compare_now(const position_access& with, const row_key& of,
                                           bool searches_pools = false) {
  auto me = with.acting();
  const auto row = me ? me->view->get(of) : nullptr;
  if (!row || !has_file_position(*me->view, me->self, *row) ||
      !with.check_pool(pool_of_files(*me->view, *row)))
    return std::nullopt;
  auto found = compare_files(*me->view, *row, with.data_dir);
  const auto* i = std::get_if<instance>(row.get());
  if (i && found.fault != file_fault::newer &&
      (searches_pools || fault_of(*me->view, *row) == file_fault::newer))
    if (const auto later = find_later_generation(*i, with.data_dir))
      found = {file_fault::newer, true, false,
               "The cluster's records were set back. They name the files in " +
                   directory_of(*me->view, *row, with.data_dir) +
                   ", but the instance has since moved to " + later->directory};
  return compared_object{*std::move(me), *row, std::move(found)};
}

/// Returns true only once in each run: the ids need to be skipped once for each rollback.
bool is_first_sign_of_lost_records() {
  static std::atomic<bool> was_seen = false;
  return !was_seen.exchange(true);
}

status advance(const position_access& with, const compared_object& now) {
  const auto& s = *now.me.view;
  const auto id = head_of(now.row).id;
  const auto directory = directory_of(s, now.row, with.data_dir);
  auto files = load_position(directory).value_or(stored_position{});
  if (files.of != id) files = {id};
  files.current = std::max(files.current, last_position_of(s, id).position) + 1;
  if (const auto who = load_container_identity(directory);
      who && table_of(now.row) == table::instance)
    files.has_tree = files.has_tree || !std::get<instance>(now.row).tree.empty() ||
                     ::access((directory + "/" + tree_name({}, who->how)).c_str(), F_OK) == 0;
  log_index noted;
  note_record(s, now.row, directory, noted);
  MUSTER_TRY(store_position(directory, files));
  MUSTER_TRY(with.write(record_position{key_of(now.row), lineage_of(now.row), files.current,
                                        version_of(s, now.row), file_fault::none, now.found.message,
                                        now.found.is_ahead && is_first_sign_of_lost_records()}));
  files.confirmed = files.current;
  return store_position(directory, files);
}

bool is_advance_due(const compared_object& now, position_step step) {
  if (!now.found.has_files || now.found.fault != file_fault::none) return false;
  if (now.found.is_ahead) return true;
  const auto recorded = position_of(*now.me.view, now.row);
  if (recorded && !recorded->newer_replicas.empty()) return false;
  return step == position_step::advance ||
         (step == position_step::follow &&
          (!recorded || recorded->version != version_of(*now.me.view, now.row)));
}

storage::resource_lock lock_position(const row_key& of) {
  return {storage::lock_kind::file_position, std::to_string(of.id.value),
          storage::brief_lock_timeout};
}

/// Returns whether the position has advanced.
result<bool> update_one(const position_access& with, const row_key& of, position_step step,
                        bool searches_pools = false) {
  const auto alone = lock_position(of);
  MUSTER_TRY(alone);
  auto now = compare_now(with, of, searches_pools);
  if (now && now->has_news()) {
    MUSTER_TRY(with.readable());  // outdated records look like records that were set back
    now = compare_now(with, of, searches_pools);
  }
  if (!now) return false;
  if (is_advance_due(*now, step)) {
    MUSTER_TRY(advance(with, *now));
    return true;
  }
  const auto fault = now->found.fault;
  if (now->has_news())
    MUSTER_TRY(
        with.write(record_position{of,
                                   lineage_of(now->row),
                                   0,
                                   {},
                                   fault,
                                   now->found.message,
                                   fault == file_fault::newer && is_first_sign_of_lost_records()}));
  return false;
}

status update_volumes_of(const position_access& with, const row_key& of, position_step step) {
  const auto me = with.acting();
  const auto row = me ? me->view->row<instance>(of.project, of.id) : std::nullopt;
  if (!row || row->owner != me->self) return ok();
  for (const auto& v : volumes_of(*me->view, *row))
    MUSTER_TRY(update_one(with, key_of(v.row), step));
  return ok();
}

/// Returns whether the operation gives the instance other files, and so ends most disagreements.
bool replaces_files(const orders::any& what) {
  const auto* remake = std::get_if<orders::remake>(&what);
  return std::holds_alternative<orders::restore>(what) ||
         (remake && remake->wish->how != remake_request::files::in_another_pool);
}

}  // namespace

position_access position_access_of(const instances_settings& with) {
  return {with.data_dir, with.acting, with.readable,
          [&with](command_body body) -> status {
            MUSTER_TRY(with.write(std::move(body), {}, "position"));
            return ok();
          },
          [&with](const std::string& pool) { return with.drivers.store->check_pool(pool); }};
}

status update_position(const position_access& with, const row_key& of, position_step step) {
  MUSTER_TRY(update_one(with, of, step));
  return ok();
}

status update_positions(const position_access& with, const row_key& of, position_step step) {
  const auto has_advanced = update_one(with, of, step);
  MUSTER_TRY(has_advanced);
  return update_volumes_of(with, of,
                           *has_advanced ? position_step::advance : position_step::compare);
}

bool follow_idle_instance(const position_access& with, const instance& row) {
  {
    // An operation that holds the lock brings the position up to date itself.
    const auto alone = storage::resource_lock::if_free(storage::lock_kind::file_position,
                                                       std::to_string(row.head.id.value));
    const auto now = alone ? compare_now(with, key_of(row)) : std::nullopt;
    if (now && now->has_news()) return false;
    if (!now || !is_advance_due(*now, position_step::follow) || !advance(with, *now)) return true;
  }
  ignore_error(update_volumes_of(with, key_of(row), position_step::advance),
               "the volumes advance again with the instance's next change");
  return true;
}

status check_in_position(const position_access& with, const row_key& of) {
  const auto me = with.acting();
  const auto row = me ? me->view->row<instance>(of.project, of.id) : std::nullopt;
  if (!row) return ok();
  MUSTER_TRY(check_nothing_held(*me->view, *row));
  std::vector<row_key> all{of};
  for (const auto& v : volumes_of(*me->view, *row)) all.push_back(key_of(v.row));
  for (const auto& key : all) {
    const auto has_fault = [&] {
      const auto now = compare_now(with, key);
      return now && now->found.fault != file_fault::none;
    };
    if (!has_fault()) continue;
    const auto alone = lock_position(key);  // the position may have been advancing
    MUSTER_TRY(alone);
    if (has_fault())
      return fail(errc::changed,
                  "The instance's files do not match the cluster's record: see \"muster status\"");
  }
  return ok();
}

status check_files_before(const instances_settings& with, const order& what, const instance& row) {
  const bool starts = orders::is_one_of<orders::start, orders::restart>(what.what);
  if (!starts && !orders::is_one_of<orders::snapshot, orders::restore, orders::remake, orders::send,
                                    orders::maintain>(what.what))
    return ok();
  const auto access = position_access_of(with);
  const auto directory = container_directory(with.data_dir, row.head.id);
  const bool is_first = !started_instances().get(directory);
  MUSTER_TRY(update_one(access, what.key, position_step::compare, starts && is_first));
  MUSTER_TRY(update_volumes_of(access, what.key, position_step::compare));
  if (std::holds_alternative<orders::maintain>(what.what)) return ok();
  const bool is_cold = with.drivers.processes->pid_of(row.head.id) == 0;
  if (starts && is_first && is_cold && with.check_replicas) MUSTER_TRY(with.check_replicas(row));
  const auto me = with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  if (replaces_files(what.what))
    return fault_of(*me->view, row) == file_fault::newer ? check_not_held(*me->view, row) : ok();
  MUSTER_TRY(check_nothing_held(*me->view, row));
  if (starts && is_cold) started_instances().put(directory, true);
  return ok();
}

void note_missing_files_after(const instances_settings& with, const order& failed) {
  if (!std::holds_alternative<orders::start>(failed.what)) return;
  const auto access = position_access_of(with);
  const auto now = compare_now(access, failed.key);
  if (!now || position_of(*now->me.view, now->row)) return;
  const auto directory = container_directory(with.data_dir, failed.key.id);
  const auto who = load_container_identity(directory);
  if (who || who.error().code != errc::not_found) return;
  const auto active = with.drivers.store->activate_root(
      container_of(*now->me.view, std::get<instance>(now->row), with.data_dir));
  if (active || active.error().code != errc::not_found) return;
  warn_on_error(access.write(record_position{.key = failed.key,
                                             .lineage = lineage_of(now->row),
                                             .fault = file_fault::missing,
                                             .message = describe_missing(directory)}),
                "Failed to record that " + directory + " is missing");
}

void advance_positions_after(const instances_settings& with, const order& what) {
  const auto directory = container_directory(with.data_dir, what.key.id);
  if (std::holds_alternative<orders::remove>(what.what)) started_instances().erase(directory);
  if (std::holds_alternative<orders::create>(what.what)) started_instances().put(directory, true);
  if (!orders::is_one_of<orders::start, orders::stop, orders::restart, orders::snapshot,
                         orders::restore, orders::remake>(what.what))
    return;
  // A launch or a failover does not wait for the first position, which the upkeep records.
  const auto me = with.acting();
  const auto row = me ? me->view->get(what.key) : nullptr;
  if (!row || (std::holds_alternative<orders::start>(what.what) && !position_of(*me->view, *row)))
    return;
  ignore_error(update_positions(position_access_of(with), what.key, position_step::follow),
               "the upkeep advances the position");
}

}  // namespace muster::instances
