#include "actors/workflows/failover/gathering.hpp"

#include "actors/fence/previous_run.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/instances/vms/vm_disks.hpp"
#include "actors/node/runtime.hpp"
#include "actors/replicas/stored_replicas.hpp"
#include "actors/replicas/sync_space.hpp"
#include "actors/workflows/failover/host_checks.hpp"
#include "actors/workflows/failover/start_obstacles.hpp"
#include "actors/workflows/placement/loads.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/expanded.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/shared_map.hpp"

#include <sstream>

namespace muster::failover {

namespace {

using workflows::clock;
using workflows::context;
using fact_requests = std::map<member_id, fact_request>;
constexpr auto answer_timeout = std::chrono::seconds(2);

/// Returns whether this host can run VMs with KVM. The check starts a process, so the result is
/// cached for a minute.
bool has_local_kvm() {
  static clock::time_point valid_until;
  static bool has_kvm = false;
  const storage::resource_lock one_at_a_time(storage::lock_kind::kvm_probe, {},
                                             storage::program_lock_timeout);
  if (!one_at_a_time) return false;
  if (clock::now() < valid_until) return has_kvm;
  has_kvm = instances::vms::check_qemu() && instances::vms::check_kvm();
  valid_until = clock::now() + std::chrono::minutes(1);
  return has_kvm;
}

/// Describes this member's replica of an instance. A replica that was made before the instance
/// moved to another pool cannot be used, so its description is empty.
replicas::calls::replica_description usable_description(const context& ctx, const state_view& s,
                                                        object_id id) {
  auto description = replicas::describe_replica(ctx, id);
  const auto rows = s.referring<instance>(by_id(table::instance, id));
  if (!rows.empty() && rows.front().seeded.empty() &&
      description.generation + 1 < rows.front().generation)
    if (auto former = replicas::describe_former_files(ctx, rows.front()); former.is_complete)
      description = std::move(former);
  const auto wanted = rows.empty() ? "" : root_pool_of(expand(s, rows.front()).devices);
  if (!wanted.empty() && description.is_complete && description.pool != wanted) description = {};
  return description;
}

std::vector<object_id> page_of(const std::vector<object_id>& ids, std::size_t first) {
  const auto at = [&](std::size_t n) {
    return ids.begin() + static_cast<std::ptrdiff_t>(std::min(n, ids.size()));
  };
  return {at(first), at(first + ids_per_request)};
}

/// Returns whether the pool lacks the space for the few small files that a start writes beside the
/// replica.
bool is_pool_full(const context& ctx, const std::string& pool) {
  constexpr std::uint64_t start_bytes = 512U << 10;
  const auto disk = storage::space_of(paths::pool(ctx.server().data_dir(), pool));
  return disk && disk->free < start_bytes;
}

/// Returns the memory of a local container that the kernel cannot reclaim without swap, in bytes.
std::uint64_t unreclaimable_memory(const context& ctx, object_id id) {
  std::istringstream lines(
      instances::container_cgroups(ctx.server().data_dir(), id).text("memory.stat"));
  std::map<std::string, std::uint64_t> bytes;
  for (std::string name; lines >> name;) lines >> bytes[name];
  return bytes.contains("anon") ? bytes["anon"] + bytes["shmem"]
                                : bytes["total_rss"] + bytes["total_shmem"];
}

/// The memory that containers used when their owner last answered, for use after its loss.
storage::shared_map<object_id, std::uint64_t>& last_memory_used() {
  static storage::shared_map<object_id, std::uint64_t> all(std::chrono::hours(1));
  return all;
}

std::uint64_t own_since_previous_run_ms(const context& ctx) {
  const auto end_ms = fence::previous_run_end_ms(ctx.server().data_dir());
  return end_ms == 0 ? 0 : wall_ms() - std::min(wall_ms(), end_ms);
}

/// Adds the description of a local replica to the answer. A pool that hangs is not read, so that it
/// does not silence the member for the instances in other pools.
void add_own_replica(const context& ctx, const state_view& s, object_id id,
                     const std::set<std::string>& hanging, workflows::calls::host_facts& own) {
  for (const auto& i : hanging.empty() ? std::vector<instance>{}
                                       : s.referring<instance>(by_id(table::instance, id)))
    if (const auto pool = root_pool_of(expand(s, i).devices); hanging.contains(pool))
      return own.obstacles.push_back(
          {id, "its storage pool " + in_quotes(pool) + " does not answer"});
  own.replicas.push_back({id, usable_description(ctx, s, id)});
  const auto& replica = own.replicas.back().replica;
  if (!replica.is_complete && ctx.replica_space().has_refused(instances::container_name(id)))
    own.obstacles.push_back({id, "it has too little disk space for the replica"});
  else if (replica.is_complete && is_pool_full(ctx, replica.pool))
    own.obstacles.push_back(
        {id, "its storage pool " + in_quotes(replica.pool) + " has no space left for a start"});
}

void add_replica(member_facts& host, object_id of, const replicas::calls::replica_description& d) {
  if (d.is_complete)
    host.replicas[of] = {d.generation, d.tree,         d.number,  d.age_ms,
                         d.image,      !d.lacks_image, d.volumes, d.parts};
}

void read_answer(const workflows::calls::host_facts& said, member_facts& host) {
  host.has_kvm = said.has_kvm;
  host.memory_total = said.memory_total;
  host.memory_free = said.memory_free;
  for (const auto& [of, description] : said.replicas) add_replica(host, of, description);
  for (const auto& [of, why] : said.obstacles) host.host_obstacles[of] = why;
  for (const auto& [of, why] : said.caveats) host.host_caveats[of] = why;
  for (const auto& [of, bytes] : said.memory_used) last_memory_used().put(of, bytes);
}

/// Asks all members in `waiting` for their facts in parallel, in batches of `ids_per_request`
/// instances.
void ask_in_pages(const context& ctx, std::vector<member> waiting, const fact_requests& asked,
                  facts& known) {
  for (std::size_t first = 0; !waiting.empty(); first += ids_per_request) {
    const auto page_for = [&](const member& m) {
      const auto& one = asked.at(m.id());
      return fact_request{page_of(one.replicas, first),
                          page_of(one.starts, first),
                          one.about_vms,
                          {},
                          page_of(one.running, first)};
    };
    const auto said = ctx.peers().query_each(waiting, page_for, answer_timeout);
    std::vector<member> unfinished;
    for (std::size_t n = 0; n < waiting.size(); ++n) {
      const auto id = waiting[n].id();
      const auto& one = asked.at(id);
      if (said[n]) read_answer(*said[n], known.members[id]);
      if (!said[n]) {
        known.members.erase(id);
        known.silent.insert(id);
      } else if (std::max({one.replicas.size(), one.starts.size(), one.running.size()}) >
                 first + ids_per_request) {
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
    const auto said = ctx.peers().call({}, m, replicas::calls::describe_replica{{{}, id}},
                                       {answer_timeout, true});
    if (!said) return;
    add_replica(host, id, *said);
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
  for (const auto* listed : {&about.replicated, &about.placed})
    for (const auto& i : *listed)
      if (about.with_memory && !is_machine(i) && i.status == instance_status::running)
        all[i.owner].running.push_back(i.head.id);
  std::erase_if(all, [&](const auto& one) {
    return !online.contains(one.first) || about.lost.contains(one.first);
  });
  return all;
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
  for (const auto& said :
       ctx.query_others(*ctx.server().local_view(), fact_request{.about_member = other}))
    if (said.silent_ms != 0 && (shortest == 0 || said.silent_ms < shortest))
      shortest = said.silent_ms;
  return shortest;
}

std::uint64_t since_previous_quorum_ms(const context& ctx) {
  const auto voters = ctx.server().voters();
  if (!voters) return 0;
  const auto others = ctx.others_online(*ctx.server().local_view());
  const auto said = ctx.peers().query_each(
      others, [&](const member& m) { return fact_request{.about_member = m.id()}; },
      std::chrono::seconds(1));
  auto shortest = own_since_previous_run_ms(ctx);
  auto votes = std::ranges::count(*voters, ctx.server().self());
  for (std::size_t n = 0; n < others.size(); ++n) {
    shortest = std::min(shortest, said[n] ? said[n]->since_previous_run_ms : 0);
    votes += std::ranges::count(*voters, others[n].id());
  }
  return votes > std::ssize(*voters) / 2 ? shortest : 0;
}

workflows::calls::host_facts answer_fact_request(const context& ctx, const fact_request& asked) {
  const auto s = ctx.server().local_view();
  workflows::calls::host_facts own;
  const auto hanging = storage::hanging_pools(ctx.server().data_dir());
  for (const auto id : asked.replicas) add_own_replica(ctx, *s, id, hanging, own);
  for (const auto id : asked.starts)
    for (const auto& i : s->referring<instance>(by_id(table::instance, id)))
      if (auto why = host_obstacle(ctx, *s, i); !why.empty())
        own.obstacles.push_back({id, std::move(why)});
      else if (auto caveat = host_caveat(*s, i); !caveat.empty())
        own.caveats.push_back({id, std::move(caveat)});
  if (const auto caveat = cgroup_caveat(); !caveat.empty())
    for (const auto* ids : {&asked.replicas, &asked.starts})
      for (const auto id : *ids) own.caveats.push_back({id, caveat});
  for (const auto id : asked.running)
    own.memory_used.push_back({id, unreclaimable_memory(ctx, id)});
  const auto memory = workflows::own_load(ctx, false).memory;
  own.has_kvm = asked.about_vms && has_local_kvm();
  own.memory_total = memory.total;
  own.memory_free = memory.total - std::min(memory.total, memory.used);
  own.silent_ms = own_silent_ms(ctx, asked.about_member);
  if (asked.about_member) own.since_previous_run_ms = own_since_previous_run_ms(ctx);
  return own;
}

result<facts> gather_facts(const context& ctx, const state_view& s, const inquiry& about) {
  const auto voters = ctx.server().voters();
  MUSTER_TRY(voters);
  facts known{ctx.online(), *voters};
  const auto asked = fact_requests_for(s, about, known.online);
  std::vector<member> others;
  for (const auto& [id, one] : asked)
    if (id == ctx.server().self())
      read_answer(answer_fact_request(ctx, one), known.members[id]);
    else if (auto m = s.row<member>({}, {id.value}))
      others.push_back(*std::move(m));
  ask_in_pages(ctx, others, asked, known);
  if (!supports(s, feature::typed_calls))
    for (const auto& m : others)
      if (known.silent.contains(m.id())) ask_older_member(ctx, m, asked.at(m.id()), known);
  for (const auto* listed : {&about.replicated, &about.placed})
    for (const auto& i : *listed)
      if (const auto bytes = about.with_memory ? last_memory_used().get(i.head.id) : 0; bytes != 0)
        known.memory_used[i.head.id] = bytes;
  if (about.placed.empty()) return known;
  auto members = ctx.fleet(true);
  MUSTER_TRY(members);
  known.fleet = *std::move(members);
  return known;
}

facts ask_about_starts(const context& ctx, const state_view& s, const std::vector<instance>& all,
                       const member& on) {
  facts known{.online = {on.id()}, .voters = {}};
  fact_request asked;
  for (const auto& i : all)
    if (has_host_needs(s, i)) asked.starts.push_back(i.head.id);
  if (asked.starts.empty()) return known;
  if (on.id() == ctx.server().self())
    read_answer(answer_fact_request(ctx, asked), known.members[on.id()]);
  else
    ask_in_pages(ctx, {on}, {{on.id(), asked}}, known);
  return known;
}

}  // namespace muster::failover
