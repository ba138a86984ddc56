#include "actors/node/node.hpp"

#include "actors/host/limits/running.hpp"
#include "actors/node/removal/former_members.hpp"
#include "actors/node/secrets.hpp"
#include "actors/node/stores/damage_tracker.hpp"
#include "actors/state/cluster/outdated.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/texts/version.hpp"
#include "storage/owners/settled_clock.hpp"
#include "storage/rows/map_view.hpp"
#include "storage/threads/activity.hpp"

#include <future>
#include <sys/utsname.h>

namespace muster::node {

namespace {

failure blocked_failure() {
  return fail(errc::unavailable,
              "The cluster runs at a feature level that this build does not support: this member "
              "needs updating to a newer version. Nothing was changed; use another member");
}

requestor system_requestor() { return {"", "", ""}; }

/// Waits for an answer that is called back. What is asked answers at the deadline; the second
/// after it is for a member that is stopped meanwhile.
template <class T>
result<T> wait_for(const char* what, clock::time_point deadline,
                   const std::function<void(std::function<void(result<T>)>)>& ask) {
  const storage::awaiting waits(what);
  auto promise = std::make_shared<std::promise<result<T>>>();
  auto answer = promise->get_future();
  ask([promise](result<T> r) { promise->set_value(std::move(r)); });
  if (answer.wait_until(deadline + std::chrono::seconds(1)) != std::future_status::ready)
    return fail(
        errc::unknown_outcome,
        "timed out waiting for the result; check whether the change was applied before you retry");
  return answer.get();
}

}  // namespace

std::string machine() {
  utsname u{};
  ::uname(&u);
  return u.machine;
}

node::node(caf::actor_system& system, node_settings with)
    : system_(system),
      with_(std::move(with)),
      contexts_(std::make_shared<tls::server_contexts>()),
      operations_([this](const operation& o) { with_.show_operation(o); }),
      identity_(
          *this,
          [this](const member& m) {
            return knock(
                {m.id(), m.name, address_of(m, load_edited(with_.data_dir)), m.fingerprint});
          },
          with_.on_standing_changed) {}

node::~node() { stop(); }

status node::load_certificates() {
  auto own = tls::load_or_make(with_.data_dir, "server", with_.name);
  if (!own) return own.error();
  if (own_.certificate.empty()) own_ = *std::move(own);  // it never changes; links read it
  auto cluster = load_shown();
  if (!cluster && cluster.error().code != errc::not_found) return cluster.error();
  shown_.publish(cluster ? *std::move(cluster) : own_);
  return contexts_->set(shown_pair(), own_);
}

tls::pem_pair node::shown_pair() const { return *shown_.load(); }

status node::start(bool bootstrap) {
  (void)storage::settled_ms(with_.data_dir);  // as it is when this run begins
  if (auto finished = finish_put_aside(with_.data_dir); !finished) return finished;
  if (auto notice = load_removed(with_.data_dir)) {
    if (!instances::running_in(with_.data_dir).empty()) notice->forced = true;
    if (!notice->forced)
      if (auto done = put_aside(with_.data_dir, aside::membership); !done) return done;
    if (notice->forced) {
      removed_.publish(*notice);
      is_removed_ = true;
      with_.log(*why_removed());
    }
  }
  if (auto accepted = load_accepted(with_.data_dir))
    if (auto adopted = adopt_accepted(with_.data_dir, *accepted); !adopted) return adopted;
  auto found = find_identity(with_.data_dir);
  if (!found) return found.error();
  is_superseded_ = *found && is_stored_as_superseded(with_.data_dir, (*found)->epoch_counter);
  if (is_superseded_) with_.log(barred()->detail);
  if (!*found)
    if (auto begun = begin_new(bootstrap); !begun) return begun;
  if (auto loaded = load_certificates(); !loaded) return loaded;
  if (auto run = run_member(); !run) return run;
  if (auto done = ensure_bootstrapped(bootstrap); !done) return done;
  finish_join_if_applied();
  look_for_own_removal();
  follow_certificate();
  if (!load_accepted(with_.data_dir)) interrupted_join_ = load_intent(with_.data_dir);
  has_interrupted_join_ = interrupted_join_.has_value();
  with_.on_standing_changed();
  return ok();
}

/// What others are told must be an address they can dial.
status node::check_reachable() const {
  const auto own = address();
  const auto host = tls::split_address(own).first;
  if (own.empty() || host.empty() || host == "0.0.0.0" || host == "::")
    return fail(
        errc::bad_request,
        "a cluster needs an address that the other members can reach: give --address HOST:PORT");
  return ok();
}

status node::begin_new(bool bootstrap) {
  if (bootstrap) {
    if (auto good = check_reachable(); !good) return good;
    if (auto made = tls::store(with_.data_dir, "cluster", tls::make_certificate(with_.name)); !made)
      return made;
  }
  storage::identity who;
  who.cluster_uuid = make_uuid({1});
  who.member = {1};
  who.epoch_random = random_number();
  return create_member(with_.data_dir, who, begin_alone(who.member));
}

status node::run_member() {
  auto who = identity_.begin_run();
  if (!who) return who.error();
  runtime_settings r;
  r.data_dir = with_.data_dir;
  r.who = *who;
  r.env = with_.env;
  r.first_peers = load_peers(with_.data_dir);
  r.edited = load_edited(with_.data_dir);
  r.links = link_settings();
  r.fetch_snapshot = [this](const auto& leader, log_index offered, const std::stop_token& stop) {
    return fetch_snapshot(leader, offered, stop);
  };
  r.show_events = with_.show_events;
  r.show_members = [this] { when_members_changed(); };
  r.show_changes = [this](const row_changes& changes) { when_changed(changes); };
  r.show_replaced = [this] {
    identity_.check_recorded_run(*local_view());
    when_members_changed();
    follow_certificate();
    with_.show_replaced();
  };
  r.note = [this](command_body body, const std::function<void()>& ended) {
    begin_write(std::move(body), system_requestor(), "cluster",
                clock::now() + limits::write_deadline,
                [ended](const result<outcome>&) { ended(); });
  };
  r.show_member_event = with_.show_member_event;
  r.stop_member = with_.stop_member;
  r.show_standing = [this](bool is_condemned) { show_standing(is_condemned); };
  r.note_standing = [this](member_id id, bool is_condemned) { note_standing(id, is_condemned); };
  r.show_lost_entries = [this](log_index last, log_index acknowledged) {
    identity_.exclude("its log has gone backwards: it ends at entry " + std::to_string(last.value) +
                      ", but the member had acknowledged entry " +
                      std::to_string(acknowledged.value));
  };
  r.show_leader_set_back = [this] { identity_.exclude(leader_set_back_reason); };
  r.show_damage = [this] { show_damage(); };
  r.version = build_version;
  r.level = with_.level;
  auto started = runtime::start(system_, std::move(r));
  if (!started) return started.error();
  // Before anything acts here. An open question is asked again when the address is announced.
  (void)identity_.check_recorded_address(*(*started)->view()).ok();
  runtime_.exchange(*started);
  if ((*started)->replay()) {  // it may have begun before anybody here could follow it
    when_members_changed();
    follow_certificate();
  }
  if (address().empty())
    for (const auto& m : (*started)->members())
      if (m.id() == who->member) set_address(m.address);
  if (why_damaged()) show_damage();
  refresh_trust();
  with_.show_replaced();
  return ok();
}

/// The first command of a log. Repeated after a crash it is refused and changes nothing.
status node::ensure_bootstrapped(bool enabled) {
  if (!(*now())->began_new()) return ok();  // the state is there, or comes from others
  bootstrap b;
  b.uuid = (*now())->who().cluster_uuid;
  b.epoch_random = (*now())->who().epoch_random;
  b.first.name = with_.name;
  b.first.address = address();
  b.first.certificate = own_.certificate;
  b.first.fingerprint = *tls::fingerprint_of(own_.certificate);
  b.first.architecture = machine();
  b.enabled = enabled;
  b.level = with_.level;
  if (enabled) b.cluster_certificate = shown_pair().certificate;
  auto done =
      write(std::move(b), system_requestor(), "start", clock::now() + limits::write_deadline);
  if (!done && done.error().code != errc::conflict) return done.error();
  return ok();
}

void node::hand_over() {
  if (auto r = now(); r && is_clustered() && !why_damaged()) (*r)->hand_over();
}

void node::stop() {
  if (stopping_.exchange(true)) return;

  operations_.stop(clock::now() + limits::shutdown_deadline);

  if (const auto last = runtime_.exchange(nullptr)) last->stop();
}

// --- the cluster, for requests

result<std::shared_ptr<runtime>> node::now() const {
  if (auto running = runtime_.load()) return running;
  return fail(errc::unavailable, stopping_ ? "Incus is shutting down" : "Daemon is starting up");
}

std::set<member_id> node::online() const {
  const auto r = now();
  auto all = r ? (*r)->peers().reachable() : std::set<member_id>{};
  all.insert(self());
  return all;
}

std::unique_ptr<state_view> node::local_view() const {
  if (auto r = now()) return (*r)->view();
  return std::make_unique<storage::map_view>();
}

std::optional<acting_member> node::acting() const {
  auto r = now();
  if (!r) return std::nullopt;
  acting_member a{(*r)->who().member, {}, (*r)->view()};
  const auto info = a.view->only<cluster>();
  if (!info || !a.view->row<member>({}, {a.self.value})) return std::nullopt;
  a.cluster = info->uuid;
  if (barred()) return std::nullopt;  // asked last: the view may be of a state known to be wrong
  return a;
}

void node::begin_write(command_body body, const requestor& who, const std::string& trace,
                       clock::time_point deadline, raft::write_answer answer) const {
  auto r = now();
  if (!r) return answer(r.error());
  if ((*r)->is_blocked()) return answer(blocked_failure());
  if (auto why = identity_.exclusion()) return answer(*std::move(why));
  if (auto why = why_damaged()) return answer(*std::move(why));
  (*r)->begin_write(std::move(body), who, trace, deadline, std::move(answer));
}

result<outcome> node::write(command_body body, const requestor& who, const std::string& trace,
                            clock::time_point deadline) {
  return wait_for<outcome>("a Raft write", deadline, [&](const auto& answer) {
    begin_write(std::move(body), who, trace, deadline, answer);
  });
}

namespace {

/// Who wants no stale answer waits for a leader that is slow.
clock::time_point read_until(freshness wanted) {
  return clock::now() + (wanted == freshness::strict
                             ? std::chrono::milliseconds(limits::strict_read_deadline)
                             : limits::read_deadline);
}

}  // namespace

void node::begin_read(freshness wanted, std::function<void(result<staleness>)> ready) const {
  auto r = now();
  if (!r) return ready(r.error());
  if (auto why = barred()) return ready(*why);
  const auto answer_stale = [run = std::weak_ptr(*r), ready](std::chrono::seconds least) {
    counts().reads_stale.fetch_add(1, std::memory_order_relaxed);
    const auto alive = run.lock();
    const auto silence = alive ? alive->quorum_silence() : std::chrono::milliseconds(0);
    ready(staleness(
        std::max(std::chrono::duration_cast<std::chrono::seconds>(silence), least).count()));
  };
  if (wanted == freshness::stale) return answer_stale(std::chrono::seconds(0));
  if ((*r)->is_blocked())
    return wanted == freshness::strict ? ready(blocked_failure())
                                       : answer_stale(std::chrono::seconds(1));
  (*r)->begin_read(read_until(wanted), [=, this](const status& readable) {
    if (readable) return ready(staleness());
    if (wanted == freshness::strict || readable.error().code == errc::busy || barred())
      return ready(readable.error());
    answer_stale(std::chrono::seconds(1));
  });
}

result<node::reading> node::read(freshness wanted) const {
  auto how = wait_for<staleness>("a Raft read", read_until(wanted),
                                 [&](const auto& answer) { begin_read(wanted, answer); });
  if (!how) return how.error();
  return reading{local_view(), *how};
}

status node::wait_readable() const {
  const auto r = now();
  if (auto how = read(freshness::strict); !how) return how.error();
  if (r) (*r)->note_current();
  if (r) (*r)->report_replaced_state();
  identity_.record_run();
  return ok();
}

member_id node::self() const {
  auto r = now();
  return r ? (*r)->who().member : member_id{};
}

std::string node::address() const { return *address_.load(); }

void node::set_address(const std::string& address) {
  address_.publish(address);
  with_.on_standing_changed();
}

std::string node::name() const {
  auto r = now();
  if (!r) return with_.name;
  if (const auto m = (*r)->view()->row<member>({}, {(*r)->who().member.value})) return m->name;
  for (const auto& m : (*r)->members())
    if (m.id() == (*r)->who().member) return m.name;
  return with_.name;
}

bool node::is_clustered() const {
  auto r = now();
  if (!r) return false;
  const auto c = (*r)->view()->only<cluster>();
  return c ? c->enabled : (*r)->members().size() > 1;  // the state may be lost
}

bool node::is_joining() const { return load_accepted(with_.data_dir).has_value(); }

std::optional<std::uint64_t> node::silent_since_ms(member_id id,
                                                   const member_standing& noted) const {
  auto r = now();
  if (!r || id == (*r)->who().member) return std::nullopt;
  if (noted.is_offline) return noted.silent_since_ms;
  if ((*r)->quorum_silence() < limits::quorum_silence_max || (*r)->has_leader())
    return std::nullopt;
  for (const auto& h : (*r)->peers().health()) {
    const auto silent = clock::now() - std::max(h.last_heard, h.vouched);
    if (h.id == id && !h.is_up && silent >= (*r)->facts()->offline_threshold)
      return wall_ms() - static_cast<std::uint64_t>(
                             std::chrono::duration_cast<std::chrono::milliseconds>(silent).count());
  }
  return std::nullopt;
}

void node::tell_others(const codec::link_body& event) const {
  if (auto r = now()) (*r)->peers().tell_listeners(event);
}

void node::hear_others() const {
  if (auto r = now()) (*r)->follow_members();
}

codec::probe_report node::report() const {
  codec::probe_report p;
  auto r = now();
  p.name = name();
  p.version = build_version;
  p.uptime_ms = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - started_).count());
  if (!r) return p;
  const auto view = (*r)->view();
  const auto board = (*r)->board();
  const auto name_of = [&](member_id id) {
    const auto m = view->row<member>({}, {id.value});
    return m ? m->name : std::string{};
  };
  p.role = raft::name_of(board.raft.now);
  p.term = board.raft.term;
  p.leader = name_of(board.raft.leader);
  p.commit = board.raft.commit;
  p.applied = board.applied;
  p.members.push_back(p.name);
  for (const auto id : (*r)->peers().reachable()) p.members.push_back(name_of(id));
  return p;
}

void node::keep_house() {
  auto r = now();
  if (!r) return;
  (*r)->keep_house();
  for (const auto& print : trust_.expired(static_cast<std::int64_t>(wall_ms() / 1000)))
    with_.cut_off(print, link::cutoff::at_once);
  if ((*r)->board().raft.now != raft::role::leader) return;
  const auto wall = wall_ms();
  if (storage::settled_ms(with_.data_dir) < wall)
    return;                                       // the clock has jumped: nothing ends by it
  const auto begin = [this](command_body body) {  // what fails is tried again in a minute
    begin_write(std::move(body), system_requestor(), "expiry",
                clock::now() + limits::write_deadline, [](const auto&) {});
  };
  identity_.resolve_old_warnings(*(*r)->view());
  resolve_former_contacts(*this);
  for (const auto& key : state::outlived_warnings(*(*r)->view(), wall))
    begin(erase_object{key, {}});
  if (state::has_outdated(*(*r)->view(), wall)) begin(drop_outdated{});
}

// --- a state that is wrong

void node::show_standing(bool is_condemned) {
  is_condemned_ = is_condemned;
  with_.log(is_condemned ? raft::condemned_failure().detail
                         : "the diverged state was replaced with the leader's state; this member "
                           "serves requests again");
}

std::optional<failure> node::why_damaged() const {
  const auto r = runtime_.load();
  if (!r || !r->damage().is_damaged()) return std::nullopt;
  return r->damage().refusal(r->members().size() < 2);
}

void node::show_damage() {
  if (const auto why = why_damaged())
    return log_line(log_part::state, log_level::error, why->detail);
  with_.log("This member has repaired its damaged Raft log or state, and serves requests again");
  with_.show_replaced();  // wakes the actors that could not act meanwhile
}

std::optional<failure> node::barred() const {
  if (is_removed_)
    if (const auto why = why_removed()) return fail(errc::unavailable, *why);
  if (auto why = identity_.exclusion()) return why;
  if (is_condemned_) return raft::condemned_failure();
  if (is_superseded_)
    return fail(errc::unavailable,
                "The cluster was recovered without this member, so its state is obsolete. Stop it, "
                "run `muster reset --data-dir " +
                    with_.data_dir + " --yes`, and let it join again (`muster token " + name() +
                    " --replace` on a member of the cluster)");
  return why_damaged();
}

/// A lifecycle event tells everybody.
void node::note_standing(member_id id, bool is_condemned) const {
  begin_write(note_member{id, is_condemned}, system_requestor(), "standing",
              clock::now() + limits::write_deadline, [](const result<outcome>&) {});
}

// --- trust

void node::refresh_trust() {
  auto r = now();
  if (!r) return;
  const auto view = (*r)->view();
  std::map<std::string, member_id> first;
  if (!view->row<member>({}, {(*r)->who().member.value}))
    for (const auto& p : load_peers(with_.data_dir)) first[p.fingerprint] = p.id;
  for (const auto& m : (*r)->members()) first[m.fingerprint] = m.id();
  for (const auto& p : (*r)->leaving()) first[p.fingerprint] = p.id;
  for (const auto& [print, when] : trust_.refresh(*view, first)) with_.cut_off(print, when);
}

void node::when_members_changed() {
  refresh_trust();
  finish_join_if_applied();
  look_for_own_removal();
}

void node::when_changed(const row_changes& changes) {
  identity_.check_recorded_run(changes);
  if (touches(changes, table::certificate) || touches(changes, table::access_grant) ||
      touches(changes, table::project))
    refresh_trust();
  if (touches(changes, table::cluster)) follow_certificate();
  with_.show_changes(changes);
}

}  // namespace muster::node
