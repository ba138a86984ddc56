#include "actors/workflows/failover/gathering.hpp"

#include "actors/instances/vms/qemu.hpp"
#include "actors/instances/vms/vm_driver.hpp"
#include "actors/workflows/failover/host_checks.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "actors/workflows/replicas/stored_replicas.hpp"
#include "actors/workflows/replicas/sync_space.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/disk/disk_room.hpp"

#include <caf/send.hpp>

namespace muster::failover {

namespace {

using workflows::clock;
using workflows::context;
using fact_requests = std::map<member_id, fact_request>;
constexpr auto answer_timeout = std::chrono::seconds(2);

/// Returns whether this host can run VMs with KVM. The check starts a process, so the result is
/// cached for a minute.
bool has_local_kvm() {
  static std::mutex lock;
  static clock::time_point valid_until;
  static bool has_kvm = false;
  const std::lock_guard guard(lock);
  if (clock::now() < valid_until) return has_kvm;
  has_kvm = instances::vms::check_qemu() && instances::vms::check_kvm();
  valid_until = clock::now() + std::chrono::minutes(1);
  return has_kvm;
}

/// Returns the JSON description of this member's replica of an instance. A replica that was made
/// before the instance moved to another pool cannot be used, so its description is "{}".
std::string usable_description(const context& ctx, const state_view& s, object_id id) {
  auto description = workflows::describe_replica(ctx, id);
  const auto rows = s.referring<instance>(by_id(table::instance, id));
  const auto wanted = rows.empty() ? "" : root_pool_of(expand(s, rows.front()).devices);
  return wanted.empty() || json_at(description, "pool").value_or(wanted) == wanted ? description
                                                                                   : "{}";
}

/// Returns whether the pool lacks the space for the few small files that a start writes beside the
/// replica.
bool is_pool_full(const context& ctx, const std::string& pool) {
  constexpr std::uint64_t start_bytes = 512U << 10;
  const auto disk = storage::space_of(ctx.server().data_dir() + "/storage-pools/" + pool);
  return disk && disk->free < start_bytes;
}

void add_replica(member_facts& host, object_id of, const std::string& description) {
  const auto read = workflows::read_description(description, {});
  if (!read || !read->whole) return;
  const auto& last = *read->whole;
  host.replicas[of] = {last.of.generation, last.of.tree,    last.number,   last.age_ms,
                       read->image,        read->has_image, read->volumes, read->parts};
}

bool read_answer(const std::string& json, member_facts& host) {
  const auto said = json_object::parse(json, limits::answer_bytes_max);
  if (!said) return false;
  host.has_kvm = said->flag("kvm");
  host.memory_total = static_cast<std::uint64_t>(said->number("memory_total"));
  host.memory_free = static_cast<std::uint64_t>(said->number("memory_free"));
  const auto replicas = said->map("replicas").value_or(string_map{});
  for (const auto& [id, description] : replicas)
    add_replica(host, {units::number(id).value_or(0)}, description);
  const auto obstacles = said->map("obstacles").value_or(string_map{});
  for (const auto& [id, why] : obstacles)
    host.host_obstacles[{units::number(id).value_or(0)}] = why;
  return true;
}

std::string page_of(const std::vector<object_id>& ids, std::size_t first) {
  std::string list;
  for (auto n = first; n < std::min(ids.size(), first + ids_per_request); ++n)
    list += (list.empty() ? "" : ",") + std::to_string(ids[n].value);
  return list;
}

/// Asks all members in `waiting` for their facts in parallel, in batches of `ids_per_request`
/// instances.
void ask_in_pages(const context& ctx, std::vector<member> waiting, const fact_requests& asked,
                  facts& known) {
  for (std::size_t first = 0; !waiting.empty(); first += ids_per_request) {
    const auto path = [&](const member& m) {
      const auto& one = asked.at(m.id());
      return "/internal/failover/facts?replicas=" + page_of(one.replicas, first) +
             "&starts=" + page_of(one.starts, first) + (one.about_vms ? "&vms=1" : "");
    };
    const auto said = ctx.ask_each(waiting, path, clock::now() + answer_timeout);
    std::vector<member> unfinished;
    for (std::size_t n = 0; n < waiting.size(); ++n) {
      const auto id = waiting[n].id();
      const auto& one = asked.at(id);
      if (!said[n] || !read_answer(*said[n], known.members[id])) {
        known.members.erase(id);
        known.silent.insert(id);
      } else if (std::max(one.replicas.size(), one.starts.size()) > first + ids_per_request) {
        unfinished.push_back(waiting[n]);
      }
    }
    waiting = std::move(unfinished);
  }
}

/// Asks a member that runs an older release about its replicas. Such a member describes one replica
/// per request, and cannot check whether its host could start an instance.
void ask_older_member(const context& ctx, const member& m, const fact_request& asked,
                      facts& known) {
  member_facts host;
  for (const auto id : asked.replicas) {
    const auto path = [&](const member&) {
      return "/internal/replicas/" + std::to_string(id.value);
    };
    const auto said = ctx.ask_each({m}, path, clock::now() + answer_timeout);
    if (!said[0]) return;
    add_replica(host, id, *said[0]);
  }
  known.silent.erase(m.id());
  if (!asked.replicas.empty()) known.members[m.id()] = std::move(host);
}

fact_requests fact_requests_for(const state_view& s, const inquiry& about,
                                const std::set<member_id>& online) {
  fact_requests all;
  const auto ask_about_start = [&](const instance& i, member_id id) {
    all[id].starts.push_back(i.head.id);
    // The VM's owner is asked too, to find out whether the VM would go from KVM to emulation.
    if (is_machine(i)) all[id].about_vms = all[i.owner].about_vms = true;
  };
  for (const auto& i : about.replicated) {
    const bool has_needs = has_host_needs(s, i);
    for (const auto id : i.holders) {
      all[id].replicas.push_back(i.head.id);
      if (has_needs) ask_about_start(i, id);
    }
  }
  for (const auto& i : about.placed)
    if (is_machine(i) || (intent_of(i) != power::stopped && has_host_needs(s, i)))
      for (const auto id : online)
        if (id != i.owner) ask_about_start(i, id);
  std::erase_if(all, [&](const auto& one) {
    return !online.contains(one.first) || about.lost.contains(one.first);
  });
  return all;
}

result<scheduler::fleet> current_fleet(const context& ctx) {
  const auto asked = std::make_shared<std::promise<scheduler::fleet>>();
  auto answer = asked->get_future();
  caf::anon_send(ctx.scheduler(), scheduler::show_fleet{asked, true});
  if (answer.wait_for(std::chrono::seconds(5)) != std::future_status::ready)
    return fail(errc::timed_out, "The scheduler did not answer within 5 s");
  return answer.get();
}

}  // namespace

std::uint64_t own_silent_ms(const context& ctx, member_id other) {
  const auto running = ctx.server().now();
  if (!running) return 0;
  for (const auto& peer : (*running)->peers().health())
    if (peer.id == other && peer.level != 0 && peer.last_heard != clock::time_point{})
      return 1 + static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                                clock::now() - peer.last_heard)
                                                .count());
  return 0;
}

std::uint64_t reported_silent_ms(const context& ctx, member_id other) {
  std::uint64_t shortest = 0;
  const auto answers = ctx.ask_others(
      *ctx.server().local_view(), "/internal/failover/facts?member=" + std::to_string(other.value));
  for (const auto& json : answers) {
    const auto said = json_object::parse(json);
    const auto silent_ms = said ? static_cast<std::uint64_t>(said->number("silent_ms")) : 0;
    if (silent_ms != 0 && (shortest == 0 || silent_ms < shortest)) shortest = silent_ms;
  }
  return shortest;
}

std::string answer_fact_request(const context& ctx, const fact_request& asked) {
  const auto s = ctx.server().local_view();
  string_map replicas;
  string_map obstacles;
  for (const auto id : asked.replicas) {
    const auto key = std::to_string(id.value);
    replicas[key] = usable_description(ctx, *s, id);
    if (workflows::lacked_space_for(instances::container_name(id)) &&
        !json_at(replicas[key], "number"))
      obstacles[key] = "it has too little disk space for the replica";
    else if (const auto pool = json_at(replicas[key], "pool"); pool && is_pool_full(ctx, *pool))
      obstacles[key] = "its storage pool " + in_quotes(*pool) + " has no space left for a start";
  }
  for (const auto id : asked.starts)
    for (const auto& i : s->referring<instance>(by_id(table::instance, id)))
      if (auto why = host_obstacle(ctx, *s, i); !why.empty())
        obstacles[std::to_string(id.value)] = std::move(why);
  const auto memory = workflows::own_load(ctx, false).memory;
  json_writer w;
  w.begin_object().field("replicas", replicas).field("obstacles", obstacles);
  w.field("kvm", asked.about_vms && has_local_kvm());
  w.field("memory_total", memory.total).field("silent_ms", own_silent_ms(ctx, asked.about_member));
  return w.field("memory_free", memory.total - std::min(memory.total, memory.used))
      .end_object()
      .take();
}

result<facts> gather_facts(const context& ctx, const state_view& s, const inquiry& about) {
  const auto running = ctx.server().now();
  if (!running) return running.error();
  facts known{ctx.online(), (*running)->board().raft.members.voters};
  const auto asked = fact_requests_for(s, about, known.online);
  std::vector<member> others;
  for (const auto& [id, one] : asked)
    if (id == ctx.server().self())
      read_answer(answer_fact_request(ctx, one), known.members[id]);
    else if (auto m = s.row<member>({}, {id.value}))
      others.push_back(*std::move(m));
  ask_in_pages(ctx, others, asked, known);
  if (s.only<cluster>().value_or(cluster{}).level < levels::sixth)
    for (const auto& m : others)
      if (known.silent.contains(m.id())) ask_older_member(ctx, m, asked.at(m.id()), known);
  if (about.placed.empty()) return known;
  auto members = current_fleet(ctx);
  if (!members) return members.error();
  known.fleet = *std::move(members);
  return known;
}

std::string ask_host_obstacle(const context& ctx, const instance& i, const member& on) {
  facts known;
  ask_in_pages(ctx, {on}, {{on.id(), fact_request{.starts = {i.head.id}}}}, known);
  return known.members[on.id()].host_obstacles[i.head.id];
}

}  // namespace muster::failover
