#include "actors/host/limits/syscall_names.hpp"
#include "actors/host/qemu/hardware.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/state/commands/protection.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/state/volume_owners.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/volumes/shared_handover.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "http/config/instance_keys.hpp"
#include "http/message/when_answered.hpp"
#include "http/reports/calls.hpp"
#include "http/resources/instances/applications.hpp"
#include "http/resources/instances/copies.hpp"
#include "http/resources/instances/creation.hpp"
#include "http/resources/instances/guest_state.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/moves.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/snapshots.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "http/resources/instances/summaries.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/applications.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::http {

namespace {

response no_instance() { return error(404, "Instance not found"); }

// --- list and show

/// State objects by object id, of each member that owns some of them at the same time.
std::map<object_id, std::string> states_of(api& a, const state_view& s,
                                           const std::vector<instance>& rows) {
  std::map<member_id, std::vector<instance>> owned;
  for (const auto& i : rows) owned[i.owner].push_back(i);
  auto own = storage::start_task(
      "states of local instances",
      [&, its = std::move(owned[a.server().self()])] { return instance_json::states(a, its); });
  auto others = a.work().others_online(s);
  std::erase_if(others, [&](const member& m) { return !owned.contains(m.id()); });
  const auto request_for = [&](const member& m) {
    const auto& its = owned.at(m.id());
    return reports::list_instance_states{its.size() == 1 ? its[0].head.id : object_id{}};
  };
  auto said = a.work().peers().query_each(others, request_for, std::chrono::seconds(2));
  auto all = own.get();
  for (auto& one : said)
    if (one)
      for (auto& state : one->all) all[state.of] = std::move(state.json);
  return all;
}

/// By the name that was asked for.
std::string shown_url(const request& r, const state_view& s, const instance& i) {
  auto url = instance_json::url(s, i);
  constexpr std::string_view usual = "/1.0/instances";
  return r.view.empty() ? url : "/1.0/" + r.view + url.substr(usual.size());
}

std::vector<std::string> urls_of(const request& r, const state_view& s,
                                 const std::vector<instance>& rows) {
  std::vector<std::string> all;
  all.reserve(rows.size());
  for (const auto& i : rows) all.push_back(shown_url(r, s, i));
  return all;
}

using all_details = std::map<object_id, instance_json::details>;

/// Instances that have snapshots or backups. None: there are more than `most` of those.
std::optional<std::set<project_id>> those_with_some(const state_view& s, std::size_t most) {
  std::set<project_id> all;
  std::size_t seen = 0;
  for (const auto kind : {table::instance_snapshot, table::backup})
    s.each(kind, std::nullopt, [&](const object& kept) {
      all.insert(head_of(kept).project);
      return ++seen <= most;
    });
  return seen <= most ? std::optional(std::move(all)) : std::nullopt;
}

all_details details_of(api& a, const state_view& s, const std::vector<instance>& rows) {
  const auto with_some = those_with_some(s, rows.size());  // mostly few: then not each is asked for
  all_details all;
  auto states = states_of(a, s, rows);
  for (const auto& i : rows) {
    auto& its = all[i.head.id];
    its.state = std::move(states[i.head.id]);
    if (with_some && !with_some->contains(within(i))) continue;
    its.backups = snapshots_json::backups_of(s, i);
    its.snapshots = snapshots_json::snapshots_of(s, i);
  }
  return all;
}

/// Without a leader nobody can note that a container has ended: of its own a member knows it.
void see_what_runs(api& a, std::vector<instance>& rows) {
  const auto running = a.server().now();
  if (running && (*running)->has_leader()) return;
  for (auto& i : rows)
    if (i.owner == a.server().self() && a.drivers().processes->pid_of(i.head.id) == 0 &&
        (i.status == instance_status::running || i.status == instance_status::frozen))
      i.status = instance_status::stopped;
}

response list_instances(api& a, const request& r, const state_view& s) {
  std::optional<project_id> where = api::project_of(s, r, "");
  if (r.asks("all-projects")) where.reset();
  if (where && !*where) return list_answer(r, {}, {});
  auto rows = s.all<instance>(where);
  if (!where) drop_unseen(s, a.caller_of(r), rows);
  std::erase_if(rows, [&](const instance& i) { return !is_in_view(r, i); });
  see_what_runs(a, rows);
  if (recursion_of(r) == 0 && r.parameter("filter").empty())
    return list_answer(r, urls_of(r, s, rows), {});
  const auto online = a.online();
  if (r.asks("summary") && recursion_of(r) != 0)
    return list_answer(r, {}, instance_summaries(s, rows, online));
  auto more = recursion_of(r) == 2 ? details_of(a, s, rows) : all_details{};
  std::vector<std::string> objects(rows.size());
  const auto show = [&](std::size_t n) {
    const auto& i = rows[n];
    const auto its = more.find(i.head.id);
    objects[n] = instance_json::whole(
        s, i, online.contains(i.owner),
        its == more.end() ? std::nullopt : std::optional(std::move(its->second)));
  };
  constexpr std::size_t worth_threads = 500;
  if (rows.size() >= worth_threads)
    rpc::run_in_parallel("list of instances", rows.size(), rpc::cpus(), [&] { return show; });
  else
    for (std::size_t n = 0; n < rows.size(); ++n) show(n);
  return list_answer(r, recursion_of(r) == 0 ? urls_of(r, s, rows) : std::vector<std::string>{},
                     objects);
}

response show_instance(api& a, const request& r, const state_view& s, const std::string& name) {
  const auto i = find_instance(s, r, name);
  if (!i) return no_instance();
  std::vector<instance> seen{*i};
  see_what_runs(a, seen);
  if (r.asks("summary")) return sync(instance_summaries(s, seen, a.online()).front());
  std::optional<instance_json::details> more;
  if (recursion_of(r) > 0) more = std::move(details_of(a, s, {*i})[i->head.id]);
  auto answer = sync(instance_json::whole(s, seen.front(), a.online().contains(i->owner), more));
  answer.headers["ETag"] = etag_of(instance_json::writable(*i));
  return answer;
}

reports::instance_states own_states(api& a, object_id only) {
  auto rows = a.server().local_view()->referring<instance>(by_id(table::member, a.server().self()));
  if (only) std::erase_if(rows, [&](const instance& i) { return i.head.id != only; });
  reports::instance_states own;
  for (auto& [id, state] : instance_json::states(a, rows))
    own.all.push_back({id, std::move(state)});
  return own;
}

// --- change

/// Keys that are shown and not kept in the record.
void drop_shown_only(string_map& config) {
  for (const char* key :
       {state::base_image_key, instances::cloud_init_key, "volatile.uuid",
        "volatile.uuid.generation", "volatile.last_state.power", "volatile.container.oci"})
    config.erase(key);
}

/// A start in between is no change: the templates that were due before it have been written.
/// @param config as it was sent: it may still have them
status check_unchanged(const request& r, const instance& now, std::optional<string_map>& config) {
  auto match = check_etag(r, [&] { return instance_json::writable(now); });
  if (match || now.config.contains(due_templates_key)) return match;
  for (const char* due : {"create", "copy", "rename"}) {
    auto before = now;
    before.config[due_templates_key] = due;
    if (!check_etag(r, [&] { return instance_json::writable(before); })) continue;
    if (config) config->erase(due_templates_key);
    return ok();
  }
  return match;
}

/// Files stay where they are when a configuration changes.
status check_root_stays(const state_view& s, const instance& now, const instance& next) {
  using instances::vms::root_bytes_of;
  if (is_machine(now) &&
      root_bytes_of(expand(s, next).devices) < root_bytes_of(expand(s, now).devices))
    return fail(errc::bad_request, "The root disk of a virtual machine cannot be shrunk");
  const auto is = root_pool_of(expand(s, now).devices);
  const auto wanted = root_pool_of(expand(s, next).devices);
  if (is.empty() || wanted.empty() || is == wanted) return ok();
  return fail(errc::bad_request, "Cannot update root disk device pool name to \"" + wanted +
                                     "\": incus move " + now.name + " --storage " + wanted +
                                     " moves its files there");
}

/// Returns whether a client sends the whole configuration of another instance, as `incus copy
/// --refresh` does. The UUID in it is not the client's choice, and is ignored.
bool is_config_of_another(const instance& now, const string_map& config) {
  const auto generation = value_in(config, "volatile.uuid.generation");
  return !generation.empty() && generation != instances::vms::generation_id_of(now);
}

/// PUT gives all, PATCH gives some.
result<instance> merged(const state_view& s, const request& r, const instance& now,
                        const json_object& body) {
  auto config = body.map("config");
  if (auto match = check_unchanged(r, now, config); !match) return match.error();
  auto i = now;
  const bool is_whole = r.method == "PUT";
  auto devices = body.devices("devices");
  i.config.merge(inherited_from_image(s, now));
  if (is_whole) i.config.clear();
  for (auto& [key, value] : config.value_or(string_map{})) i.config[key] = value;
  if (is_whole) i.devices.clear();
  for (auto& [key, device] : devices.value_or(device_map{})) i.devices[key] = device;
  std::erase_if(i.config, [](const auto& item) { return item.second.empty(); });
  const bool is_of_another = is_whole && is_config_of_another(now, i.config);
  if (is_of_another) state::add_protection_keys(now.config, i.config);
  if (!is_of_another)
    if (auto good = check_identity(s, now, i.config); !good) return good.error();
  drop_shown_only(i.config);
  drop_inherited(s, now, i.config);
  const auto requested = is_of_another ? string_map{} : i.config;
  if (auto good = keep_volatile_keys(now.config, i.config, !is_whole); !good) return good.error();
  i.description = body.text("description", is_whole ? "" : i.description);
  i.ephemeral = body.flag("ephemeral", !is_whole && i.ephemeral);
  if (auto profiles = body.list("profiles"); profiles || is_whole)
    i.profiles = profiles.value_or(std::vector<std::string>{});
  if (auto good = body.good(); !good) return good.error();
  if (auto good = check_root_stays(s, now, i); !good) return good.error();
  if (auto good = check_instance(s, &now, i); !good) return good.error();
  MUSTER_TRY(state::check_owns_volumes(s, now, i));
  MUSTER_TRY(instances::check_denied_syscalls(now.config, i.config));
  keep_requested_hwaddrs(s, requested, i);
  return i;
}

/// What of a change a running instance gets at its next start.
std::string what_waits(api& a, const state_view& s, const instance& before, const instance& after) {
  auto keys = keys_that_wait(expand(s, before).config, expand(s, after).config);
  if (is_machine(after))
    for (auto& key : pending_device_keys(instances::container_of(s, after, a.server().data_dir())))
      keys.push_back(std::move(key));
  if (keys.empty()) return {};
  json_writer w;
  return w.begin_object().field("waits_for_restart", keys).end_object().take();
}

status apply_change(api& a, const request& r, const instance& before, const instance& written) {
  const auto applied =
      workflows::apply_to_running_instance(a.work(), a.for_whom(r), before, written);
  if (!applied || before.devices == written.devices) return applied;
  return workflows::add_missing_dependent_snapshots(a.work(), a.for_whom(r), written);
}

response patch_and_apply(api& a, const request& r, const json_object& body) {
  constexpr int attempts_max = 10;
  for (int attempt = 1;; ++attempt) {
    auto state = a.server().read(node::freshness::strict);
    if (!state) return error(state.error());
    const auto there = find_instance(*state->state, r, r.found.at("name"));
    if (!there) return no_instance();
    auto next = merged(*state->state, r, *there, body);
    if (!next) return error(next.error());
    const auto waits = a.drivers().processes->pid_of(there->head.id) == 0
                           ? ""
                           : what_waits(a, *state->state, *there, *next);
    auto done = a.submit(r, replace_object{*next, there->head.modified});
    if (!done && done.error().code == errc::changed && attempt < attempts_max) continue;
    if (!done) return error(done.error());
    const auto held = apply_change(a, r, *there, *next);
    if (!held) return error(held.error());
    return waits.empty() ? empty_sync() : sync(waits);
  }
}

/// Takes over the unused shared volumes that a change attaches. Returns the cluster state after
/// that, or null if no volume has moved.
result<std::unique_ptr<state_view>> gather_attached_volumes(api& a, const request& r,
                                                            const state_view& s, const instance& i,
                                                            const json_object& body) {
  const auto all = workflows::volumes_to_gather(
      s, i.head.project, body.devices("devices").value_or(device_map{}), i.owner);
  if (all.empty()) return std::unique_ptr<state_view>{};
  // Validate the change first. Without an owner, the locations of volumes are not checked.
  auto unplaced = i;
  unplaced.owner = {};
  auto next = merged(s, r, unplaced, body);
  if (!next) return next.error();
  next->owner = i.owner;
  const object before = i;
  if (auto may = state::check_restrictions(s, &before, *next); !may) return may.error();
  if (auto good = state::check_disks(s, &before, *next); !good) return good.error();
  if (auto moved = workflows::gather_volumes(a.work(), a.for_whom(r), all); !moved)
    return moved.error();
  auto read = a.server().read(node::freshness::strict);
  if (!read) return read.error();
  return std::move(read->state);
}

response update_instance(api& a, const request& r, const state_view& s, const instance& i) {
  const auto body = std::make_shared<result<json_object>>(json_object::parse(r.body));
  if (!*body) return error(body->error());
  if (auto from = (*body)->text("restore"); !from.empty())
    return restore_instance_from(a, r, s, i, std::move(from), (*body)->flag("stateful"),
                                 (*body)->flag("disk_only"));
  const auto gathered = gather_attached_volumes(a, r, s, i, **body);
  if (!gathered) return error(gathered.error());
  const bool is_running = a.drivers().processes->pid_of(i.head.id) != 0;
  const bool has_dependent =
      !dependent_disks_in((*body)->devices("devices").value_or(device_map{})).empty();
  if (r.method == "PATCH" && (is_running || has_dependent)) return patch_and_apply(a, r, **body);
  if (r.method == "PATCH")
    return a.changing(r, [body](const request& q, const state_view& now) -> api::change {
      const auto there = find_instance(now, q, q.found.at("name"));
      if (!there) return no_instance();
      auto next = merged(now, q, *there, **body);
      if (!next) return error(next.error());
      return {replace_object{*std::move(next), there->head.modified}, empty_sync()};
    });
  auto next = merged(*gathered ? **gathered : s, r, i, **body);
  if (!next) return error(next.error());
  const auto expected = r.header("if-match").empty() ? log_index{} : i.head.modified;
  auto o = a.new_operation("Updating instance", project_name(s, i.head.project));
  o.resources["instances"] = {instance_json::url(s, i)};
  const auto waits = is_running ? what_waits(a, s, i, *next) : std::string{};
  return a.start_operation(
      std::move(o),
      [&a, r, i = *next, before = i, expected, waits](node::operations::handle& h) -> status {
        auto done = a.submit(r, replace_object{i, expected});
        if (!done) return done.error();
        if (!waits.empty()) h.set_metadata(waits);
        return apply_change(a, r, before, i);
      });
}

/// Whoever names a place wants a move, also without `migration`: else it would be half done.
bool asks_for_move(api& a, const request& r, const json_object& body) {
  const auto target = r.parameter("target");
  return body.flag("migration") || !body.text("pool").empty() || !body.text("project").empty() ||
         (!target.empty() && target != a.server().name());
}

response rename_instance(api& a, const request& r, const state_view& s, const instance& i) {
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  if (asks_for_move(a, r, *body)) return move_instance_from(a, r, s, i, *body);
  const auto next = body->text("name");
  if (next.empty()) return error(400, "No name provided");
  auto renamed = i;
  renamed.name = next;
  if (auto good = check_instance(s, &i, renamed); !good) return error(good.error());
  if (i.wanted != power::stopped) return error(400, "Renaming of running instance not allowed");
  const auto in = project_name(s, i.head.project);
  auto o = a.new_operation("Renaming instance", in);
  o.resources["instances"] = {instance_json::url(s, i)};
  return a.start_operation(std::move(o),
                           [&a, r, key = key_of(i), next, in](node::operations::handle&) -> status {
                             auto done = a.submit(r, rename_object{key, next});
                             a.work().update_name_links(in, "/1.0/instances/" + next);
                             return done ? ok() : status(done.error());
                           });
}

response delete_instance(api& a, const request& r, const state_view& s, const instance& i) {
  if (auto may = workflows::check_deletion(a.work(), s, i); !may) return error(may.error());
  return begin_instance_operation(
      a, s, i, "Deleting instance", "", "",
      [&a, by = a.for_whom(r), i] { return workflows::delete_instance(a.work(), by, i); });
}

response change_instance(api& a, const request& r, const std::string& name) {
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  auto i = find_instance(s, r, name);
  if (!i) return no_instance();
  if (r.method == "POST" && !r.parameter("target").empty() && has_shared_root(s, *i) &&
      workflows::is_known_offline(a.work(), s, i->owner))
    return move_from_offline_member(a, r, s, *i);
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  if (r.method == "DELETE") return delete_instance(a, r, s, *i);
  if (r.method == "POST") return rename_instance(a, r, s, *i);
  if (r.method == "PUT") return update_instance(a, r, s, *i);
  // An operation updates the instance's record file when it ends. A PATCH has none.
  return when_answered(update_instance(a, r, s, *i),
                       [&a, in = project_name(s, i->head.project), name](const response&) {
                         a.work().update_name_links(in, "/1.0/instances/" + name);
                       });
}

}  // namespace

void add_instance_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/instances",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return list_instances(a, r, s);
             }));
  routes.add("GET", "/1.0/instances/{name}",
             a.reading([&a](const request& r, const captures& c, const state_view& s) {
               return show_instance(a, r, s, c.at("name"));
             }));
  for (const char* method : {"PUT", "PATCH", "POST", "DELETE"})
    routes.add(method, "/1.0/instances/{name}", [&a](const request& r, const captures& c) {
      return change_instance(a, r, c.at("name"));
    });
  a.calls().on<reports::list_instance_states>(
      [&a](const rpc::incoming&, const reports::list_instance_states& r) {
        return own_states(a, r.only);
      });
}

}  // namespace muster::http
