#include "actors/replicas/sync_strategies.hpp"

#include "actors/host/process/box_client.hpp"
#include "actors/replicas/piped_thread.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "storage/threads/shared_map.hpp"

#include <algorithm>

namespace muster::replicas {

namespace {

/// Fails if a running sync has passed its deadline, or if the instance's files or replica members
/// have changed. Continuing would delay the next sync, and might read files that are being deleted.
/// @param checked_at the log index at the previous check; updated by this call
status check_still_wanted(const context& ctx, const replication_source& r, const member& to,
                          log_index& checked_at) {
  if (r.purpose != move_sync_phase::replicas) return ok();
  if (clock::now() > r.deadline)
    return fail(errc::timed_out, "The sync did not finish in time: follow it with `muster status`");
  const auto s = ctx.server().local_view();
  if (std::exchange(checked_at, s->applied()) == s->applied()) return ok();
  const auto now = s->row<instance>(r.row.head.project, r.row.head.id);
  if (now && instances::file_lineage{now->generation, now->tree} == r.next.of &&
      std::count(now->holders.begin(), now->holders.end(), to.id()) != 0)
    return ok();
  return fail(errc::changed,
              "The sync was cancelled because the instance or its replica members changed");
}

/// Converts times of this member's clock to the clocks of replica members. A replica member reads
/// its clock before its answer arrives here, so a converted time can only err towards the past, and
/// a replica never looks newer than it is.
class member_clocks {
public:
  void record(member_id of, std::uint64_t its_ms) { readings_.put(of, {its_ms, clock::now()}); }
  /// Returns the local time `when` by the member's clock, in milliseconds; 0 if the member does not
  /// report its clock.
  std::uint64_t translate(member_id of, clock::time_point when) {
    const auto [its_ms, received] = readings_.get(of);
    if (its_ms == 0) return 0;
    const auto later_ms = std::chrono::floor<std::chrono::milliseconds>(when - received).count();
    return static_cast<std::uint64_t>(
        std::max<std::int64_t>(static_cast<std::int64_t>(its_ms) + later_ms, 0));
  }

private:
  storage::shared_map<member_id, std::pair<std::uint64_t, clock::time_point>> readings_;
};

member_clocks& replica_clocks() {
  static member_clocks all;
  return all;
}

calls::data_age age_for(const member& to, clock::time_point as_of) {
  const auto ago = std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - as_of);
  return {static_cast<std::uint64_t>(ago.count()), replica_clocks().translate(to.id(), as_of)};
}

}  // namespace

rpc::transfer_kind_now transfer_kind_of(const context& ctx, const replication_source& r,
                                        member_id to) {
  if (r.purpose != move_sync_phase::replicas) return {};
  return [&ctx, of = r.row.head.id, to] {
    return ctx.replicas().has_waiting_move(of, to) ? rpc::transfer_kind::move
                                                   : rpc::transfer_kind::sync;
  };
}

result<std::uint64_t> number_next_sync(const context& ctx, const replication_source& r,
                                       std::uint64_t above) {
  const auto by_clock = std::max(wall_ms(), above + 1);
  if (!supports(*ctx.server().local_view(), feature::surviving_disks)) return by_clock;
  auto counted = instances::next_sync_number(r.directory, r.row.head.id, r.next.of, above);
  // A full disk must not prevent a move, after which these files need no history.
  if (!counted && r.purpose != move_sync_phase::replicas) return by_clock;
  return counted;
}

status claim_store_of(const context& ctx, const replication_source& r) {
  return instances::claim_store(ctx.server().data_dir(), r.store, r.next.cluster, r.next.instance);
}

result<described_replica> query_replica_member(const context& ctx, const replication_source& r,
                                               const member& to, std::uint64_t still) {
  const std::chrono::seconds answer_within(r.purpose == move_sync_phase::replicas ? 2 : 10);
  const calls::describe_replica request{rpc::ref_of(r.row), still, age_for(to, r.as_of)};
  bool was_answered = false;
  const auto said = ctx.peers().call(
      {}, to, request, {.timeout = answer_within, .is_query = true, .was_answered = &was_answered});
  if (!said)
    return fail(
        errc::unavailable,
        "\"" + to.name + (was_answered ? "\": " + said.error().detail : "\" does not answer"));
  replica_clocks().record(to.id(), said->clock_ms);
  return read_description(*said, to.id());
}

result<std::vector<object_id>> confirm_to_replica_member(const context& ctx, const member& to,
                                                         std::vector<calls::unchanged_replica> all,
                                                         clock::time_point as_of) {
  auto reply = ctx.peers().call({}, to, calls::confirm_replicas{std::move(all), age_for(to, as_of)},
                                {.timeout = std::chrono::seconds(5), .is_query = true});
  MUSTER_TRY(reply);
  replica_clocks().record(to.id(), reply->clock_ms);
  return std::move(reply->accepted);
}

posted_sync post_sync(const context& ctx, const caller& by, const replication_source& r,
                      const member& to, const sync_source& source) {
  constexpr std::chrono::minutes send_silence_max{2};
  std::uint64_t bytes = 0;
  log_index checked_at{};
  const auto captured_ms = replica_clocks().translate(to.id(), r.as_of);
  const calls::receive_sync request{
      rpc::ref_of(r.row), r.pool, source.announced.bytes, {source.announced.age_ms, captured_ms}};
  const auto post =
      ctx.peers().begin_upload(by, to, request, {r.pool, transfer_kind_of(ctx, r, to.id())});
  int exit_code = -1;
  const auto pass_on = [&](std::string_view part) -> status {
    MUSTER_TRY(check_still_wanted(ctx, r, to, checked_at));
    bytes += part.size();
    return post->write(part);
  };
  auto sent = source.produce ? run_piped("reading " + r.store + " for " + to.name, source.produce,
                                         send_silence_max, pass_on, exit_code)
                             : box::run_into(source.command, send_silence_max, pass_on, &exit_code);
  // End the upload even if the helper process failed, so that the receiver refuses the sync instead
  // of waiting for the remaining data.
  const auto taken = exit_code >= 0 && bytes != 0 ? post->write({}) : ok();

  if (sent) sent = taken;
  if (sent) return {bytes};
  const bool is_full = sent.error().detail.find("No space left") != std::string::npos;
  // Callers take errc::refused to mean that the local files cannot be sent as a sync.
  if (post->was_rejected() && exit_code <= 0) sent = fail(errc::unavailable, sent.error().detail);
  return {sent.error(), exit_code > 0, post->was_rejected() && !is_full};
}

}  // namespace muster::replicas
