#include "actors/workflows/replicas/replica_healing.hpp"

#include "actors/instances/replicas/replica_store.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/replicas/held_replicas.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/replica_wish.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

using namespace std::chrono_literals;
constexpr auto holders_answer_within = 2s;
constexpr const char* went_on = "Instance went on from a replica";

std::string replica_path(const instance& i) {
  return "/internal/replicas/" + std::to_string(i.head.id.value) +
         "?home=" + std::to_string(i.head.project.value);
}

/// Of a volume that was attached or restored since, there is nothing in the round.
bool has_all(const described_replica& there, const std::vector<attached_volume>& volumes) {
  return std::all_of(volumes.begin(), volumes.end(),
                     [&](const attached_volume& v) { return there.volumes.contains(v.row.uuid); });
}

/// What holders say that may run it, this member among them.
std::vector<described_replica> ask_holders(const context& ctx, const state_view& s,
                                           const instance& i,
                                           const std::vector<attached_volume>& volumes) {
  std::vector<member> others;
  std::vector<described_replica> all;
  const auto add = [&](const std::string& said, member_id on) {
    if (auto there = read_description(said, on); there && there->whole && has_all(*there, volumes))
      all.push_back(*std::move(there));
  };
  const auto online = ctx.online();
  for (const auto id : i.holders) {
    auto m = s.row<member>({}, {id.value});
    if (!m || !may_receive(*m) || !online.contains(id) || !scheduler::check_architecture(i, *m))
      continue;
    if (id == ctx.server().self())
      add(describe_replica(ctx, i.head.id), id);
    else
      others.push_back(*std::move(m));
  }
  const auto said = ctx.ask_each(
      others, [&](const member&) { return replica_path(i); }, clock::now() + holders_answer_within);
  for (std::size_t n = 0; n < others.size(); ++n)
    if (said[n]) add(*said[n], others[n].id());
  return all;
}

/// As in `heal_instance`.
string_map folders_there(const state_view& s, const std::vector<attached_volume>& volumes,
                         const instances::round_number& round) {
  string_map all;
  const auto add = [&](const std::string& uuid) { all[uuid] = instances::uuid_there(uuid, round); };
  for (const auto& v : volumes) {
    add(v.row.uuid);
    for (const auto& one : s.all<volume_snapshot>(within(v.row))) add(one.uuid);
  }
  return all;
}

/// Snapshots that were made after the round are not there. Gives their names.
std::string drop_missing(const context& ctx, const caller& by, const state_view& s,
                         const instance& i, const std::vector<attached_volume>& volumes,
                         const string_map& parts) {
  std::string names;
  if (parts.empty()) return names;  // a holder of a round has some: this one has not told them
  const auto look = [&](const auto& one) {
    if (parts.contains(instances::snapshot_part(one.uuid))) return;
    if (ctx.submit(by, erase_object{key_of(one), {}}))
      names += (names.empty() ? "" : ", ") + one.name;
  };
  for (const auto& one : s.all<instance_snapshot>(within(i))) look(one);
  for (const auto& v : volumes)
    for (const auto& one : s.all<volume_snapshot>(within(v.row))) look(one);
  return names;
}

/// @param missing names of snapshots @param lost_ms what it had written for so long when its member
/// was heard last
void tell_people(const context& ctx, const caller& by, const instance& i, const member& lost,
                 const member& on, std::uint64_t lost_ms, const std::string& missing) {
  constexpr std::uint64_t second_ms = 1000;
  const auto seconds = std::to_string((lost_ms + second_ms - 1) / second_ms);
  (void)ctx
      .submit(by,
              raise_warning{went_on, on.id(), key_of(i),
                            "what it wrote in the last " + seconds + " s before " + lost.name +
                                " was lost is not in it" +
                                (missing.empty() ? "" : ", nor the snapshots " + missing) + ". " +
                                lost.name + " keeps its own files for a week: muster undelete",
                            severity::moderate})
      .ok();
}

/// @param failed holders that could not open their round; one that has failed twice is left out
status go_on_once(const context& ctx, const caller& by, const instance& i, const member& lost,
                  const member_loss& how, std::multiset<member_id>& failed) {
  const auto s = ctx.server().local_view();
  const auto volumes = volumes_of(*s, i);
  const auto described = ask_holders(ctx, *s, i, volumes);
  std::vector<instances::held_replica> held;
  held.reserve(described.size());
  for (const auto& one : described)
    if (failed.count(one.whole->on) < 2) held.push_back(*one.whole);
  const auto newest = instances::newest_of(held, {i.generation, i.tree});
  const auto on = newest ? s->row<member>({}, {newest->on.value}) : std::nullopt;
  if (!on)
    return fail(errc::unavailable,
                "no member that is online has a whole replica of its files as they were last");
  const auto lost_ms = newest->age_ms - std::min(newest->age_ms, how.silent_ms);
  if (!how.is_said_by_a_person && lost_ms > replica_wish_of(*s, i).oldest_ms)
    return fail(errc::refused,
                "its newest replica lacks " + std::to_string(lost_ms / 1000) +
                    " s, more than cluster.replicas.oldest. To take it: incus cluster evacuate " +
                    lost.name + " --action heal --force");
  const auto path = replica_path(i) + "&round=" + std::to_string(newest->number);
  auto opened = on->id() == ctx.server().self() ? open_replica(ctx, i, newest->number)
                                                : ask_member(ctx, by, *on, "POST", path);
  if (!opened) {
    failed.insert(on->id());
    return opened;
  }
  auto origin = value_in(i.config, origin_key);
  if (origin.empty()) origin = lost.name;
  if (auto noted =
          edit_config(ctx, by, key_of(i),
                      {{origin_key, origin}, {choice_key, on->name + ": had its newest replica"}});
      !noted)
    return noted;
  if (how.is_back()) return fail(errc::conflict, "its member is back");  // opening may take long
  const auto healed =
      ctx.submit(by, heal_instance{key_of(i), on->id(), i.generation, lost_ms,
                                   folders_there(*s, volumes, {i.generation, newest->number})});
  if (!healed) return healed.error();
  const auto its = std::find_if(described.begin(), described.end(), [&](const auto& one) {
    return one.whole->on == newest->on && one.whole->number == newest->number;
  });
  const auto missing = drop_missing(ctx, by, *s, i, volumes, its->parts);
  tell_people(ctx, by, i, lost, *on, lost_ms, missing);
  return ok();
}

}  // namespace

/// A holder that is asked to open its round may finish a later one first.
status go_on_from_replica(const context& ctx, const caller& by, const instance& i,
                          const member& lost, const member_loss& how) {
  std::multiset<member_id> failed;
  for (status first = ok();;) {
    const auto before = failed.size();
    auto done = go_on_once(ctx, by, i, lost, how, failed);
    if (done) return done;
    if (first) first = done;
    if (failed.size() == before) return first;
  }
}

std::string losses_of(const state_view& s, const instance& i) {
  std::string lines;
  if (i.lost.empty()) return lines;
  for (const auto& w : s.referring<warning>(by_subject(key_of(i))))
    if (w.type == went_on) lines += w.type + ": " + w.message + "\n";
  return lines;
}

}  // namespace muster::workflows
