#include "actors/workflows/replicas/holders.hpp"

#include "actors/instances/replicas/replicas_core.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/scheduler/wishes.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/machines/abilities.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/replica_wish.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

/// A restart of a server is no reason to copy everything to another one.
constexpr std::uint64_t away_ms_most = 300'000;

/// How many replicas each member has.
using replica_counts = std::map<member_id, std::size_t>;

bool has_wish(const string_map& config) { return !value_in(config, "cluster.replicas").empty(); }

/// Most instances want none, and that is seen without laying profiles under them.
class wishing {
public:
  explicit wishing(const state_view& s) {
    for (const auto& p : s.all<project>())
      if (has_wish(p.config)) projects_.insert(p.head.id.value);
    for (const auto& p : s.all<profile>())
      if (has_wish(p.config)) profiles_.insert(p.name);
  }
  [[nodiscard]] bool may_want(const instance& i) const {
    return !i.holders.empty() || has_wish(i.config) || projects_.contains(i.head.project.value) ||
           std::any_of(i.profiles.begin(), i.profiles.end(),
                       [&](const std::string& name) { return profiles_.contains(name); });
  }

private:
  std::set<std::uint64_t> projects_;
  std::set<std::string> profiles_;
};

/// Its volumes would take the place of others there.
bool has_room_for(const state_view& s, const std::vector<attached_volume>& volumes, member_id on) {
  return std::none_of(volumes.begin(), volumes.end(),
                      [&](const attached_volume& v) { return has_namesake(s, v.row, on); });
}

instances::holder_now standing_of_holder(const state_view& s, const instance& i, member_id id,
                                         const std::set<member_id>& online) {
  instances::holder_now h{id};
  const auto m = s.row<member>({}, {id.value});
  const auto standing = s.row<member_standing>({}, {id.value}).value_or(member_standing{});
  const bool is_here =
      online.contains(id) ||
      (standing.silent_since_ms != 0 && wall_ms() < standing.silent_since_ms + away_ms_most) ||
      !standing.is_offline;
  h.is_able = m && may_receive(*m) && is_here && scheduler::check_architecture(i, *m).ok();
  h.is_home = m && value_in(i.config, origin_key) == m->name;
  h.is_seeded = std::find(i.seeded.begin(), i.seeded.end(), id) != i.seeded.end();
  return h;
}

/// Members that could have another one, as the scheduler ranks them.
std::vector<instances::holder_to_be> find_candidates(const context& ctx, const state_view& s,
                                                     const instance& i,
                                                     const replica_counts& counts) {
  scheduler::placement_wish asked{i.head.project, i.name, scheduler::wish_of(s, i)};
  asked.bounds.away_from = i.owner;
  asked.bounds.must_fit = true;
  if (is_machine(i))
    for (const auto& [id, one] : abilities_of(ctx, s))
      if (!one.runs_machines) asked.bounds.without_machines.push_back(id);
  if (!heed_personalities(ctx, s, asked)) return {};
  const auto seen = look_at_members(ctx, asked);
  if (!seen) return {};
  const auto domain_of = [&](member_id id) {
    return s.row<member>({}, {id.value}).value_or(member{}).failure_domain;
  };
  const auto own = domain_of(i.owner);
  std::vector<instances::holder_to_be> all;
  for (const auto& v : seen->verdicts)
    if (v.rejected_by.empty() && v.id != i.owner) {
      const auto at = counts.find(v.id);
      all.push_back({v.id, domain_of(v.id) != own, at == counts.end() ? 0 : at->second});
    }
  return all;
}

/// Members that take no more files, by pool; the scheduler is asked once for each.
using full_members = std::map<std::string, std::set<member_id>>;

bool is_full_for(const context& ctx, const state_view& s, const instance& i, member_id on,
                 full_members& known) {
  scheduler::placement_wish asked{i.head.project, i.name, {}};
  asked.bounds.takes.pool = scheduler::wish_of(s, i).takes.pool;
  const auto [at, is_new] = known.try_emplace(asked.bounds.takes.pool);
  if (is_new)
    if (const auto seen = look_at_members(ctx, asked))
      for (const auto& v : seen->verdicts)
        if (v.rejected_by.ends_with("disk is full")) at->second.insert(v.id);
  return at->second.contains(on);
}

void place_replicas_of(const context& ctx, const state_view& s, const instance& i,
                       replica_counts& counts, full_members& full) {
  const auto wish = replica_wish_of(s, i);
  const auto wanted = wish.barred_by.empty() ? wish.count : 0;
  const auto online = ctx.online();
  std::vector<instances::holder_now> now;
  now.reserve(i.holders.size());
  const auto volumes = volumes_of(s, i);
  for (const auto id : i.holders) {
    now.push_back(standing_of_holder(s, i, id, online));
    now.back().is_able =
        now.back().is_able && has_room_for(s, volumes, id) && !is_full_for(ctx, s, i, id, full);
  }
  std::vector<instances::holder_to_be> others;
  if (instances::holders_missing(wanted, now) != 0) {
    others = find_candidates(ctx, s, i, counts);
    std::erase_if(others, [&](const auto& m) { return !has_room_for(s, volumes, m.id); });
  }
  const auto next = instances::choose_holders(wanted, now, std::move(others));
  if (next == i.holders) return;
  const auto done =
      ctx.submit(the_cluster("replicas"), place_replicas{key_of(i), i.generation, next});
  if (!done) return;  // else at the next look
  for (const auto id : next)
    if (std::find(i.holders.begin(), i.holders.end(), id) == i.holders.end()) ++counts[id];
}

}  // namespace

void place_replicas_of_all(const context& ctx, log_index& none_wants_at) {
  const auto s = ctx.server().local_view();
  if (s->applied() == none_wants_at) return;
  if (s->only<cluster>().value_or(cluster{}).level < levels::fourth) return;
  const wishing all(*s);
  std::vector<instance> some;
  replica_counts counts;
  s->each(table::instance, std::nullopt, [&](const object& row) {
    const auto& i = std::get<instance>(row);
    for (const auto id : i.holders) ++counts[id];
    if (all.may_want(i) && i.status != instance_status::creating &&
        i.status != instance_status::error)
      some.push_back(i);
    return true;
  });
  none_wants_at = some.empty() ? s->applied() : log_index{};
  full_members full;
  for (const auto& i : some) place_replicas_of(ctx, *s, i, counts, full);
}

}  // namespace muster::workflows
