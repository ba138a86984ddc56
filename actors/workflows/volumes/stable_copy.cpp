#include "actors/workflows/volumes/stable_copy.hpp"

#include "actors/instances/vms/open_volumes.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/shared_pools.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr int attempts_max = 5;

/// The users of such a volume may be on any member and are not paused: a copy within the pool is
/// made from an atomic snapshot.
bool is_concurrent(const context& ctx, const volume& v) {
  const auto s = ctx.server().local_view();
  return is_concurrent_pool(*s, state::pool_name(*s, v));
}

failure never_idle_failure() {
  return fail(errc::busy,
              "instances that use the storage volume keep starting and stopping: try again");
}

/// Copies the volume's files to `to`. The caller keeps the instances in `still` paused meanwhile.
status copy_in_pool(const context& ctx, const volume& v, const volumes::place& to,
                    const std::vector<row_key>& still) {
  const auto now = ctx.server().local_view();
  const auto from = place_of(ctx, *now, v);
  const auto held = volumes::volume_lock::take(from.directory());
  MUSTER_TRY(held);
  const auto row = ctx.server().local_view()->row<volume>(v.head.project, v.head.id);
  if (!row || row->uuid != v.uuid)
    return fail(errc::conflict, "The storage volume was changed during the operation; try again");
  for (const auto& user : running_users(ctx, v))
    if (std::find(still.begin(), still.end(), user) == still.end())
      return fail(errc::changed, "another instance began to use the storage volume");
  const auto writer = vm_writing_to(ctx, from, still);
  if (!writer) return volumes::copy(from, to, cluster_of(*now));
  MUSTER_TRY(volumes::make(to, cluster_of(*now)));
  const auto unfinished = volumes::volume_lock::take(to.directory());
  MUSTER_TRY(unfinished);
  return instances::vms::copy_disks(*writer, {}, {}, {{from.directory(), to.files()}});
}

}  // namespace

std::vector<row_key> running_users(const context& ctx, const volume& v) {
  if (is_concurrent(ctx, v)) return {};
  const auto s = ctx.server().local_view();
  auto all = state::users_that_run(
      *s, v, [&ctx](object_id id) { return ctx.drivers().processes->pid_of(id) != 0; });
  for (const auto& vm : instances::vms::vms_with_open(*s, v, ctx.server().data_dir()))
    if (std::ranges::count(all, key_of(vm)) == 0) all.push_back(key_of(vm));
  return all;
}

std::optional<instances::container> vm_writing_to(const context& ctx, const volumes::place& files,
                                                  const std::vector<row_key>& users) {
  const auto s = ctx.server().local_view();
  for (const auto& key : users)
    if (const auto i = s->row<instance>(key.project, key.id); i && is_machine(*i))
      if (auto c = instances::container_of(*s, *i, ctx.server().data_dir());
          instances::vms::writes_to(c, files.directory()))
        return c;
  return std::nullopt;
}

status copy_consistently(const context& ctx, const caller& by, const volume& v,
                         const volumes::place& to, std::optional<volumes::volume_lock>* kept_lock) {
  if (is_concurrent(ctx, v)) return copy_in_pool(ctx, v, to, {});
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const auto users = running_users(ctx, v);
    if (users.empty()) {
      auto rests = lock_unused_volume(ctx, v);
      if (rests) {
        const auto now = ctx.server().local_view();
        auto copied = volumes::copy(place_of(ctx, *now, v), to, cluster_of(*now));
        if (kept_lock) kept_lock->emplace(*std::move(rests));
        return copied;
      }
      if (running_users(ctx, v).empty()) return rests.error();
      continue;
    }
    const auto done =
        ctx.order(by, users.front(),
                  instances::orders::run_frozen{
                      [&ctx, v, to, users] { return copy_in_pool(ctx, v, to, users); },
                      {users.begin() + 1, users.end()},
                      v.content.empty() || users.size() > 1});
    if (done || done.error().code != errc::changed) return done;
  }
  return never_idle_failure();
}

result<std::unique_ptr<stable_copy>> stable_copy::take(const context& ctx, const caller& by,
                                                       const volume& v) {
  const auto own = place_of(ctx, *ctx.server().local_view(), v);
  if (!is_concurrent(ctx, v) && running_users(ctx, v).empty()) {
    auto rests = lock_unused_volume(ctx, v);
    if (rests) return std::make_unique<stable_copy>(own, *std::move(rests), false);
    if (running_users(ctx, v).empty()) return rests.error();
  }
  const volumes::place copy{own.data_dir, own.pool, node::make_uuid({0})};
  if (auto copied = copy_consistently(ctx, by, v, copy); !copied) {
    ignore_error(volumes::remove_unrecorded(copy),
                 "a later cleanup removes directories that have no record");
    return copied.error();
  }
  auto held = volumes::volume_lock::take(copy.directory());
  MUSTER_TRY(held);
  return std::make_unique<stable_copy>(copy, *std::move(held), true);
}

stable_copy::~stable_copy() {
  if (is_copy_)
    ignore_error(volumes::remove_unrecorded(files_),
                 "a later cleanup removes directories that have no record");
}

}  // namespace muster::workflows
