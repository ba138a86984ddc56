#include "http/resources/migration/migration.hpp"

#include "actors/state/restrictions/principal.hpp"
#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/migration/instances.hpp"
#include "actors/workflows/migration/volumes.hpp"
#include "http/config/volume_keys.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"

namespace muster::http {

namespace {

constexpr const char* live_container_error =
    "Containers cannot be moved while they run: stop it first, or copy it with --stateless";

using remote_end = std::optional<workflows::remote_operation>;

result<remote_end> remote_end_in(api& a, const request& r, const json_object& of) {
  const bool is_near = workflows::may_be_local_server(a.work(), !a.for_whom(r).is_restricted(),
                                                      of.text("operation"));
  auto there = workflows::parse_remote_operation(of, is_near);
  return there ? result<remote_end>(*std::move(there)) : result<remote_end>(there.error());
}

/// Returns the source's operation to connect to in pull mode. Returns nothing in push mode, where
/// the source connects to this server.
result<remote_end> source_in(api& a, const request& r, const json_object& source) {
  const auto mode = source.text("mode", "pull");
  if (mode == "push") return remote_end{};
  if (mode == "pull") return remote_end_in(a, r, source);
  return fail(errc::not_implemented, "Mode \"" + mode + "\" not implemented");
}

workflows::wanted_snapshots snapshots_wanted_by(const json_object& source, const char* only_flag) {
  if (source.flag(only_flag)) return workflows::wanted_snapshots::none;
  return source.flag("refresh_exclude_older") ? workflows::wanted_snapshots::newer
                                              : workflows::wanted_snapshots::all;
}

result<remote_end> target_in(api& a, const request& r, const json_object& target) {
  return target.names().empty() ? result<remote_end>(remote_end{}) : remote_end_in(a, r, target);
}

}  // namespace

response api::begun_migration(const request& r, const result<node::operation>& o) {
  if (o && o->may_cancel) migration_clients_.put(o->uuid, requestor_of(r));
  cancel_revoked_migrations();
  return begun(o);
}

void api::cancel_revoked_migrations() {
  auto& server = work().server();
  for (const auto& [uuid, client] : migration_clients_.copy()) {
    const auto o = server.ops().get(uuid);
    if (!o || o->has_ended() ||
        (!state::sees_project(*server.local_view(), client, o->project) &&
         server.ops().cancel(uuid)))
      migration_clients_.erase(uuid);
  }
}

response receive_instance(api& a, const request& r, const instance& i, const json_object& body,
                          node::operation o) {
  const auto source = body.object("source");
  if (auto may = check_no_dependent_disks(i, "sent to another server"); !may)
    return error(may.error());
  if (source.flag("live") && !is_machine(i)) return error(400, live_container_error);
  const auto from = source_in(a, r, source);
  if (!from) return error(from.error());
  // In push mode the sender reads this operation again to get its secrets, so record who may see
  // them.
  if (!*from) o.who = api::requestor_of(r);
  const auto receive =
      i.head.id ? workflows::receive_instance_refresh : workflows::receive_instance;
  return a.begun_migration(r, receive(a.work(), a.for_whom(r), i, std::move(o), *from,
                                      snapshots_wanted_by(source, "instance_only")));
}

response send_instance(api& a, const request& r, const state_view& s, const instance& i,
                       const json_object& body, const std::optional<instance_snapshot>& at) {
  if (auto may = check_no_dependent_disks(i, "sent to another server"); !may)
    return error(may.error());
  const bool runs = a.drivers().processes->pid_of(i.head.id) != 0;
  const bool with_memory = runs && !at && body.flag("live");
  if (with_memory && !is_machine(i)) return error(400, live_container_error);
  if (with_memory && !units::is_true(value_in(expand(s, i).config, "migration.stateful")))
    return error(400,
                 "A running VM needs migration.stateful to take its memory along: stop it first, "
                 "or copy it with --stateless");
  const auto to = target_in(a, r, body.object("target"));
  if (!to) return error(to.error());
  a.tell(r, "instance-transfer-requested", r.path);
  return a.begun_migration(r, workflows::send_instance(a.work(), a.for_whom(r), s, i, at, *to,
                                                       !body.flag("instance_only"), with_memory));
}

response receive_volume(api& a, const request& r, const state_view& s, const volume& v,
                        const json_object& body) {
  const auto source = body.object("source");
  const auto from = source_in(a, r, source);
  if (!from) return error(from.error());
  return a.begun_migration(
      r, workflows::receive_volume(
             a.work(), a.for_whom(r), s, v, *from, snapshots_wanted_by(source, "volume_only"),
             [](const string_map& config) { return check_volume_config(config); }));
}

response send_volume(api& a, const request& r, const state_view& s, const volume& v,
                     const json_object& body, const std::optional<volume_snapshot>& at) {
  const auto to = target_in(a, r, body.object("target"));
  if (!to) return error(to.error());
  a.tell(r, "storage-volume-transfer-requested", r.path);
  return a.begun_migration(
      r, workflows::send_volume(a.work(), a.for_whom(r), s, v, at, *to, !body.flag("volume_only")));
}

status check_no_dependent_disks(const instance& i, const std::string& action) {
  const auto disks = dependent_disks_in(i.devices);
  if (disks.empty()) return ok();
  return fail(errc::bad_request, "Instance " + in_quotes(i.name) + " cannot be " + action +
                                     " with its dependent disk " + in_quotes(disks.begin()->first) +
                                     ": export and import the instance instead");
}

}  // namespace muster::http
