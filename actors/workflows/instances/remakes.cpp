#include "actors/workflows/instances/remakes.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/state/undelivered.hpp"
#include "actors/workflows/calls.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/instances/refresh_changes.hpp"
#include "actors/workflows/instances/sync_moves.hpp"
#include "actors/workflows/older_snapshots.hpp"
#include "schemas/expanded.hpp"
#include "schemas/move_state.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "storage/data_layout.hpp"

namespace muster::workflows {

namespace {

using remake = instances::remake_request;

status order_remake(const context& ctx, const caller& by, const row_key& key, remake request) {
  return ctx.order(by, key,
                   instances::orders::remake{std::make_shared<const remake>(std::move(request))});
}

/// Applies one change to the instance, and returns the resulting record. A change that moves no
/// files to another pool only needs to commit one Raft log entry.
result<instance> remake_once(const context& ctx, const caller& by, const instance& i,
                             const remake& request) {
  const auto& next = std::get<instance>(request.what.value);
  status done = ok();
  if (request.how == remake::files::in_another_pool)
    done = order_remake(ctx, by, key_of(i), request);
  else if (auto written = ctx.submit(by, request.what); !written)
    done = written.error();
  MUSTER_TRY(done);
  const auto now = ctx.server().local_view();
  ctx.update_name_links(project_name(*now, next.head.project), "/1.0/instances/" + next.name);
  auto row = now->row<instance>(next.head.project, i.head.id);
  if (!row) return fail(errc::not_found, "Instance not found");
  return *std::move(row);
}

/// Applies the change to an instance of this member, and returns the resulting record. If both pool
/// and project change, the project changes last, because the file transfer looks the instance up in
/// its project.
result<instance> remake_locally(const context& ctx, const caller& by, const instance& i,
                                const remake& request) {
  const auto& wanted = std::get<instance>(request.what.value);
  const bool has_files = request.how == remake::files::in_another_pool;
  if (!has_files || wanted.head.project == i.head.project) return remake_once(ctx, by, i, request);
  const auto s = ctx.server().local_view();
  auto carried = request;
  auto& first = std::get<instance>(carried.what.value);
  first = i;
  first.generation = wanted.generation;
  first.status = wanted.status;
  first.devices[root_disk_of(expand(*s, i).devices).first] =
      root_disk_of(expand(*s, wanted).devices).second;
  const auto now = remake_once(ctx, by, i, carried);
  MUSTER_TRY(now);
  auto next = *now;
  next.head.project = wanted.head.project;
  next.name = wanted.name;
  next.config = wanted.config;
  next.devices = wanted.devices;
  next.profiles = wanted.profiles;
  auto done = remake_once(ctx, by, *now, {{key_of(*now), now->head.modified, next, {}}});
  if (done) return done;
  return fail(done.error().code,
              "The instance was moved to the other storage pool, but not to the other project: " +
                  done.error().detail);
}

}  // namespace

std::pair<std::string, string_map> root_disk_of(const device_map& devices) {
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/")
      return {name, device};
  return {};
}

void keep_root_disk(const state_view& s, const instance& like, instance& i) {
  const auto [name, device] = root_disk_of(expand(s, like).devices);
  if (i.head.project != like.head.project && !name.empty() &&
      root_pool_of(expand(s, i).devices) != value_in(device, "pool") &&
      root_disk_of(i.devices).first.empty())
    i.devices[name] = device;
}

std::optional<remake> remake_for(const context& ctx, const state_view& s, const instance& i,
                                 instance next, bool asks_for_pool, bool drops_snapshots) {
  remake request{{key_of(i), i.head.modified, {}, drops_snapshots}};
  const auto pool = root_pool_of(expand(s, next).devices);
  const bool is_another = asks_for_pool || pool != root_pool_of(expand(s, i).devices);
  if (is_another && pool != instances::pool_of(ctx.server().data_dir(), i.head.id)) {
    // A new generation number distinguishes the files in the new pool from those in the old pool.
    ++next.generation;
    next.status = instance_status::creating;
    request.how = remake::files::in_another_pool;
  } else if (next == i && !drops_snapshots) {
    return std::nullopt;
  }
  request.what.value = std::move(next);
  return request;
}

status remake_and_move(const context& ctx, const caller& by, const instance& i,
                       const std::optional<remake>& request, const std::optional<member>& to,
                       const string_map& notes) {
  MUSTER_TRY(state::check_delivered(i));
  const auto now = request ? remake_locally(ctx, by, i, *request) : result<instance>(i);
  MUSTER_TRY(now);
  if (!to) return ok();
  if (auto moved = move_stopped_instance(ctx, by, *now, *to); !moved)
    return request
               ? status(fail(moved.error().code,
                             "The other changes were applied, but the instance was not moved to "
                             "the other member: " +
                                 moved.error().detail))
               : moved;
  await_replica_after_move(ctx, *now, *to);
  // An instance that an evacuation has stopped in place stays stopped after a user's move.
  return edit_config(ctx, by, key_of(*now),
                     config_changes(next_move_step(*now, move_event::cancelled), notes));
}

instance with_image(instance i, const std::string& fingerprint, const std::string& architecture,
                    const string_map& properties) {
  std::erase_if(i.config, [](const auto& item) {
    return item.first.starts_with("image.") || item.first == state::base_image_key;
  });
  for (const auto& [key, value] : properties) i.config[key] = value;
  i.image_fingerprint = fingerprint;
  i.architecture = architecture;
  i.tree = "tree-" + node::make_uuid({0});
  return i;
}

status rebuild_instance(const context& ctx, const caller& by, const instance& i, instance next) {
  return order_remake(ctx, by, key_of(i), {{key_of(i), i.head.modified, std::move(next)}});
}

namespace {

/// Builds the request that gives `i` the files of the instance `from` (`incus copy --refresh`).
/// @param own_tree name of the directory for the new files of `i`
remake refreshed(const state_view& s, const instance& i, const instance& from, bool with_snapshots,
                 bool excludes_older, const std::string& own_tree) {
  string_map properties;
  for (const auto& [key, value] : from.config)
    if (key.starts_with("image.")) properties[key] = value;
  remake request{
      {key_of(i), i.head.modified, {}, with_snapshots}, remake::files::from_instance, from};
  auto next = with_image(i, from.image_fingerprint, from.architecture, properties);
  if (!own_tree.empty()) next.tree = own_tree;
  request.what.value = next;
  request.trees.emplace_back(own_tree, next.tree);
  const auto offered = s.all<instance_snapshot>(within(from));
  const auto older = older_missing_snapshots(offered, s.all<instance_snapshot>(within(i)));
  if (with_snapshots)
    for (auto one : offered) {
      if (excludes_older && older.contains(one.name)) continue;
      const auto old = instances::snapshot_tree(one);
      one.head = head_of_copy(one);
      one.home = i.head.project;
      one.uuid = node::make_uuid({0});
      request.trees.emplace_back(old, instances::snapshot_tree(one));
      request.what.kept.emplace_back(std::move(one));
    }
  return request;
}

/// On the source's member: sends a copy of the source's files to the member of `i`, which then
/// switches `i` to them.
status refresh_on_other_member(const context& ctx, const caller& by, instance i,
                               const instance& from, bool with_snapshots, bool excludes_older) {
  const auto now = ctx.server().local_view();
  const auto to = now->row<member>({}, {i.owner.value});
  if (!to)
    return fail(errc::unavailable,
                "the cluster member that hosts the instance is not known to this member yet");
  const auto own_tree = "tree-" + node::make_uuid({0});
  const calls::refresh refresh{rpc::ref_of(i), rpc::ref_of(from), from.image_fingerprint, own_tree,
                               with_snapshots};
  i.image_fingerprint = from.image_fingerprint;
  const outgoing_transfer files{from, std::move(i), *to, refresh, own_tree, with_snapshots, {}};
  MUSTER_TRY(send_refresh(ctx, by, files));
  return ctx.peers().call(by, *to, calls::end_refresh{refresh, excludes_older});
}

/// Returns the change that the refresh makes to the instance's current record.
/// @errors errc::changed
result<remake> requested_refresh(const context& ctx, const refresh_notice& about) {
  if (about.of.owner != ctx.server().self())
    return fail(errc::changed, "The instance was moved to another member during the refresh");
  const auto now = ctx.server().local_view();
  const auto from = now->row<instance>(about.like_home, about.like);
  if (!from || from->image_fingerprint != about.image_was)
    return fail(errc::changed, "The source instance was changed during the refresh");
  if (!about.tree.starts_with("tree-") || about.tree.find('/') != std::string::npos)
    return fail(errc::bad_request, "the refresh request names no valid directory");
  auto request =
      refreshed(*now, about.of, *from, about.with_snapshots, about.excludes_older, about.tree);
  request.how = remake::files::received;
  return request;
}

}  // namespace

status refresh_instance(const context& ctx, const caller& by, const instance& i,
                        const instance& from, bool with_snapshots, bool excludes_older) {
  if (i.owner != from.owner)
    return refresh_on_other_member(ctx, by, i, from, with_snapshots, excludes_older);
  return order_remake(
      ctx, by, key_of(i),
      refreshed(*ctx.server().local_view(), i, from, with_snapshots, excludes_older, ""));
}

status refresh_instance(const context& ctx, const caller& by, const instance& i, instance next,
                        std::optional<std::vector<object>> kept,
                        std::shared_ptr<const instances::backup_request> files) {
  remake request{{key_of(i), i.head.modified, std::move(next), kept.has_value(),
                  std::move(kept).value_or(std::vector<object>{})},
                 remake::files::of_another_server};
  request.trees = files->snapshots;
  request.theirs = std::move(files);
  return order_remake(ctx, by, key_of(i), std::move(request));
}

result<std::string> begin_refresh(const context& ctx, const refresh_notice& about) {
  const auto request = requested_refresh(ctx, about);
  MUSTER_TRY(request);
  return list_for_refresh(ctx, about.of, request->from, about.tree, about.with_snapshots);
}

status receive_refresh(const context& ctx, const refresh_notice& about, instances::layout how,
                       const part_source& read) {
  const auto request = requested_refresh(ctx, about);
  MUSTER_TRY(request);
  if (about.is_difference) return receive_refresh_changes(ctx, about.of, how, read);
  const auto& i = std::get<instance>(request->what.value);
  const auto box = instances::container_of(*ctx.server().local_view(), i, ctx.server().data_dir());
  return ctx.drivers().store->receive_replacement(box, how, about.tree, read);
}

status end_refresh(const context& ctx, const caller& by, const refresh_notice& about) {
  auto request = requested_refresh(ctx, about);
  MUSTER_TRY(request);
  const auto key = request->what.key;
  return order_remake(ctx, by, key, *std::move(request));
}

}  // namespace muster::workflows
