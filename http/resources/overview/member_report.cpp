#include "http/resources/overview/member_report.hpp"

#include "actors/node/node.hpp"
#include "actors/node/stores/damage_tracker.hpp"
#include "actors/state/healing_conditions.hpp"
#include "actors/usage/recorder.hpp"
#include "actors/workflows/failover/replica_report.hpp"
#include "http/resources/overview/external_links.hpp"
#include "schemas/projects.hpp"
#include "schemas/texts/version.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/owners/hanging_pools.hpp"

namespace muster::http {

namespace {

/// Counts processes, because the records are not updated without a quorum. In that case, also lists
/// the protected instances that should run and do not.
void write_instance_counts(json_writer& w, api& a, const std::set<std::string>& hanging) {
  const auto s = a.server().local_view();
  const auto own = s->referrers(by_id(table::member, a.server().self()), table::instance);
  const auto now = a.server().now();
  const bool has_quorum = now && (*now)->has_leader();
  auto& processes = *a.drivers().processes;
  std::int64_t running = 0;
  std::vector<std::string> fenced;
  for (const auto& key : own) {
    const bool runs = hanging.contains(instances::pool_of(a.server().data_dir(), key.id))
                          ? processes.has_processes(key.id)
                          : processes.pid_of(key.id) != 0;
    running += runs ? 1 : 0;
    const auto i = runs || has_quorum ? std::nullopt : s->row<instance>(key.project, key.id);
    if (!i || !fence::is_fencing_confirmed(*i) || i->wanted == power::stopped ||
        fenced.size() == overview_items_max)
      continue;
    const auto in = project_name(*s, key.project);
    fenced.push_back((in == default_project ? "" : in + "/") + i->name);
  }
  w.field("instances", std::uint64_t{own.size()}).field("instances_running", running);
  w.field("fenced", fenced);
}

/// Returns the name of the operation's instance; empty unless there is exactly one.
std::string instance_of_operation(const node::operation& o) {
  constexpr std::string_view collection = "/1.0/instances/";
  const auto paths = o.resources.find("instances");
  if (paths == o.resources.end() || paths->second.size() != 1 ||
      !paths->second.front().starts_with(collection))
    return {};
  const auto rest = paths->second.front().substr(collection.size());
  return rest.substr(0, rest.find_first_of("/?"));
}

void write_current_usage(json_writer& w, const usage::current_usage& now) {
  w.field("full_pools", now.full_pools);
  for (const auto& [name, amount] : {std::pair{"cpu", now.cpu.value_or(usage::capacity{})},
                                     {"memory", now.memory},
                                     {"storage", now.storage}})
    if (amount.total != 0)
      w.key(name)
          .begin_object()
          .field("used", amount.used)
          .field("total", amount.total)
          .end_object();
}

}  // namespace

std::string member_report(api& a) {
  json_writer w;
  w.begin_object().field("name", a.server().name());
  w.field("address", a.server().address()).field("data_dir", a.server().data_dir());
  w.field("version", build_version);
  if (const auto now = a.server().now(); now && (*now)->damage().is_damaged())
    w.field("damage", (*now)->damage().description())
        .field("repairing", (*now)->damage().is_repairing());
  const auto disk = storage::space_of(a.server().data_dir()).value_or(storage::disk_space{});
  w.key("disk").begin_object().field("total", disk.total).field("free", disk.free);
  w.field("used", disk.total - disk.unused);
  w.field("full", !storage::check_room(a.server().data_dir(), 0).ok()).end_object();
  if (double load = 0; ::getloadavg(&load, 1) == 1)
    w.field("load", static_cast<std::int64_t>(100 * load) / ::sysconf(_SC_NPROCESSORS_ONLN));
  write_own_sessions(w, *a.server().local_view(), a.server().self(), a.server().data_dir());
  const auto hanging = storage::hanging_pools(a.server().data_dir());
  w.key("hanging_pools").begin_array();
  for (const auto& pool : hanging) w.value(pool);
  write_instance_counts(w.end_array(), a, hanging);
  write_current_usage(w, *a.usage_recorder().current());
  w.key("operations").begin_array();
  std::size_t shown = 0;
  for (const auto& o : a.server().ops().list()) {
    if (o.has_ended() || o.kind == node::op_class::token || shown++ == overview_items_max) continue;
    w.begin_object().field("id", o.uuid).field("description", o.description);
    w.field("project", o.project).field("since", render::time(o.created_ms)).end_object();
  }
  w.end_array().key("failures").begin_array();
  for (const auto& o : a.server().ops().failures()) {
    w.begin_object().field("description", o.description).field("error", o.error);
    w.field("instance", instance_of_operation(o)).field("project", o.project);
    w.field("at", render::time(o.updated_ms)).end_object();
  }
  w.end_array().key("images").begin_array();
  for (const auto& [fingerprint, bytes] : a.images().all_coming()) {
    w.begin_object().field("fingerprint", fingerprint);
    w.field("here", bytes.first).field("size", bytes.second).end_object();
  }
  w.end_array().key("replicas").begin_array();
  std::size_t listed = 0;
  auto replicas = workflows::local_replica_report(a.work());
  if (replicas.size() > overview_instances_max)
    std::stable_partition(replicas.begin(), replicas.end(),
                          [](const auto& r) { return r.is_late(); });
  for (const auto& r : replicas) {
    if (listed++ == overview_instances_max) break;
    w.begin_object()
        .field("name", r.name)
        .field("project", r.project)
        .field("on", r.replica_member);
    w.key("age_ms");
    r.age_ms ? w.value(*r.age_ms) : w.null();
    w.field("interval_ms", r.interval_ms).field("why", r.why).field("late", r.is_late());
    w.field("bytes", r.bytes).field("took_ms", r.took_ms).end_object();
  }
  return w.end_array().end_object().take();
}

void write_capacities(json_writer& w, const json_object* report) {
  for (const char* name : {"cpu", "memory", "storage"}) {
    if (!report || !report->has(name)) {
      w.key(name).null();
      continue;
    }
    const auto amount = report->object(name);
    w.key(name)
        .begin_object()
        .field("used", amount.number("used"))
        .field("total", amount.number("total"))
        .end_object();
  }
}

}  // namespace muster::http
