#include "actors/instances/transfer/carrying.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/instances/snapshots/upkeep.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/trash.hpp"
#include "storage/instances/vm_files.hpp"
#include "storage/owners/hanging_pools.hpp"

#include <ctime>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr int attempts_max = 10;

/// Somebody may have changed what does not matter to its files meanwhile.
status hand_over(const subject& of, const transfer_request& parcel, const string_map& volumes) {
  for (int attempt = 1;; ++attempt) {
    const auto me = of.with.acting();
    const auto row = me ? me->view->row<instance>(of.row.head.project, of.row.head.id)
                        : std::optional<instance>{};
    if (!row) return fail(errc::not_found, "Instance not found");
    if (row->generation != of.row.generation || row->tree != of.row.tree)
      return fail(errc::changed, "the instance was changed while its files were being transferred");
    // Who throws them away changes the record first, so the entry below would be refused.
    if (auto there = parcel.is_there(); !there) return there;
    const auto done =
        of.with.write(carry_instance{key_of(*row), parcel.owner, row->head.modified, volumes},
                      of.what.who, of.what.trace);
    if (done) return ok();
    if (done.error().code != errc::changed || attempt == attempts_max) return done.error();
    if (auto fresh = of.with.readable(); !fresh) return fresh;
  }
}

/// After so long nobody writes any more that they are there: see `hand_over`.
constexpr std::time_t left_after_s = 900;
/// No move can continue for an instance that has been deleted.
constexpr std::time_t deleted_left_after_s = 60;

/// Returns the directories of the instances whose pools do not hang.
std::vector<std::filesystem::directory_entry> answering_directories(const std::string& data_dir) {
  const auto hanging = storage::hanging_pools(data_dir);
  std::vector<std::filesystem::directory_entry> all;
  std::error_code failed;
  for (const auto& entry :
       std::filesystem::directory_iterator(containers_directory(data_dir), failed))
    if (const auto id = container_of_name(entry.path().filename().string());
        id && (hanging.empty() || !hanging.contains(pool_of(data_dir, id))))
      all.push_back(entry);
  return all;
}

std::vector<object_id> left_arrivals(const std::string& data_dir, const state_view& s) {
  std::vector<object_id> all;
  for (const auto& entry : answering_directories(data_dir)) {
    const auto id = container_of_name(entry.path().filename().string());
    struct stat about{};
    if (!id || ::stat(entry.path().c_str(), &about) != 0) continue;
    const bool exists = s.is_referred<instance>(by_id(table::instance, id));
    if (std::time(nullptr) - about.st_mtim.tv_sec >=
            (exists ? left_after_s : deleted_left_after_s) &&
        holds_nothing_own(entry.path().string()))
      all.push_back(id);
  }
  return all;
}

const auto this_run_began = std::filesystem::file_time_type::clock::now();

/// A machine that waits here for a move which nobody goes on with ends, and can never be taken
/// over.
void end_left_machines(const instances_settings& with) {
  constexpr std::chrono::seconds forgotten_after{20};  // whoever sends it touches its directory
  const auto left_before =
      std::max(this_run_began, std::filesystem::file_time_type::clock::now() - forgotten_after);
  std::error_code failed;
  for (const auto& entry : answering_directories(with.data_dir)) {
    const auto id = container_of_name(entry.path().filename().string());
    if (!id || !vms::has_incoming(entry.path()) ||
        std::filesystem::last_write_time(entry.path(), failed) >= left_before)
      continue;
    const auto of_another = [&]() -> std::optional<instance> {
      const auto me = with.acting();
      if (me)
        for (auto& row : me->view->referring<instance>(by_id(table::instance, id)))
          if (row.owner != me->self) return row;
      return std::nullopt;
    };
    const auto row = of_another();
    if (row &&
        with.write(want_instance{key_of(*row), row->wanted, {}, row->resume}, {}, "reconcile") &&
        of_another())
      vms::abandon_incoming(with.data_dir, id);
  }
}

/// Folders of it, and what they are called there.
result<std::vector<std::pair<std::string, std::string>>> trees_of(const subject& of,
                                                                  const transfer_request& parcel) {
  const auto who = load_container_identity(container_directory(of.with.data_dir, of.row.head.id));
  if (!who) return who.error();
  const auto me = of.with.acting();
  if (!me) return fail(errc::unavailable, "this server is not currently an active cluster member");
  const auto own = tree_name(of.box, who->how);
  std::vector<std::pair<std::string, std::string>> all{
      {own, parcel.own_tree.empty() ? own : parcel.own_tree}};
  if (parcel.with_snapshots)
    for (const auto& one : me->view->all<instance_snapshot>(project_id{of.row.head.id.value}))
      all.emplace_back(snapshot_tree(one), snapshot_tree(one));
  return all;
}

status send_differences(const subject& of, const transfer_request& parcel,
                        const std::vector<std::pair<std::string, std::string>>& trees) {
  const box::send_tree_changes request{container_directory(of.with.data_dir, of.row.head.id),
                                       parcel.list, trees};
  int exit_code = 0;
  auto sent = box::run_into(request, std::chrono::minutes(2), parcel.take, &exit_code);
  if (exit_code != 0) (void)parcel.take({}).ok();  // else the receiver waits for the rest
  return sent;
}

/// What runs stands still only while its files are copied, not while they are on their way.
status send_copy(const subject& of, const transfer_request& parcel) {
  const auto& drivers = of.with.drivers;
  auto all = trees_of(of, parcel);
  if (!all) return all.error();
  auto& trees = *all;
  const auto& take = parcel.take;
  const bool runs = drivers.processes->pid_of(of.row.head.id) != 0;
  if (runs) {
    trees.front().first = "tree-" + std::to_string(wall_ms());
    if (auto kept = drivers.store->copy_files(of.box, trees.front().first); !kept) return kept;
  }
  fault_point("send.before_copy");
  auto sent = parcel.list.empty() ? drivers.store->send(of.box, trees, take)
                                  : send_differences(of, parcel, trees);
  if (sent) sent = take({});
  if (runs) (void)drivers.store->drop(of.box, {trees.front().first}).ok();
  return sent;
}

status send_all(const subject& of, const transfer_request& parcel) {
  const auto trees = trees_of(of, parcel);
  if (!trees) return trees.error();
  auto sent = of.with.drivers.store->send(of.box, *trees, parcel.take);
  return sent ? parcel.take({}) : sent;
}

}  // namespace

status send_away(const subject& of, const transfer_request& parcel) {
  if (of.row.status == instance_status::creating)
    return fail(errc::busy, "The instance is being created");
  if (!has_same_files(of.row, parcel.of))
    return fail(errc::changed, "the instance was changed while the request was queued: try again");
  if (parcel.live) return parcel.live();
  if (parcel.owner == member_id{}) return send_copy(of, parcel);
  if (of.row.wanted != power::stopped || of.with.drivers.processes->pid_of(of.row.head.id) != 0)
    return fail(errc::bad_request, "Instance must be stopped to be moved statelessly");
  const auto shut =
      of.with.drivers.store->block_file_access(of.row.head.id);  // what came later would be lost
  string_map volumes;
  if (parcel.bring) {
    auto brought = parcel.bring();
    if (!brought) return brought.error();
    volumes = *std::move(brought);
  } else if (auto sent = send_all(of, parcel); !sent) {
    return sent;
  }
  fault_point("move.before_record");
  auto done = hand_over(of, parcel, volumes);
  fault_point("move.after_record");
  return done;
}

status check_arrived(const subject& of) {
  const auto directory = container_directory(of.with.data_dir, of.row.head.id);
  const auto who = load_container_identity(directory);
  const auto arrived = directory + "/" + arrived_name;
  if (::access(arrived.c_str(), F_OK) == 0 ||
      (who && ::access((directory + "/" + tree_name(of.box, who->how)).c_str(), F_OK) == 0))
    return ok();
  return fail(errc::refused,
              "the instance's files have not arrived on this member: missing " + arrived);
}

void drop_left_arrivals(const instances_settings& with, const acting_member& me) {
  end_left_machines(with);
  for (const auto id : left_arrivals(with.data_dir, *me.view)) {
    const auto directory = container_directory(with.data_dir, id);
    const auto alone = container_lock::take(directory, container_lock::when_held::refuse);
    if (!alone) continue;
    const auto rows = me.view->referring<instance>(by_id(table::instance, id));
    if (!rows.empty() &&
        (rows[0].owner == me.self ||
         !with.write(want_instance{key_of(rows[0]), rows[0].wanted, {}, rows[0].resume}, {},
                     "reconcile")))
      continue;
    vms::abandon_incoming(with.data_dir, id);
    with.log("Moving " + container_directory(with.data_dir, id) +
             " to the trash: the move of its instance to this member was not completed");
    if (auto moved = move_to_trash(with.data_dir, id); !moved) with.log(moved.error().detail);
  }
}

}  // namespace muster::instances
