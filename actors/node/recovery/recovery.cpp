#include "actors/node/recovery/recovery.hpp"

#include "actors/node/activation.hpp"
#include "actors/node/member_files.hpp"
#include "actors/node/recovery/new_epoch.hpp"
#include "actors/node/secrets.hpp"
#include "actors/raft/core/quorum.hpp"
#include "actors/raft/core/start.hpp"
#include "actors/roles/roles_core.hpp"
#include "schemas/codec/codec.hpp"
#include "storage/data_layout.hpp"
#include "storage/log/raft_store.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/rows/state_store.hpp"
#include "storage/snapshots/snapshot_files.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::node {

namespace fs = std::filesystem;

namespace {

/// Both stores of a member that does not run, and how its log goes on.
struct stores {
  std::unique_ptr<storage::raft_store> log;
  std::unique_ptr<storage::state_store> state;
  raft::start_plan plan;
};

result<stores> open_stores(const std::string& data_dir) {
  stores s;
  auto log = storage::raft_store::open(data_dir + paths::raft_log);
  if (!log) return log.error();
  s.log = *std::move(log);
  if (auto prepared = storage::prepare_state(data_dir); !prepared) return prepared.error();
  auto state = storage::state_store::open(storage::state_directory(data_dir), nullptr);
  if (!state) return state.error();
  s.state = *std::move(state);
  auto contents = s.log->take_contents();
  auto plan = raft::plan_start(contents.hard, std::move(contents.start),
                               std::move(contents.entries), s.state->meta());
  if (!plan) return plan.error();
  s.plan = *std::move(plan);
  return s;
}

raft_term last_term_of(const raft::start_state& start) {
  return start.entries.empty() ? start.snapshot.term : start.entries.back().term;
}
log_index last_of(const raft::start_state& start) {
  return start.entries.empty() ? start.snapshot.index : start.entries.back().index;
}

raft::configuration members_of(const raft::start_state& start) {
  for (auto at = start.entries.rbegin(); at != start.entries.rend(); ++at)
    if (at->kind == raft::entry_kind::configuration) return *at->members;
  return start.snapshot.members;
}

/// What an earlier recovery has kept there goes on under another name.
void make_way(const std::string& place) {
  std::error_code failed;
  auto other = place;
  for (int n = 2; fs::exists(other, failed); ++n) other = place + "-" + std::to_string(n);
  if (other != place) fs::rename(place, other, failed);
}

status back_up(const std::string& data_dir, const std::string& into) {
  make_way(into);
  std::error_code failed;
  fs::create_directories(into, failed);
  for (const char* name : {"raft", "state", "identity", "cluster.crt", "cluster.key"}) {
    if (failed || !fs::exists(data_dir + "/" + name)) continue;
    fs::copy(data_dir + "/" + name, into + "/" + name,
             fs::copy_options::recursive | fs::copy_options::overwrite_existing, failed);
  }
  if (failed) return fail(errc::refused, "cannot save a copy in " + into + ": " + failed.message());
  return storage::sync_directory(into);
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
  auto s = open_stores(data_dir);
  if (!s) return s.error();
  offline_view view;
  view.who = **who;
  const auto& start = s->plan.start;
  view.last_term = last_term_of(start);
  view.last = last_of(start);
  view.applied = start.applied;
  view.members = members_of(start);
  view.edited = load_edited(data_dir);
  const auto state = s->state->view();
  view.runs_for = reason_to_run(*state, view.who.member);
  for (const auto& m : state->all<member>())
    view.all.push_back({m.id(), m.name, address_of(m, view.edited), m.fingerprint,
                        roles::role_name(view.members, m.id())});
  return view;
}

std::optional<failure> why_not_recover(const offline_view& here,
                                       const std::vector<reached_member>& reached) {
  const auto is_reached = [&](const offline_member& m) {
    return m.id == here.who.member ||
           std::any_of(reached.begin(), reached.end(),
                       [&](const reached_member& r) { return r.name == m.name; });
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
    if (r.role == "leader")
      return fail(errc::refused, r.name + " is the leader: nothing has to be recovered");
    if (std::pair(r.last_term, r.last) > std::pair(here.last_term, here.last))
      return fail(errc::refused, r.name + " has a newer log (term " +
                                     std::to_string(r.last_term.value) + ", index " +
                                     std::to_string(r.last.value) + "): stop it and recover there");
  }
  return std::nullopt;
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
  const auto kept = data_dir + paths::before_recovery + std::to_string(who.epoch_counter);
  if (auto copied = back_up(data_dir, kept); !copied) return copied.error();
  if (auto noted = storage::begin_new_lineage(data_dir); !noted) return noted.error();
  // The epoch comes first: should the rest not be done, nobody follows this member, and it is done
  // again.
  if (auto stored = storage::store_identity(data_dir + paths::identity, who); !stored)
    return stored.error();
  auto s = open_stores(data_dir);
  if (!s) return s.error();
  const auto& start = s->plan.start;
  if (last_of(start) != here.last)
    return fail(errc::conflict,
                "the member has run since its log was inspected; run the recovery again");
  if (s->plan.log_begins_anew)
    if (auto begun = s->log->write(std::nullopt, start.snapshot, {}); !begun) return begun.error();
  raft::hard_state hard = start.hard;
  hard.term = {std::max(hard.term.value, here.last_term.value) + 1};
  hard.vote = {};
  const auto entries = new_epoch(
      {here.last, here.last_term, last_stamp_of(start), here.members}, hard.term, who,
      {recover_cluster{who.epoch_counter, who.epoch_random, who.member, *std::move(ids)}});
  if (auto written = s->log->write(hard, std::nullopt, entries); !written) return written.error();
  return who.epoch_counter;
}

}  // namespace muster::node
