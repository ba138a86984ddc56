#include "actors/link/links.hpp"

#include "actors/link/flat.hpp"
#include "actors/link/link_actor.hpp"
#include "schemas/codec/levels.hpp"

#include <caf/actor_system.hpp>
#include <caf/io/middleman.hpp>
#include <caf/send.hpp>

#include <algorithm>
#include <future>
#include <map>
#include <mutex>

namespace muster::link {

namespace {

using moment = std::chrono::steady_clock::time_point;

constexpr auto listens_for = std::chrono::seconds(150);
/// Sessions that begin or end within this time are told of together. While that goes on, all are
/// told no more often than each `telling_each` for a member.
constexpr auto changes_together = std::chrono::milliseconds(50);
constexpr auto telling_each = std::chrono::milliseconds(5);
/// What a new hub is given for the handshake with each member.
constexpr auto time_for_each = std::chrono::milliseconds(10);

/// Silence counts from now on.
void begin_to_count(link_board& board) {
  board.last_heard = std::chrono::steady_clock::now().time_since_epoch().count();
  board.closed = board.last_heard.load();
}

}  // namespace

struct links::impl final : link_circle {
  caf::actor_system& system;
  std::shared_ptr<std::promise<void>>
      unused;  ///< set when the last link or dialling thread has let go of `with`
  std::shared_ptr<const links_settings> with;
  mutable std::mutex lock;
  bool stopped = false;
  std::stop_source stop;
  std::shared_ptr<handshake_slots> places = std::make_shared<handshake_slots>();
  struct one {
    peer who;
    caf::actor actor;
    std::shared_ptr<link_board> board;
    codec::presence said{};  ///< in its session
    moment vouched{};        ///< see `peer_health`, once the leader has ceased to
    [[nodiscard]] bool is_up() const { return board->is_up.load(std::memory_order_acquire); }
  };
  std::map<member_id, one> all;
  member_id self;
  topology plan;
  member_id last_leader;
  std::vector<member_id> linked;     ///< sorted
  std::vector<member_id> witnessed;  ///< the last that was told: it counts between two leaders
  std::vector<member_id> heard_by_leader;  ///< sorted; empty: no other member that leads has told
  moment listens_until;
  moment told_at;        ///< who is linked
  moment all_linked_at;  ///< a cluster that has become small has its links by then

  impl(caf::actor_system& s, links_settings w)
      : system(s),
        unused(std::make_shared<std::promise<void>>()),
        with(new links_settings(std::move(w)), [done = unused](const links_settings* p) {
          delete p;
          done->set_value();
        }) {
    self = with->hello().member;
  }

  codec::presence presence_for(member_id other) const override;
  void hear(member_id of, codec::presence theirs) override;
  void session_changed(member_id with_whom) override;
  void pass_on(member_id from, const codec::link_body& event) override;
  bool is_in_reserve(member_id other) const override;
  bool comes_first(member_id other) const override;
  after_loss pause_after_loss(member_id other) const override;

  // With the lock held.
  void set_peers(const std::vector<peer>& peers);
  void follow_sessions();
  void follow_witnesses();
  void follow_leader();
  [[nodiscard]] std::vector<member_id> undoubted() const;
  [[nodiscard]] after_loss pause_for(member_id other) const;
  /// One of the two is a hub and the other a spare, and a third that leads hears the other.
  [[nodiscard]] bool is_vouched_for(member_id other) const {
    return plan.is_large && plan.is_hub(self) != plan.is_hub(other) &&
           std::binary_search(heard_by_leader.begin(), heard_by_leader.end(), other);
  }
  void send_to_listeners(member_id but, const codec::link_body& event) const;
  [[nodiscard]] const one* hub_for_events() const;
};

/// Of those that are linked.
std::vector<member_id> links::impl::undoubted() const {
  std::vector<member_id> found;
  found.reserve(linked.size());
  for (const auto& [id, link] : all)
    if (link.is_up() && !link.board->is_doubted) found.push_back(id);
  return found;
}

codec::presence links::impl::presence_for(member_id other) const {
  const std::lock_guard guard(lock);
  if (!plan.is_large) return {};
  return {!plan.links(self, other), std::chrono::steady_clock::now() > listens_until,
          plan.is_witness(self) ? undoubted() : std::vector<member_id>{}};
}

void links::impl::hear(member_id of, codec::presence theirs) {
  const std::lock_guard guard(lock);
  if (const auto at = all.find(of); at != all.end()) at->second.said = std::move(theirs);
  follow_witnesses();
}

void links::impl::session_changed(member_id with_whom) {
  const std::lock_guard guard(lock);
  if (const auto at = all.find(with_whom); at != all.end()) at->second.said = {};
  if (all.size() > 1 &&
      std::ranges::none_of(all, [](const auto& entry) { return entry.second.is_up(); }))
    for (const auto& [id, link] : all)
      link.board->isolated = std::chrono::steady_clock::now().time_since_epoch().count();
  follow_sessions();
}

/// A leader that misses a member whose session is still up here has waited out its silence.
void links::impl::follow_leader() {
  const auto leader = all.find(plan.leader);
  const auto before = std::exchange(
      heard_by_leader, leader == all.end() ? std::vector<member_id>{} : leader->second.said.hears);
  const auto now = std::chrono::steady_clock::now();
  for (const auto id : before) {
    const auto at = all.find(id);
    if (at == all.end() || std::binary_search(heard_by_leader.begin(), heard_by_leader.end(), id))
      continue;
    auto& link = at->second;
    const bool rests = link.board->is_rarely_heard;
    const bool is_missed = rests && !heard_by_leader.empty() && id != plan.leader;
    if (rests || (!link.is_up() && plan.is_hub(self) != plan.is_hub(id)))
      link.vouched = is_missed ? now - limits::link_silence_max : now;
    if (is_missed) link.board->is_doubted = true;
    if (rests) caf::anon_send(link.actor, look_at_mesh{});  // by itself it looks seldom
  }
}

void links::impl::pass_on(member_id from, const codec::link_body& event) {
  const std::lock_guard guard(lock);
  send_to_listeners(from, event);
}

bool links::impl::is_in_reserve(member_id other) const {
  const std::lock_guard guard(lock);
  const auto at = all.find(other);  // who is doubted is to answer soon
  return is_vouched_for(other) && at != all.end() && !at->second.board->is_doubted;
}

bool links::impl::comes_first(member_id other) const {
  const std::lock_guard guard(lock);
  return plan.is_large && plan.is_hub(other);
}

after_loss links::impl::pause_after_loss(member_id other) const {
  const std::lock_guard guard(lock);
  return pause_for(other);
}

after_loss links::impl::pause_for(member_id other) const {
  if (!plan.is_large || self == last_leader || (plan.is_hub(self) && plan.is_hub(other))) return {};
  const auto for_all = time_for_each * static_cast<int>(all.size());
  if (other == last_leader) return {.knock = 4 * for_all};
  return {.least = 2 * for_all, .spread = 10 * for_all, .knock = 16 * for_all};
}

void links::impl::follow_sessions() {
  linked.clear();
  for (const auto& [id, link] : all)
    if (link.is_up()) linked.push_back(id);
  follow_witnesses();
  const auto now = std::chrono::steady_clock::now();
  if (!plan.is_witness(self) || now < told_at) return;
  told_at = std::max(now + changes_together, told_at + telling_each * static_cast<int>(all.size()));
  for (const auto id : linked)
    caf::delayed_anon_send(all.at(id).actor, told_at - now, look_at_mesh{});
}

/// The leader's word counts; without one, that of all who tell.
void links::impl::follow_witnesses() {
  follow_leader();
  if (!plan.is_large) return;
  std::set<member_id> told;
  for (const auto id : linked)
    if (const auto& said = all.at(id).said.hears; !plan.leader || id == plan.leader)
      told.insert(said.begin(), said.end());
  if (plan.is_witness(self)) told.insert(linked.begin(), linked.end());
  const bool has_hub =
      std::any_of(linked.begin(), linked.end(), [&](member_id id) { return plan.is_hub(id); });
  if (!told.empty() || !has_hub) witnessed = {told.begin(), told.end()};
}

void links::impl::send_to_listeners(member_id but, const codec::link_body& event) const {
  const auto shared = std::make_shared<const codec::link_body>(event);
  for (const auto& [id, link] : all)
    if (id != but && link.is_up() && !link.said.is_deaf)
      caf::anon_send(link.actor, body_to_send{shared, 0});
}

/// The leader, else any hub. Null: this member reaches as many itself.
const links::impl::one* links::impl::hub_for_events() const {
  if (!plan.is_large) return nullptr;
  const auto up = [&](member_id id) {
    const auto at = all.find(id);
    const bool passes_on =
        at != all.end() && at->second.is_up() && at->second.board->level >= levels::fifth;
    return passes_on ? &at->second : nullptr;
  };
  if (const auto* leader = up(plan.leader)) return leader;
  if (plan.is_hub(self)) return nullptr;
  const auto any = std::find_if(plan.hubs.begin(), plan.hubs.end(), up);
  return any == plan.hubs.end() ? nullptr : up(*any);
}

links::links(caf::actor_system& system, links_settings with)
    : impl_(std::make_unique<impl>(system, std::move(with))) {}

links::~links() { stop(); }

void links::impl::set_peers(const std::vector<peer>& peers) {
  std::map<member_id, one> next;
  for (const auto& p : peers) {
    auto old = all.extract(p.id);
    if (!old.empty() && old.mapped().who == p) {
      next.insert(std::move(old));
      continue;
    }
    if (!old.empty()) caf::anon_send_exit(old.mapped().actor, caf::exit_reason::user_shutdown);
    auto board = std::make_shared<link_board>();
    begin_to_count(*board);
    // The member only has a new name, address or certificate. Without the format level from its
    // last hello, it would count as never heard, and its instances would fail over minutes late.
    if (!old.empty()) board->level = old.mapped().board->level.load();
    board->is_wanted = plan.links(self, p.id);
    auto actor = system.middleman().spawn_broker(
        link_actor, link_settings{p, this, with, board, places, stop.get_token()});
    next[p.id] = {p, std::move(actor), std::move(board)};
  }
  for (auto& [id, gone] : all) caf::anon_send_exit(gone.actor, caf::exit_reason::user_shutdown);
  all = std::move(next);
  const auto before = std::exchange(linked, {});
  for (const auto& [id, link] : all)
    if (link.is_up()) linked.push_back(id);
  if (linked != before) follow_sessions();
}

void links::set_mesh(const topology& next) {
  const std::lock_guard guard(impl_->lock);
  if (impl_->plan == next) return;
  if (impl_->plan.is_large && !next.is_large)
    impl_->all_linked_at = std::chrono::steady_clock::now() + limits::link_silence_max;
  impl_->plan = next;
  if (next.leader) impl_->last_leader = next.leader;
  impl_->follow_witnesses();
  // A new hub has a handshake with everybody to do: its own dials come first.
  const auto crowd = time_for_each * static_cast<int>(impl_->all.size());
  for (const auto& [id, link] : impl_->all) {
    const bool wants = next.links(impl_->self, id);
    const bool begins = wants && !link.board->is_wanted;
    if (begins && !link.is_up()) begin_to_count(*link.board);
    const bool wanted = link.board->is_wanted.exchange(wants);
    const bool is_crowded = begins && next.is_large && !next.is_hub(impl_->self);
    if (wants || wanted || link.is_up())
      caf::anon_send(link.actor, look_at_mesh{is_crowded ? crowd : decltype(crowd){}});
  }
}

void links::set_peers(const std::vector<peer>& peers) {
  const std::lock_guard guard(impl_->lock);
  if (!impl_->stopped) impl_->set_peers(peers);
}

status links::accept(member_id from, std::shared_ptr<tls::stream> stream) {
  const std::lock_guard guard(impl_->lock);
  const auto at = impl_->all.find(from);
  if (at == impl_->all.end()) return fail(errc::not_found, "not a member of this cluster");
  caf::anon_send(at->second.actor, stream_accepted{std::move(stream)});
  return ok();
}

void links::dial_now(member_id to) {
  const std::lock_guard guard(impl_->lock);
  if (const auto at = impl_->all.find(to); at != impl_->all.end())
    caf::anon_send(at->second.actor, dial_at_once{});
}

bool links::send(member_id to, codec::link_body body) {
  const std::lock_guard guard(impl_->lock);
  const auto at = impl_->all.find(to);
  if (at == impl_->all.end() || !at->second.board->is_up.load(std::memory_order_acquire))
    return false;
  const auto* write = std::get_if<codec::submit>(&body);
  const auto bytes = write ? write->command.size_bytes() : 0;
  at->second.board->queued_bytes += bytes;
  caf::anon_send(at->second.actor,
                 body_to_send{std::make_shared<const codec::link_body>(std::move(body)), bytes});
  return true;
}

bool links::is_full(member_id to) const {
  const std::lock_guard guard(impl_->lock);
  const auto at = impl_->all.find(to);
  return at != impl_->all.end() &&
         at->second.board->queued_bytes.load() + at->second.board->unacknowledged_bytes.load() >=
             limits::link_window_bytes;
}

void links::tell_listeners(const codec::link_body& event) {
  const std::lock_guard guard(impl_->lock);
  const auto* hub = impl_->hub_for_events();
  if (!hub) return impl_->send_to_listeners({}, event);
  const auto* typed = std::get_if<codec::member_event>(&event);
  const auto for_all = typed ? codec::link_body(codec::member_event{typed->event, true})
                             : codec::event_for_all{std::get<codec::operation_event>(event).json};
  caf::anon_send(hub->actor, body_to_send{std::make_shared<const codec::link_body>(for_all), 0});
}

void links::listen() {
  const std::lock_guard guard(impl_->lock);
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(impl_->listens_until, now + listens_for) >= now || !impl_->plan.is_large)
    return;
  for (const auto id : impl_->linked) caf::anon_send(impl_->all.at(id).actor, look_at_mesh{});
}

std::set<member_id> links::reachable() const {
  const std::lock_guard guard(impl_->lock);
  std::set<member_id> found;
  const auto& told = impl_->witnessed;
  const auto now = std::chrono::steady_clock::now();
  const bool is_witnessed = impl_->plan.is_large || now < impl_->all_linked_at;
  for (const auto& [id, link] : impl_->all) {
    // While a link that has just come to be wanted is dialled, the member is no less there.
    const bool is_told = is_witnessed && (!link.board->is_wanted || link.board->level == 0);
    // Nor while one that was lost waits for its turn.
    const bool waits = !link.is_up() && !link.board->has_fallen_silent &&
                       impl_->is_vouched_for(id) &&
                       now < moment_of(link.board->closed) + impl_->pause_for(id).knock;
    if ((link.is_up() && !link.board->is_doubted) || waits ||
        (is_told && std::binary_search(told.begin(), told.end(), id)))
      found.insert(found.end(), id);
  }
  return found;
}

std::vector<peer_health> links::health() const {
  const std::lock_guard guard(impl_->lock);
  const auto now = std::chrono::steady_clock::now();
  std::vector<peer_health> all;
  all.reserve(impl_->all.size());
  for (const auto& [id, link] : impl_->all) {
    const auto& board = *link.board;
    if (!board.is_wanted && !link.is_up()) {
      all.push_back({.id = id, .last_heard = now, .closed = now, .is_unlinked = true});
      continue;
    }
    all.push_back({id, link.is_up(), moment_of(board.last_heard), moment_of(board.closed),
                   board.level.load(), board.skew_ms.load(),
                   std::chrono::steady_clock::duration{board.round_trip.load()},
                   board.queued_bytes + board.unacknowledged_bytes, board.times_lost.load(),
                   board.is_other.load(), false, impl_->is_vouched_for(id) ? now : link.vouched});
  }
  return all;
}

incarnation links::run_of(member_id other) const {
  const std::lock_guard guard(impl_->lock);
  const auto at = impl_->all.find(other);
  if (at == impl_->all.end() || !at->second.is_up()) return {};
  return {at->second.board->run.load()};
}

void links::stop() {
  {
    const std::lock_guard guard(impl_->lock);
    if (std::exchange(impl_->stopped, true)) return;
    impl_->set_peers({});
    impl_->with.reset();
  }
  impl_->stop.request_stop();
  impl_->unused->get_future().wait();
}

}  // namespace muster::link
