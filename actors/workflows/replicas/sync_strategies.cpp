#include "actors/workflows/replicas/sync_strategies.hpp"

#include "actors/instances/replicas/replica_store.hpp"
#include "actors/workflows/peers/resumable_upload.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"

#include <algorithm>

namespace muster::workflows {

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
  void record(member_id of, std::uint64_t its_ms) {
    const std::lock_guard guard(lock_);
    readings_[of] = {its_ms, clock::now()};
  }
  /// Returns the local time `when` by the member's clock, in milliseconds; 0 if the member does not
  /// report its clock.
  std::int64_t translate(member_id of, clock::time_point when) {
    const std::lock_guard guard(lock_);
    const auto [its_ms, received] = readings_[of];
    if (its_ms == 0) return 0;
    return static_cast<std::int64_t>(its_ms) +
           std::chrono::floor<std::chrono::milliseconds>(when - received).count();
  }

private:
  std::mutex lock_;
  std::map<member_id, std::pair<std::uint64_t, clock::time_point>> readings_;
};

member_clocks& replica_clocks() {
  static member_clocks all;
  return all;
}

}  // namespace

transfer_kind_now transfer_kind_of(const context& ctx, const replication_source& r, member_id to) {
  if (r.purpose != move_sync_phase::replicas) return {};
  return [&ctx, of = r.row.head.id, to] {
    return ctx.replicas().has_waiting_move(of, to) ? transfer_kind::move : transfer_kind::sync;
  };
}

std::string path_of_replica(const replication_source& r) {
  return "/internal/replicas/" + std::to_string(r.row.head.id.value) +
         "?home=" + std::to_string(r.row.head.project.value) + "&pool=" + r.pool;
}

status claim_store_of(const context& ctx, const replication_source& r) {
  return instances::claim_store(ctx.server().data_dir(), r.store, r.next.cluster, r.next.instance);
}

result<described_replica> query_replica_member(const context& ctx, const replication_source& r,
                                               const member& to, std::uint64_t still) {
  const std::chrono::seconds answer_within(r.purpose == move_sync_phase::replicas ? 2 : 10);
  const auto ago = std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - r.as_of);
  const auto path = path_of_replica(r) + "&still=" + std::to_string(still) +
                    "&ago=" + std::to_string(ago.count()) +
                    "&captured=" + std::to_string(replica_clocks().translate(to.id(), r.as_of));
  const auto said =
      ctx.ask_each({to}, [&](const member&) { return path; }, clock::now() + answer_within)[0];
  auto there = said ? read_description(*said, to.id()) : std::nullopt;
  if (!there) return fail(errc::unavailable, "\"" + to.name + "\" does not answer");
  replica_clocks().record(to.id(),
                          units::number(json_at(*said, "clock_ms").value_or("")).value_or(0));
  return *std::move(there);
}

posted_sync post_sync(const context& ctx, const caller& by, const replication_source& r,
                      const member& to, const sync_source& source) {
  constexpr std::chrono::minutes send_silence_max{2};
  std::uint64_t bytes = 0;
  log_index checked_at{};
  const auto captured_ms = replica_clocks().translate(to.id(), r.as_of);
  const auto post = resumable_upload::begin(
      ctx, by, to, path_of_replica(r), r.pool, transfer_kind_of(ctx, r, to.id()),
      "&needs=" + std::to_string(source.announced.bytes) + "&ago=" +
          std::to_string(source.announced.age_ms) + "&captured=" + std::to_string(captured_ms));
  const auto ended = instances::run_box_into(
      source.helper, send_silence_max, source.message, [&](std::string_view part) {
        if (auto wanted = check_still_wanted(ctx, r, to, checked_at); !wanted) return wanted;
        bytes += part.size();
        return post->write(part);
      });
  // End the upload even if the helper process failed, so that the receiver refuses the sync instead
  // of waiting for the remaining data.
  const auto taken = ended && bytes != 0 ? post->write({}) : ok();
  auto sent = instances::ended_well(ended);
  if (sent) sent = taken;
  if (sent) return {bytes};
  const bool is_full = sent.error().detail.find("No space left") != std::string::npos;
  return {sent.error(), ended && ended->code != 0, post->was_rejected() && !is_full};
}

}  // namespace muster::workflows
