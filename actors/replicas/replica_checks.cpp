#include "actors/replicas/replica_checks.hpp"

#include "actors/replicas/replica_tracker.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "storage/threads/shared_map.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <format>

namespace muster::replicas {

namespace {

constexpr std::chrono::seconds replica_check_timeout{1};
constexpr std::chrono::seconds replica_setup_time_max{3};

/// The members that have not answered lately. Only the first of many starts waits for them.
storage::shared_map<member_id, bool>& silent_replica_members() {
  static storage::shared_map<member_id, bool> all(std::chrono::seconds(20));
  return all;
}

/// The members that have lately answered with errors for too long. Further starts ask them only
/// once.
storage::shared_map<member_id, bool>& unready_replica_members() {
  static storage::shared_map<member_id, bool> all(std::chrono::seconds(20));
  return all;
}

/// Returns the generation of the instance's files on this member, or nothing without such files.
std::optional<std::uint64_t> generation_on_disk(const std::string& directory, const instance& i) {
  const auto who = instances::load_container_identity(directory);
  return who && who->instance == i.uuid ? std::optional(who->generation) : std::nullopt;
}

std::string describe_newer_replica(const state_view& s, const instance& i,
                                   const instances::reported_replica& replica, bool has_diverged) {
  const auto name_of_member = [&](member_id id) {
    return s.row<member>({}, {id.value}).value_or(member{}).name;
  };
  return std::format(
      "The replica on {} has a sync, {} s old when it was found, that the files on {} lack: those "
      "files were set back{}",
      name_of_member(replica.on), replica.age_ms / 1000, name_of_member(i.owner),
      has_diverged ? ". The instance has run on them since, so each state has writes of its own"
                   : "");
}

std::vector<member> members_to_ask(const context& ctx, const state_view& s, const instance& i) {
  std::vector<member> all;
  for (const auto id : i.holders) {
    auto m = s.row<member>({}, {id.value});
    const bool is_down =
        m && (is_lost(*m) ||
              s.row<member_standing>({}, m->head.id).value_or(member_standing{}).is_offline);
    if (m && (ctx.online().contains(id) || !is_down) && !silent_replica_members().get(id))
      all.push_back(*std::move(m));
  }
  return all;
}

/// Checks that the member `on` has not used up its replica by taking the instance over, in a part
/// of the history that the records lack. Otherwise holds the instance, which is to continue on that
/// member.
/// @errors errc::refused: the instance is held; errc::conflict: the member has to be asked again
status check_no_later_files(const context& ctx, const state_view& s, const instance& i,
                            member_id on, std::uint64_t generation, bool has_diverged) {
  const auto m = s.row<member>({}, {on.value});
  const bool is_noted =
      std::ranges::contains(position_of(s, i).value_or(file_position{}).newer_replicas, on);
  if (!m || (!is_noted && !std::ranges::contains(i.seeded, on))) return ok();
  const auto later =
      ctx.peers()
          .query_each(
              {*m}, [&](const member&) { return calls::find_later_files{rpc::ref_of(i)}; },
              replica_check_timeout)
          .front();
  if (!later)
    return fail(errc::conflict,
                m->name + " has not said which files it has: " + later.error().detail);
  if (later->generation <= generation) return ok();
  // Each state has writes of its own, so the member keeps its files as a copy.
  if (!is_noted && has_diverged)
    return fail(errc::conflict, m->name + " has yet to set aside its files from before a rollback");
  const auto text =
      "The cluster's records were set back to a time before the instance continued on " + m->name +
      ". To continue from those later files, run \"incus admin recover\" on " + m->name;
  if (!is_noted)
    MUSTER_TRY(ctx.submit(internal_caller("replica"),
                          note_newer_replica{key_of(i), lineage_of(i), on, false, text}));
  return fail(errc::refused, text);
}

/// Returns the members that have answered, and whose replicas were compared.
result<std::vector<member_id>> compare_replicas_on(const context& ctx, const instance& i,
                                                   const std::vector<member>& asked) {
  const auto said = ctx.peers().query_each(
      asked, [&](const member&) { return calls::describe_replica{rpc::ref_of(i)}; },
      replica_check_timeout);
  std::vector<member_id> all;
  for (std::size_t n = 0; n < asked.size(); ++n) {
    if (!said[n]) continue;
    const auto on = asked[n].id();
    const auto compared = compare_replica(ctx, i, on, read_description(*said[n], on).whole);
    if (compared || compared.error().code == errc::refused)
      all.push_back(on);
    else if (compared.error().code != errc::conflict)
      return compared.error();
  }
  return all;
}

/// Checks that no replica member has a newer replica or later files.
status check_nothing_newer_noted(const context& ctx, const instance& i) {
  MUSTER_TRY(compare_reachable_replicas(ctx, i));
  if (position_of(*ctx.server().local_view(), i).value_or(file_position{}).newer_replicas.empty())
    return ok();
  return fail(errc::refused, "the instance already waits for a newer state: see \"muster status\"");
}

/// Returns whether the instance may have run since the replica's sync. The sync history cannot
/// tell, because a start checks only the replicas that the record lists.
bool may_have_run_since(const state_view& s, const instance& i,
                        const instances::reported_replica& replica) {
  return check_nothing_held(s, i).ok() &&
         (i.wanted != power::stopped || i.head.modified_ms + replica.age_ms > wall_ms());
}

}  // namespace

instances::position_access position_access_of(const context& ctx) {
  return {ctx.server().data_dir(), [&ctx] { return ctx.server().acting(); },
          [&ctx] { return ctx.server().wait_readable(); },
          [&ctx](command_body body) -> status {
            MUSTER_TRY(ctx.submit(internal_caller("position"), std::move(body)));
            return ok();
          },
          [&ctx](const std::string& pool) { return ctx.drivers().store->check_pool(pool); }};
}

status compare_replica(const context& ctx, const instance& i, member_id on,
                       const std::optional<instances::reported_replica>& replica) {
  const auto s = ctx.server().local_view();
  if (!supports(*s, feature::surviving_disks)) return ok();
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  const auto generation = generation_on_disk(directory, i);
  if (!generation) return fail(errc::not_found, "the instance's files are not on this member");
  const auto history = instances::load_sync_history(directory, i.head.id, *generation);
  MUSTER_TRY(history);
  const bool is_unexpected = replica && !std::ranges::contains(i.holders, on);
  // This replica is from a lost failover or move, whose target may still have later files.
  if (is_unexpected && replica->of.generation > std::max(*generation, i.generation))
    MUSTER_TRY(check_nothing_newer_noted(ctx, i));
  const bool has_diverged = history->unverified.contains(on) ||
                            ctx.drivers().processes->pid_of(i.head.id) != 0 ||
                            (is_unexpected && may_have_run_since(*s, i, *replica));
  if (!replica)
    MUSTER_TRY(
        check_no_later_files(ctx, *s, i, on, std::max(*generation, i.generation), has_diverged));
  const bool is_newer =
      replica && !includes_sync(*history, {std::max(*generation, i.generation), i.tree}, *replica);
  const auto recorded = position_of(*s, i).value_or(file_position{});
  const bool was_newer = std::ranges::count(recorded.newer_replicas, on) != 0;
  if (!is_newer && history->unverified.contains(on))
    MUSTER_TRY(instances::change_sync_history(directory, i.head.id, *generation,
                                              [on](auto& next) { next.unverified.erase(on); }));
  if (is_newer != was_newer || (is_newer && has_diverged && !recorded.has_diverged)) {
    MUSTER_TRY(ctx.submit(
        internal_caller("replica"),
        note_newer_replica{key_of(i), lineage_of(i), on, has_diverged,
                           is_newer ? describe_newer_replica(*s, i, *replica, has_diverged) : ""}));
  }
  if (!is_newer) return ok();
  return fail(errc::refused,
              "the replica has writes that the instance's files lack: see \"muster status\"");
}

result<std::vector<member_id>> compare_reachable_replicas(const context& ctx, const instance& i) {
  auto left = i.holders;
  auto asked = members_to_ask(ctx, *ctx.server().local_view(), i);
  // After a boot of all servers, a member answers with an error until it has set up its pools.
  const auto retry_until = clock::now() + replica_setup_time_max;
  while (!asked.empty()) {
    const auto began = clock::now();
    const auto compared = compare_replicas_on(ctx, i, asked);
    MUSTER_TRY(compared);
    const bool has_timed_out = clock::now() - began >= replica_check_timeout;
    const bool is_overdue = clock::now() >= retry_until;
    for (const auto on : *compared) std::erase(left, on);
    std::erase_if(asked, [&](const member& m) {
      if (std::ranges::contains(*compared, m.id())) return true;
      const bool is_silent = !ctx.online().contains(m.id());
      if (is_silent) silent_replica_members().put(m.id(), true);
      if (is_overdue) unready_replica_members().put(m.id(), true);
      return is_silent || has_timed_out || unready_replica_members().get(m.id());
    });
    if (!asked.empty()) storage::pause(std::chrono::milliseconds(100), "the pool of a replica");
  }
  return left;
}

status check_replicas_before_start(const context& ctx, const instance& i) {
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  const auto generation = generation_on_disk(directory, i);
  if (i.holders.empty() || !generation ||
      !supports(*ctx.server().local_view(), feature::surviving_disks))
    return ok();
  // A sync of this run has compared the replica already.
  auto unknown = i;
  for (const auto& [on, progress] : ctx.replicas().find(i.head.id))
    if (progress.as_of && progress.failed.empty()) std::erase(unknown.holders, on);
  const auto left = compare_reachable_replicas(ctx, unknown);
  MUSTER_TRY(left);
  if (!check_nothing_held(*ctx.server().local_view(), i)) return ok();  // the instance stays down
  warn_on_error(
      instances::change_sync_history(directory, i.head.id, *generation,
                                     [&](instances::sync_history& next) {
                                       next.unverified.insert(left->begin(), left->end());
                                     }),
      "Failed to record that instance " + i.name + " starts without a check of all its replicas");
  return ok();
}

}  // namespace muster::replicas
