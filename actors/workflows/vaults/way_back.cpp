#include "actors/workflows/vaults/way_back.hpp"

#include "actors/node/join_token.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/stage.hpp"
#include "actors/workflows/vaults/restoring.hpp"
#include "actors/workflows/vaults/saving.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

std::string minute_of(std::uint64_t ms) { return node::rfc3339(ms).substr(0, 16) + "Z"; }

/// Of each instance and volume its newest that is no later; the newest first.
result<std::vector<saved_backup>> newest_in(const context& ctx, const vault& v,
                                            std::uint64_t at_ms) {
  auto all = backups_in(ctx, v);
  std::set<std::string> seen;
  if (all)
    std::erase_if(*all, [&](auto& b) { return b.time_ms > at_ms || !seen.insert(b.of).second; });
  return all;
}

/// Whether it has its files, under its own name or another. @param shown of a volume
bool is_there(const state_view& s, const std::string& name, const std::string& shown,
              const std::string& owner) {
  if (!is_of_volume(name)) {
    const auto all = s.referring<instance>(by_uuid(name));
    return !all.empty() && all.front().status != instance_status::error;
  }
  const auto first = shown.find('/');
  const auto last = shown.rfind('/');
  const auto in = s.find(table::project, {}, shown.substr(0, first));
  const auto on = s.find(table::member, {}, owner);
  const auto all =
      in ? state::volumes_named(s, {in->value}, shown.substr(first + 1, last - first - 1),
                                shown.substr(last + 1))
         : std::vector<volume>{};
  return std::any_of(all.begin(), all.end(),
                     [&](const volume& v) { return !on || v.owner.value == on->value; });
}

result<member> member_for(const context& ctx, const saved_backup& b, const way_back& wish) {
  const auto s = ctx.server().local_view();
  const auto same = s->referring<instance>(by_uuid(b.of));
  auto m = same.empty() ? s->by_name<member>({}, b.owner)
                        : s->row<member>({}, {same.front().owner.value});
  if (!m || !ctx.online().contains(m->id()) || m->state != member_state::created)
    m = s->row<member>({}, {ctx.server().self().value});
  if (!wish.target.empty()) m = s->by_name<member>({}, wish.target);
  return m ? result<member>(*m) : fail(errc::not_found, "Cluster member not found");
}

status bring_one_back(const context& ctx, const caller& by, const vault& v, const saved_backup& b,
                      const way_back& wish, const vault_teller& tell) {
  const auto to = member_for(ctx, b, wish);
  if (!to) return to.error();
  const auto said =
      ask_for_vault(ctx, by, *to, v,
                    {{"restore", b.id}, {"as", wish.as}, {"shares", wish.name.empty() ? "1" : ""}});
  if (said) tell(*said + " (as of " + minute_of(b.time_ms) + ")");
  return said ? ok() : status(said.error());
}

/// One that fails holds up no other.
struct failures {
  const vault_teller& tell;
  std::size_t count = 0;
  void take(const std::string& shown, const status& done) {
    if (done) return;
    ++count;
    tell(shown + " is not back: " + done.error().detail);
  }
  [[nodiscard]] status end() const {
    if (count == 0) return ok();
    return fail(errc::refused, std::to_string(count) +
                                   " did not come back; the same command goes "
                                   "on with them once the cause is mended");
  }
};

}  // namespace

result<saved_backup> find_backup(const context& ctx, const vault& v, const way_back& wish) {
  auto all = backups_in(ctx, v);
  if (!all) return all.error();
  const auto shown = wish.project + "/" + wish.name;
  const auto s = ctx.server().local_view();
  const auto in = s->find(table::project, {}, wish.project);
  const auto now = in ? s->by_name<instance>({in->value}, wish.name) : std::nullopt;
  std::erase_if(*all, [&](auto& b) { return b.shown != shown && !(now && b.of == now->uuid); });
  for (const auto& b : *all)
    if (b.time_ms <= wish.at_ms) return b;
  return fail(errc::not_found, all->empty()
                                   ? "the vault has no " + shown + ": muster vault list " + v.name
                                   : "its oldest backup is of " + minute_of(all->back().time_ms));
}

status restore_from(const context& ctx, const caller& by, const vault& v, const way_back& wish,
                    const vault_teller& tell) {
  if (!wish.name.empty()) {
    const auto b = find_backup(ctx, v, wish);
    return b ? bring_one_back(ctx, by, v, *b, wish, tell) : b.error();
  }
  auto all = newest_in(ctx, v, wish.at_ms);
  if (!all) return all.error();
  std::erase_if(*all, [&](auto& b) { return !b.shown.starts_with(wish.project + "/"); });
  if (all->empty())
    return fail(errc::not_found, "the vault has nothing of project " + in_quotes(wish.project) +
                                     " of that time: muster vault list " + v.name);
  const auto had = repository(ctx.server().data_dir(), v).read(all->front().id, project_file_name);
  if (!had) return had.error();
  failures failed{tell};
  for (const auto& b : *all) {
    if (is_there(*ctx.server().local_view(), b.of, b.shown, b.owner))
      tell(b.shown + " is there, and stays as it is");
    else if (had->find(b.of + "\n") == std::string::npos)
      tell(b.shown + " had gone before the last run: name it, if it is wanted");
    else
      failed.take(b.shown, bring_one_back(ctx, by, v, b, wish, tell));
  }
  return failed.end();
}

status restore_records(const context& ctx, const caller& by, const vault& v,
                       const std::string& member_name, const std::string& of_cluster,
                       std::uint64_t at_ms, const vault_teller& tell) {
  auto all = backups_in(ctx, v);
  if (!all) return all.error();
  std::erase_if(*all, [&](const saved_backup& b) {
    return b.of != records_note || b.vault_name != v.name || b.time_ms > at_ms ||
           !b.cluster.starts_with(of_cluster);
  });
  if (all->empty())
    return fail(errc::not_found, "no vault " + in_quotes(v.name) + " has saved the records of a " +
                                     "cluster there by then: `restic snapshots` shows its name");
  const auto& b = all->front();
  for (const auto& other : *all)
    if (other.cluster != b.cluster)
      return fail(errc::bad_request, "several clusters are saved there: say --cluster " +
                                         b.cluster + " or --cluster " + other.cluster);
  const auto place = stage::begin(ctx.server().data_dir());
  if (!place) return place.error();
  const auto& folder = (*place)->folder();
  auto done =
      repository(ctx.server().data_dir(), v).restore(b.id, {{}, {{"written", folder}}, {}, {}}, {});
  if (done) done = ctx.server().go_on_from(folder + "/records/" + records_file_name, member_name);
  if (!done) return done;
  tell("the records of " + minute_of(b.time_ms) + " are back; this server is " + member_name);
  const auto now = ctx.server().read(node::freshness::strict);
  auto own = now ? now->state->by_name<vault>({}, v.name) : std::nullopt;
  if (!own) return fail(errc::unavailable, "it does not serve yet: say the same command again");
  own->config["to"] = value_in(v.config, "to");  // it may be found elsewhere now
  for (const auto& [name, secret] : v.secrets) own->secrets[name] = secret;
  const auto noted = ctx.submit(by, replace_object{*own, {}});
  return noted ? ok() : status(noted.error());
}

status restore_member(const context& ctx, const caller& by, const vault& v, std::uint64_t at_ms,
                      const vault_teller& tell) {
  const auto all = newest_in(ctx, v, at_ms);
  if (!all) return all.error();
  const auto self = ctx.server().self();
  const auto s = ctx.server().local_view();
  const auto notes = s->all<vault_note>(project_id{v.head.id.value});
  string_map lost;
  for (const auto& i : s->referring<instance>(by_id(table::member, self)))
    if (i.status == instance_status::error)
      lost[i.uuid] = project_name(*s, i.head.project) + "/" + i.name;
  for (const auto& n : notes)
    if (is_of_volume(n.name) && n.owner == ctx.server().name() &&
        !is_there(*s, n.name, n.shown, n.owner))
      lost[n.name] = n.shown;
  failures failed{tell};
  for (const auto& [name, shown] : lost) {
    const auto b =
        std::find_if(all->begin(), all->end(), [&of = name](auto& one) { return one.of == of; });
    if (b == all->end()) {
      tell(shown + " is not in this vault");
      continue;
    }
    const auto as = is_of_volume(name) ? "" : shown.substr(shown.find('/') + 1);
    const auto said = restore_here(ctx, by, v, {b->id, as, true, true});
    if (said) tell(*said + " (as of " + minute_of(b->time_ms) + ")");
    failed.take(shown, said ? ok() : status(said.error()));
  }
  const auto now = ctx.server().local_view();
  const auto online = ctx.online();
  const bool is_whole = std::all_of(notes.begin(), notes.end(), [&](const vault_note& n) {
    const auto on = now->find(table::member, {}, n.owner);
    return n.name == run_note || n.name == records_note || n.saved_ms == 0 ||
           (on && online.contains({on->value}) && is_there(*now, n.name, n.shown, n.owner));
  });
  if (is_whole && is_resting(*now, v) && wake_vault(ctx, by, v.head.id))
    tell("all is back; vault " + v.name + " goes on");
  return failed.end();
}

}  // namespace muster::workflows
