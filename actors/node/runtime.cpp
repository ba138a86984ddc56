#include "actors/node/runtime.hpp"

#include "actors/events/exchange/exchange_actor.hpp"
#include "actors/health/health_actor.hpp"
#include "actors/node/secrets.hpp"
#include "actors/raft/log_writer.hpp"
#include "actors/state/restrictions/principal.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/basic/metrics.hpp"
#include "schemas/codec/levels.hpp"
#include "storage/snapshots/snapshot_files.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/actor_system.hpp>
#include <caf/io/middleman.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <future>

namespace muster::node {

result<std::shared_ptr<runtime>> runtime::start(caf::actor_system& system, runtime_settings with) {
  std::shared_ptr<runtime> r(new runtime(std::move(with)));
  r->system_ = &system;
  if (auto opened = r->open_stores(); !opened) return opened.error();
  r->spawn_actors(system);
  // Who is knocked at dials back at once, and this member listens only after its replay.
  if (!r->replays_to_) r->refresh_members();
  return r;
}

runtime::~runtime() { stop(); }

std::shared_ptr<storage::state_store> runtime::open_state() {
  auto store = storage::state_store::open(storage::state_directory(with_.data_dir), with_.env);
  if (store) return *std::move(store);
  with_.stop_member(store.error());
  return nullptr;
}

codec::hello runtime::make_hello() const {
  codec::hello h;
  h.cluster_uuid = with_.who.cluster_uuid;
  h.epoch_counter = with_.who.epoch_counter;
  h.epoch_random = with_.who.epoch_random;
  h.member = with_.who.member;
  h.started = with_.who.started;
  h.term = board_->get().raft.term;
  h.version = with_.version;
  h.level = with_.level;
  return h;
}

template <class Message>
void runtime::tell_exchange(Message message) const {
  if (const auto exchange = exchange_.load()) caf::anon_send(*exchange, std::move(message));
}

void runtime::receive(member_id from, std::shared_ptr<const codec::link_body> body) {
  if (codec::is_for_event_hub(*body)) return tell_exchange(raft::from_link{from, std::move(body)});
  if (std::holds_alternative<codec::member_event>(*body) ||
      std::holds_alternative<codec::operation_event>(*body))
    return with_.show_member_event(*body);
  if (const auto* h = std::get_if<codec::hand_over>(body.get()))
    return caf::anon_send(roles_, roles::peer_hands_over{from, h->is_done});
  caf::anon_send(raft_actor(), raft::from_link{from, std::move(body)});
}

void runtime::spawn_actors(caf::actor_system& system) {
  refresh_facts();
  is_blocked_ = facts()->level > with_.level;
  waiters_ = std::make_shared<raft::write_waiters>(limits::commits_waiting_max);
  board_ = std::make_shared<raft::raft_board>();

  auto link_settings = with_.links;
  link_settings.hello = [this] { return make_hello(); };
  link_settings.on_message = [this](member_id from, std::shared_ptr<const codec::link_body> body) {
    receive(from, std::move(body));
  };
  link_settings.on_session = [this](member_id peer, bool is_up) {
    caf::anon_send(raft_actor(), raft::session_changed{peer, is_up});
    caf::anon_send(roles_, raft::session_changed{peer, is_up});
    tell_exchange(raft::session_changed{peer, is_up});
  };
  links_ = std::make_unique<link::links>(system, std::move(link_settings));
  mesh_ = std::make_unique<topology_reconciler>(with_.who.member, *links_);

  spawn_event_exchange(system);
  writer_ = system.spawn<caf::detached>(raft::log_writer, log_, with_.stop_member);
  spawn_roles(system);
  spawn_applier(system);
  raft::driver_settings drive;
  drive.core.self = with_.who.member;
  drive.started = with_.who.started;
  drive.stop = with_.stop_member;
  drive.core.seed = random_number();
  drive.start = std::move(start_);
  drive.waiters = waiters_;
  drive.writes = writes_;
  drive.reads = reads_;
  drive.applied = applied_;
  drive.board = board_;
  drive.writer = writer_;
  drive.applier = applier_;
  drive.send = [this](member_id to, codec::link_body body) {
    return links_->send(to, std::move(body));
  };
  drive.is_full = [this](member_id to) { return links_->is_full(to); };
  drive.clock_offset_ms = [this] { return health::common_offset_ms(links_->health()); };
  drive.fetch_snapshot = [this](member_id leader, const raft::snapshot_meta& offered) {
    fetch(leader, offered);
  };
  drive.snapshot_in_use = [this] { return outgoing_.oldest_in_use(clock::now()); };
  drive.facts = [this] { return facts(); };
  drive.show_voters = [this](const raft::configuration& now, member_id leader) {
    mesh_->set_log(now, leader);
  };
  drive.is_blocked = [this] { return is_blocked(); };
  connect_repair(drive);
  drive.note_standing = with_.note_standing;
  drive.show_lost_entries = with_.show_lost_entries;
  drive.show_leader_set_back = with_.show_leader_set_back;
  raft_.publish(system.middleman().spawn_broker(raft::raft_actor, std::move(drive)));
  spawn_health(system);
  inspected_.publish(std::vector<link::inspected_actor>{
      {"Raft log", "raft", link::inspection_sender(raft_actor())},
      {"Raft log", "log writer", link::inspection_sender(writer_)},
      {"Raft log", "applier", link::inspection_sender(applier_)},
      {"health monitor", "health monitor", link::inspection_sender(health_)},
      {"role balancer", "role balancer", link::inspection_sender(roles_)},
      {"event hub", "event exchange", link::inspection_sender(*exchange_.load())}});
}

std::vector<link::inspected_actor> runtime::inspected_actors() const {
  const auto actors = inspected_.load();
  return actors ? *actors : std::vector<link::inspected_actor>{};
}

void runtime::spawn_event_exchange(caf::actor_system& system) {
  events::exchange_settings e;
  e.self = with_.who.member;
  e.run = random_number();
  e.routes = [this] {
    std::set<member_id> sessions;
    for (const auto& peer : links_->health())
      if (peer.is_up && peer.level >= levels::seventh) sessions.insert(peer.id);
    return events::routes_for(with_.who.member, *facts(), board_->get().raft.leader,
                              std::move(sessions));
  };
  e.name_of = [this](member_id id) {
    const auto known = facts();
    const auto* found = known->find(id);
    return found ? found->name : "a removed member";
  };
  e.send = [this](member_id to, codec::link_body body) { links_->send(to, std::move(body)); };
  e.deliver = [this](const blob& event) { with_.show_member_event(codec::member_event{event}); };
  e.stop = with_.stop_member;
  exchange_.publish(system.middleman().spawn_broker(events::exchange_actor, std::move(e)));
}

void runtime::publish_event(blob event) const {
  if (facts()->members.size() > 1) tell_exchange(events::publish_event{std::move(event)});
}

void runtime::follow_members() {
  links_->listen();  // below format level 12, the links carry the events themselves
  tell_exchange(events::follow_members{clock::now()});
}

void runtime::spawn_roles(caf::actor_system& system) {
  roles::balancer_settings b;
  b.self = with_.who.member;
  b.board = board_;
  b.facts = [this] { return facts(); };
  b.wish = [this](raft::wish_members w) { caf::anon_send(raft_actor(), std::move(w)); };
  b.let_lead = [this](raft::let_lead l) { caf::anon_send(raft_actor(), l); };
  b.send = [this](member_id to, codec::hand_over h) { links_->send(to, codec::link_body{h}); };
  b.note = [this](note_roles n) { with_.note(std::move(n), [] {}); };
  b.stop = with_.stop_member;
  roles_ = system.spawn(roles::role_balancer, std::move(b));
}

void runtime::spawn_applier(caf::actor_system& system) {
  state::applier_settings apply;
  apply.self = with_.who.member;
  apply.started = with_.who.started;
  apply.data_dir = with_.data_dir;
  apply.holder = holder_;
  apply.mark = mark_;
  apply.waiters = waiters_;
  apply.reports = applied_;
  apply.show_events = with_.show_events;
  apply.show_changes = [this](const row_changes& changes) { follow(changes); };
  apply.show_replaced = [this] {
    refresh_facts();
    refresh_members();
    with_.show_replaced();
  };
  apply.show_members = [this] {
    refresh_members();
    with_.show_members();
    caf::anon_send(roles_, roles::look_at_roles{});
  };
  apply.reopen = [this] {
    {
      const std::lock_guard guard(replaced_mutex_);
      replaced_ = holder_->get()->life();
      has_replaced_ = true;
    }
    outgoing_.forget();
    return open_state();
  };
  apply.keep_replaced_state = [this] { return keep_replaced_state(); };
  apply.look_at_incoming = [this] {
    return storage::state_store::look_at(storage::incoming_directory(with_.data_dir), with_.env);
  };
  apply.level = with_.level;
  apply.is_blocked = is_blocked_;
  apply.show_blocked = [this] { is_blocked_ = true; };
  apply.is_condemned = start_.condemned;
  apply.stop = with_.stop_member;
  applier_ = system.spawn<caf::detached>(state::applier, std::move(apply));
}

void runtime::follow(const row_changes& changes) {
  if (state::decides_facts(changes)) {
    const auto before = facts();
    refresh_facts();
    if (facts()->is_large() != before->is_large() || facts()->event_hubs() != before->event_hubs())
      refresh_peers();
    tell_exchange(events::update_routes{});
    caf::anon_send(roles_, roles::look_at_roles{});
  }
  with_.show_changes(changes);
}

void runtime::spawn_health(caf::actor_system& system) {
  health::health_settings h;
  h.self = with_.who.member;
  h.level = with_.level;
  h.board = [this] { return board_->get(); };
  h.facts = [this] { return facts(); };
  h.peers = [this] { return links_->health(); };
  h.write = with_.note;
  h.stop = with_.stop_member;
  health_ = system.spawn(health::health_actor, std::move(h));
}

void runtime::refresh_facts() { facts_.publish(state::facts_of(*view())); }

/// Asked of the raft actor, which calls back once.
void runtime::hand_over() {
  auto promise = std::make_shared<std::promise<void>>();
  auto done = promise->get_future();
  caf::anon_send(roles_, roles::leave{[promise] { promise->set_value(); }});
  (void)done.wait_for(limits::hand_over_deadline);
}

std::optional<link::peer> runtime::find_peer(member_id id) const {
  for (const auto& m : members())
    if (m.id() == id) return link::peer{id, m.name, address_of(m, with_.edited), m.fingerprint};
  for (const auto& p : with_.first_peers)
    if (p.id == id) return p;
  return std::nullopt;
}

bool runtime::is_in_configuration(member_id id) const {
  const auto all = raft::all_of(*members_.load());
  return std::binary_search(all.begin(), all.end(), id);
}

std::vector<link::peer> runtime::leaving() const {
  std::vector<link::peer> peers;
  for (const auto& gone : view()->all<removed_member>())
    if (is_in_configuration(gone.id()))
      peers.push_back({gone.id(), gone.name, gone.address, gone.fingerprint});
  return peers;
}

void runtime::refresh_members() {
  {
    // The lock keeps an older configuration from being published last.
    const std::lock_guard alone(peers_lock_);
    members_.publish(holder_->get()->meta().members);
    store_known_members();
  }
  refresh_peers();
}

void runtime::refresh_peers() {
  const std::lock_guard alone(peers_lock_);
  std::vector<link::peer> peers;
  const auto members = this->members();
  for (const auto& m : members)
    if (m.id() != with_.who.member && !m.address.empty())
      peers.push_back({m.id(), m.name, address_of(m, with_.edited), m.fingerprint});
  const bool knows_self = std::any_of(members.begin(), members.end(),
                                      [&](const member& m) { return m.id() == with_.who.member; });
  if (!knows_self) {  // a joiner that has not applied its own membership yet
    for (const auto& p : with_.first_peers)
      if (std::none_of(peers.begin(), peers.end(), [&](const auto& q) { return q.id == p.id; }))
        peers.push_back(p);
  }
  for (auto& p : leaving())
    if (p.id != with_.who.member) peers.push_back(std::move(p));
  topology_reconciler::records known;
  known.is_large = knows_self ? facts()->is_large() : peers.size() >= limits::small_cluster_max;
  for (const auto& p : peers) known.others.push_back(p.id);
  known.event_hubs = facts()->event_hubs();
  if (knows_self)
    known.members = holder_->get()->meta().members;
  else
    for (const auto& p : with_.first_peers) known.named_first.push_back(p.id);
  mesh_->set_records(std::move(known));
  links_->set_peers(peers);
}

bool runtime::replay() {
  constexpr auto replay_max = std::chrono::seconds(60);
  if (!replays_to_) return false;
  caf::anon_send(raft_actor(), raft::awaited{});
  const bool has_ended =
      board_->wait_until(clock::now() + replay_max, [&](const raft::board_view& b) {
        return b.applied >= replays_to_ || b.raft.condemned || is_blocked();
      });
  if (!has_ended)
    log_line(log_part::state, log_level::warning,
             "one minute after starting, this member has applied its Raft log up to entry " +
                 std::to_string(view()->applied().value) + " of " +
                 std::to_string(replays_to_.value) +
                 "; it continues to apply the log while serving requests. Check whether its disk "
                 "is slow");
  refresh_members();
  return true;
}

bool runtime::wait_for_roles(log_index index, clock::time_point deadline) const {
  if (board_->wait_until(deadline, [&](const raft::board_view& b) { return b.applied >= index; }))
    caf::anon_send(roles_, roles::look_at_roles{});  // by itself it looks only now and then
  return board_->wait_until(deadline, [&](const raft::board_view& b) {
    return b.roles_rest_at && b.roles_rest_at >= index;
  });
}

bool runtime::wait_until_applied(log_index index, clock::time_point deadline) const {
  const auto known = facts();
  caf::anon_send(raft_actor(), raft::awaited{});
  return board_->wait_until(deadline, [&](const raft::board_view& b) {
    const auto has_it = [&](const raft::progress_view& p) {
      const auto* m = known->find(p.peer);
      const bool is_blocked = m && m->level != 0 && m->level < known->level;
      return p.applied >= index || p.condemned || is_blocked || !b.sessions.contains(p.peer);
    };
    return b.raft.now == raft::role::leader && b.applied >= index &&
           std::all_of(b.raft.progress.begin(), b.raft.progress.end(), has_it);
  });
}

/// The raft actor asks for one at a time: the thread before has done its work.
void runtime::fetch(member_id leader, const raft::snapshot_meta& offered) {
  fetching_ = storage::start_task(
      "fetch of a Raft snapshot", [this, leader, offered, raft = raft_actor(),
                                   applier = applier_](const std::stop_token& stop) {
        const auto from = find_peer(leader);
        status fetched = fail(errc::not_found, "this member does not know the leader");
        if (from) {
          const storage::resource_lock alone(storage::lock_kind::incoming_snapshot, with_.data_dir,
                                             storage::brief_lock_timeout);
          fetched = alone ? with_.fetch_snapshot(*from, offered.index, stop) : alone.error();
          if (alone) last_fetch_ = clock::now();
        }
        if (fetched)
          caf::send_as(raft, applier, raft::install_state{offered});
        else
          caf::anon_send(raft, raft::fetch_failed{});
      });
}

void runtime::keep_house() {
  const auto now = clock::now();
  outgoing_.drop_unused(now);
  drop_replaced_state();
  report_replaced_state();
  // The lock of the directory also guards `last_fetch_`.
  const auto alone =
      storage::resource_lock::if_free(storage::lock_kind::incoming_snapshot, with_.data_dir);
  if (alone && now - last_fetch_ > limits::snapshot_kept_time)  // whoever sent it keeps no longer
    (void)storage::drop_incoming(with_.data_dir).ok();
}

/// The state that another has taken the place of, once nobody reads in it.
void runtime::drop_replaced_state() {
  const std::lock_guard guard(replaced_mutex_);
  if (!has_replaced_ || !replaced_.expired()) return;
  has_replaced_ = false;
  (void)storage::drop_replaced(with_.data_dir).ok();
}

void runtime::begin_write(command_body body, const requestor& who, const std::string& trace,
                          clock::time_point deadline, raft::write_answer answer) {
  counts().writes_submitted.fetch_add(1, std::memory_order_relaxed);
  if (const auto needed = codec::level_of(body); needed > std::max(facts()->level, 1U))
    return answer(fail(errc::unavailable,
                       "the cluster runs at feature level " + std::to_string(facts()->level) +
                           ", but this request needs level " + std::to_string(needed) +
                           ": upgrade all members to the newest build and try again"));
  command c{{with_.who.member, with_.who.started, 0}, who, trace, std::move(body)};
  if (who.protocol == "tls" && facts()->level < levels::sixth) {
    auto older = state::principal_before_upgrade(*view(), who, c.body);
    if (!older) return answer(older.error());
    c.who = *std::move(older);
  }
  const auto opened = waiters_->open([answer = std::move(answer), trace,
                                      began = clock::now()](result<outcome> done) {
    if (done) counts().commits_took.add(clock::now() - began);
    if (!done && done.error().code == errc::unknown_outcome)
      return answer(fail(errc::unknown_outcome, done.error().detail + " (request " + trace + ")"));
    if (done && !done->done) return answer(done->why);
    answer(std::move(done));
  });
  if (!opened) return;
  c.id.sequence = *opened;
  auto words = codec::encode(c);
  if (words.size_bytes() > limits::command_bytes_max) {
    waiters_->refuse(*opened, fail(errc::too_large, "The object is too large: a change may have " +
                                                        std::to_string(limits::command_bytes_max) +
                                                        " bytes at most"));
    return;
  }
  auto write = std::make_shared<raft::pending_write>();
  write->id = c.id;
  write->command = std::move(words);
  write->deadline = deadline;
  if (writes_->put(std::move(write))) wake_raft();
}

void runtime::begin_read(clock::time_point deadline, std::function<void(status)> ready) {
  if (reads_waiting_->fetch_add(1) >= limits::reads_waiting_max) {
    reads_waiting_->fetch_sub(1);
    return ready(fail(errc::busy, "too many reads are waiting on this member; try again"));
  }
  auto read = std::make_shared<raft::pending_read>(
      deadline,
      [waiting = reads_waiting_, ready = std::move(ready)](const result<log_index>& index) {
        waiting->fetch_sub(1);
        if (!index) return ready(index.error());
        counts().reads_indexed.fetch_add(1, std::memory_order_relaxed);
        ready(ok());
      });
  if (reads_->put(std::move(read))) wake_raft();
}

void runtime::wake_raft() { caf::anon_send(raft_actor(), raft::look_into_inboxes{}); }

/// None any more once this member has stopped.
raft::raft_handle runtime::raft_actor() const {
  const auto now = raft_.load();
  return now ? *now : raft::raft_handle{};
}

std::chrono::milliseconds runtime::quorum_silence() const {
  const auto board = board_->get();
  return board.raft.ticks_since_quorum * board.tick_period;
}

bool runtime::has_leader() const {
  const auto board = board_->get();
  const auto silence = board.raft.ticks_since_quorum * board.tick_period;
  // With a long cluster.election_timeout, heartbeats are more than a second apart.
  const auto silence_max = std::max<std::chrono::milliseconds>(
      limits::quorum_silence_max, raft::settings{}.election_ticks * board.tick_period);
  return silence < (board.raft.leader ? silence_max : limits::quorum_silence_max / 2);
}

void runtime::stop() {
  if (stopped_.exchange(true) || !raft_actor()) return;  // the second: its stores did not open
  waiters_->close(
      fail(errc::unknown_outcome, "Incus is shutting down; the write may or may not happen"));
  links_->stop();
  inspected_.exchange(nullptr);
  const auto exchange = exchange_.exchange(nullptr);
  caf::scoped_actor self{*system_};
  for (const auto& actor :
       {caf::actor_cast<caf::actor>(*exchange), health_, caf::actor_cast<caf::actor>(roles_),
        caf::actor_cast<caf::actor>(raft_actor()), caf::actor_cast<caf::actor>(applier_),
        caf::actor_cast<caf::actor>(writer_)}) {
    self->send_exit(actor, caf::exit_reason::user_shutdown);
    self->wait_for(actor);
  }
  writes_->close();
  reads_->close();
  fetching_ = {};  // nobody begins another: asks this one to stop and waits
  raft_.exchange(nullptr);
  applier_ = nullptr;
  health_ = nullptr;
  writer_ = nullptr;
  if (auto flushed = holder_->get()->flush(); !flushed) with_.stop_member(flushed.error());
}

}  // namespace muster::node
