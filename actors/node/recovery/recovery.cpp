#include "actors/node/recovery/recovery.hpp"

#include "actors/node/activation.hpp"
#include "actors/node/member_files.hpp"
#include "actors/node/recovery/new_epoch.hpp"
#include "actors/node/secrets.hpp"
#include "actors/node/stores/known_members.hpp"
#include "actors/node/stores/member_stores.hpp"
#include "actors/raft/core/quorum.hpp"
#include "actors/roles/roles_core.hpp"
#include "schemas/basic/damage_advice.hpp"
#include "schemas/codec/codec.hpp"
#include "schemas/only_copies.hpp"
#include "storage/data_layout.hpp"
#include "storage/log/raft_store.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/rows/map_view.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::node {

namespace fs = std::filesystem;

namespace {

/// Inspects the stores of a member that does not run. If the state is lost, the log cannot be
/// applied, so the plan continues from whatever older state is left.
result<member_stores> readable_stores(const std::string& data_dir, const storage::identity& who) {
  auto s = inspect_stores(data_dir, who, nullptr);
  if (!s || !s->plan.is_state_lost) return s;
  s->plan.start.snapshot = s->state ? s->state->meta() : raft::snapshot_meta{};
  s->plan.start.applied = s->plan.start.snapshot.index;
  s->plan.start.entries.clear();
  return s;
}

raft_term last_term_of(const raft::start_state& start) {
  return start.entries.empty() ? start.snapshot.term : start.entries.back().term;
}
log_index last_of(const raft::start_state& start) {
  return start.entries.empty() ? start.snapshot.index : start.entries.back().index;
}

/// What an earlier recovery has kept there goes on under another name.
void make_way(const std::string& place) {
  std::error_code failed;
  auto other = place;
  for (int n = 2; fs::exists(other, failed); ++n) other = place + "-" + std::to_string(n);
  if (other != place) fs::rename(place, other, failed);
}

/// Damaged files are linked instead of copied, because they may be unreadable.
status back_up(const std::string& data_dir, const std::string& into, const member_stores& s) {
  make_way(into);
  std::error_code failed;
  fs::create_directories(into, failed);
  for (const std::string name : {"raft", "state", "identity", "cluster.crt", "cluster.key"}) {
    if (failed || !fs::exists(data_dir + "/" + name)) continue;
    if ((name == "raft" && !s.log) || (name == "state" && !s.state_damage.empty()))
      MUSTER_TRY(preserve_files(data_dir + "/" + name, into + "/" + name));
    else
      fs::copy(data_dir + "/" + name, into + "/" + name,
               fs::copy_options::recursive | fs::copy_options::overwrite_existing, failed);
  }
  if (failed) return fail(errc::refused, "cannot save a copy in " + into + ": " + failed.message());
  return storage::sync_directory(into);
}

/// Without a record in the state, the log must create this member's record: its first command does
/// that for the first member, and the record of any other member precedes its configuration entry.
bool has_own_record(const state_view& state, const raft::start_state& start, member_id self) {
  return state.row<member>({}, {self.value}) ||
         (std::ranges::contains(raft::all_of(members_of(start)), self) &&
          std::ranges::contains(start.entries, raft::entry_kind::command, &raft::entry::kind));
}

/// Appends the entries of a new epoch. A damaged log is replaced by its readable part.
status write_new_epoch(const std::string& data_dir, member_stores& s, const raft::hard_state& hard,
                       const std::vector<raft::entry>& entries) {
  const auto& start = s.plan.start;
  if (s.log && !s.plan.is_state_lost)
    return s.log->write(hard, s.plan.log_begins_anew ? std::optional(start.snapshot) : std::nullopt,
                        entries);
  s.log.reset();
  storage::raft_store::contents kept{hard, start.snapshot, start.entries};
  kept.entries.append_range(entries);
  return storage::raft_store::replace(data_dir + paths::raft_log, storage::log_disk::here(), {},
                                      kept, {});
}

result<std::vector<member_id>> ids_of(const offline_view& here,
                                      const std::vector<std::string>& names) {
  std::vector<member_id> ids;
  for (const auto& name : names) {
    const auto at = std::find_if(here.all.begin(), here.all.end(),
                                 [&](const offline_member& m) { return m.name == name; });
    if (at == here.all.end()) return fail(errc::not_found, "there is no member named " + name);
    if (at->id == here.who.member)
      return fail(errc::bad_request, name + " is this member and cannot be declared dead");
    ids.push_back(at->id);
  }
  return ids;
}

std::uint64_t last_stamp_of(const raft::start_state& start) {
  return start.entries.empty() ? start.snapshot.stamp_ms : start.entries.back().stamp_ms;
}

}  // namespace

result<offline_view> look_offline(const std::string& data_dir) {
  if (is_running(data_dir)) return fail(errc::busy, "The daemon is running, please stop it first.");
  auto who = find_identity(data_dir);
  if (!who) return who.error();
  if (!*who) return fail(errc::not_found, data_dir + " contains no cluster member");
  auto s = readable_stores(data_dir, **who);
  if (!s) return s.error();
  offline_view view;
  view.who = **who;
  const auto& start = s->plan.start;
  view.last_term = last_term_of(start);
  view.last = last_of(start);
  view.applied = start.applied;
  view.members = members_of(start);
  view.edited = load_edited(data_dir);
  view.log_damage = s->log_damage;
  view.is_state_lost = s->plan.is_state_lost;
  view.once_applied = s->mark->read().index;
  const auto state = s->state ? s->state->view() : std::make_unique<storage::map_view>();
  const auto known = load_known_members(data_dir, view.who);
  const bool is_damaged = !view.log_damage.empty() || view.is_state_lost;
  view.has_records = !is_damaged || has_own_record(*state, start, view.who.member);
  view.runs_for = is_damaged || state->applied() < known.as_of
                      ? "a damaged Raft log or state"
                      : reason_to_run(*state, view.who.member);
  for (const auto& m : newest_members(*state, known))
    view.all.push_back({m.id(), m.name, address_of(m, view.edited), m.fingerprint,
                        roles::role_name(view.members, m.id())});
  return view;
}

std::optional<failure> why_not_recover(const offline_view& here,
                                       const std::vector<reached_member>& reached) {
  // A quorum is of no use if none of its members has a state. A damaged log does not vote.
  const bool has_state =
      !here.is_state_lost || std::ranges::contains(reached, false, &reached_member::is_state_lost);
  const auto is_reached = [&](const offline_member& m) {
    if (m.id == here.who.member) return has_state && here.log_damage.empty();
    return has_state && std::ranges::any_of(reached, [&](const reached_member& r) {
             return r.name == m.name && !r.is_repairing;
           });
  };
  const auto member_of = [&](member_id id) {
    const auto at = std::find_if(here.all.begin(), here.all.end(),
                                 [&](const offline_member& m) { return m.id == id; });
    return at == here.all.end() ? nullptr : &*at;
  };
  const auto& deciding = raft::deciding_voters(here.members, [&](member_id id) {
    const auto* m = member_of(id);
    return m && is_reached(*m);
  });
  std::string names;
  std::size_t voters = 0;
  for (const auto id : deciding) {
    const auto* m = member_of(id);
    if (!m || !is_reached(*m)) continue;
    ++voters;
    names += (names.empty() ? "" : ", ") + m->name;
  }
  if (voters * 2 > deciding.size())
    return fail(errc::refused, "a quorum of the voters can be reached (" + names +
                                   "): nothing has to be recovered. Start this member as it is");
  for (const auto& r : reached) {
    if (r.is_state_lost) continue;  // that member cannot apply its log
    if (r.role == "leader")
      return fail(errc::refused, r.name + " is the leader: nothing has to be recovered");
    if (std::pair(r.last_term, r.last) > std::pair(here.last_term, here.last))
      return fail(errc::refused, r.name + " has a newer log (term " +
                                     std::to_string(r.last_term.value) + ", index " +
                                     std::to_string(r.last.value) + "): stop it and recover there");
  }
  if (!here.has_records)
    return fail(errc::corrupt,
                std::string("Cannot recover from this member: neither its Raft log nor its state "
                            "has readable records. If another member has survived, recover there "
                            "first") +
                    damage_advice);
  return std::nullopt;
}

result<std::vector<std::string>> only_copies_of_dead(const std::string& data_dir,
                                                     const offline_view& here,
                                                     const std::vector<std::string>& dead) {
  const auto ids = ids_of(here, dead);
  MUSTER_TRY(ids);
  const auto s = readable_stores(data_dir, here.who);
  MUSTER_TRY(s);
  if (!s->state) return std::vector<std::string>{};
  return only_copies_on(*s->state->view(), {ids->begin(), ids->end()});
}

result<std::uint64_t> recover(const std::string& data_dir, const offline_view& here,
                              const std::vector<std::string>& dead) {
  auto ids = ids_of(here, dead);
  if (!ids) return ids.error();
  auto who = here.who;
  // The command below is this run's only write. It follows runs from other copies of the disk too.
  constexpr std::uint64_t beyond_other_runs = (1ULL << 36) + 1;
  who.started.value += beyond_other_runs;
  ++who.epoch_counter;
  who.epoch_random = random_number();
  auto s = readable_stores(data_dir, here.who);
  if (!s) return s.error();
  const auto& start = s->plan.start;
  if (last_of(start) != here.last)
    return fail(errc::conflict,
                "the member has run since its log was inspected; run the recovery again");
  s->state.reset();  // an open store may change its files during the copy
  const auto kept = data_dir + paths::before_recovery + std::to_string(who.epoch_counter);
  if (auto copied = back_up(data_dir, kept, *s); !copied) return copied.error();
  if (auto noted = storage::begin_new_lineage(data_dir); !noted) return noted.error();
  // The epoch comes first: should the rest not be done, nobody follows this member, and it is done
  // again.
  if (auto stored = storage::store_identity(data_dir + paths::identity, who); !stored)
    return stored.error();
  const raft::hard_state hard{{std::max(start.hard.term.value, here.last_term.value) + 1}, {}};
  const auto entries = new_epoch(
      {here.last, here.last_term, last_stamp_of(start), here.members}, hard.term, who,
      {recover_cluster{who.epoch_counter, who.epoch_random, who.member, *std::move(ids)}});
  MUSTER_TRY(write_new_epoch(data_dir, *s, hard, entries));
  return who.epoch_counter;
}

}  // namespace muster::node
