#include "actors/workflows/members/healing.hpp"

#include "actors/fence/fence.hpp"
#include "actors/workflows/at_once.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "actors/workflows/replicas/replica_healing.hpp"
#include "actors/workflows/told_once.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_wish.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <mutex>

namespace muster::workflows {

namespace {

/// One after the other, so that each place is chosen with those before it.
status begin_anew(const context& ctx, const caller& by, const instance& i, const member& lost) {
  const auto s = ctx.server().local_view();
  auto wish = i;
  const auto to = choose_member(ctx, by, *s, wish, {.reason = "evacuation"});
  if (!to) return to.error();
  if (auto may = check_move(*s, i, *to); !may) return may;
  auto origin = value_in(i.config, origin_key);
  if (origin.empty()) origin = lost.name;
  if (auto noted =
          edit_config(ctx, by, key_of(i),
                      {{origin_key, origin},
                       {"volatile.placement", value_in(wish.config, "volatile.placement")}});
      !noted)
    return noted;
  if (s->only<cluster>().value_or(cluster{}).level < levels::third)  // else the next entry says so
    if (auto creating =
            ctx.submit(by, report_instance{key_of(i), i.generation, instance_status::creating, ""});
        !creating)
      return creating.error();
  // Its new owner begins it by itself: one that is silent holds up no other.
  const auto moved = ctx.submit(by, move_instance{key_of(i), to->id(), i.generation});
  return moved ? ok() : status(moved.error());
}

/// Whether somebody else has the file of its image: what cannot be made anew keeps its files.
bool has_image(const state_view& s, const instance& i, const std::set<member_id>& online) {
  if (i.image_fingerprint.empty()) return true;
  const auto file = s.by_name<image>(home_of(s, i.head.project, "images"), i.image_fingerprint);
  return file && std::any_of(file->locations.begin(), file->locations.end(),
                             [&](member_id on) { return on != i.owner && online.contains(on); });
}

bool has_replicas(const state_view& s, const instance& i) {
  return replica_wish_of(s, i).healing == "replica";
}

/// What is stopped has nothing to gain elsewhere.
std::vector<instance> healable_on(const context& ctx, const state_view& s, const member& lost) {
  auto all = s.referring<instance>(by_id(table::member, lost.id()));
  const auto online = ctx.online();
  std::erase_if(all, [&](const instance& i) {
    return i.wanted == power::stopped || !fence::may_be_healed(s, i) ||
           (has_replicas(s, i) ? i.seeded.empty() : !has_image(s, i, online));
  });
  return all;
}

constexpr std::array<std::pair<const char*, member_state>, 3> states_before{
    {{"created", member_state::created},
     {"evacuating", member_state::evacuating},
     {"restoring", member_state::restoring}}};

/// Who was lost goes back to that state, not who was evacuated on purpose.
status note_loss(const context& ctx, const caller& by, const member& lost) {
  const auto* at = std::find_if(states_before.begin(), states_before.end(),
                                [&](const auto& one) { return one.second == lost.state; });
  auto done = ctx.submit(by, set_config{{}, {}, lost.id(), {{lost_key, at->first}}});
  return done ? ok() : status(done.error());
}

std::uint64_t silent_ms_of(const context& ctx, const member& lost) {
  const auto running = ctx.server().now();
  if (!running) return 0;
  for (const auto& peer : (*running)->peers().health())
    if (peer.id == lost.id() && peer.last_heard != clock::time_point{})
      return static_cast<std::uint64_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - peer.last_heard)
              .count());
  return 0;
}

/// Instances of one lost member, on several threads.
class begun_elsewhere {
public:
  explicit begun_elsewhere(const std::function<bool()>& is_back) : is_back_(is_back) {}
  /// Whoever reads from now on knows that nothing starts there; who has read before was heard. What
  /// has not moved yet goes on where its files are.
  void add(const instance& i, const std::function<status()>& begin) {
    if (has_come_back_ || is_back_()) {
      has_come_back_ = true;
      return;
    }
    auto begun = begin();
    const std::lock_guard guard(lock_);
    if (!begun) failed_ += (failed_.empty() ? "" : "; ") + i.name + ": " + begun.error().detail;
  }
  [[nodiscard]] bool has_come_back() const { return has_come_back_; }
  [[nodiscard]] status how() const {
    return failed_.empty() ? ok() : status(fail(errc::unavailable, failed_));
  }

private:
  const std::function<bool()>& is_back_;
  std::atomic<bool> has_come_back_ = false;
  std::mutex lock_;
  std::string failed_;
};

/// Whoever says that a member is off for certain needs no lease to be over.
std::vector<instance> replicated_on(const state_view& s, const member& lost) {
  auto all = s.referring<instance>(by_id(table::member, lost.id()));
  std::erase_if(all,
                [](const instance& i) { return i.wanted == power::stopped || i.seeded.empty(); });
  return all;
}

status begin_elsewhere(const context& ctx, const caller& by, const member& lost,
                       const std::function<bool()>& is_back, bool is_known_to_be_off) {
  if (lost.state != member_state::evacuated) {
    if (auto noted = note_loss(ctx, by, lost); !noted) return noted;
    auto out = ctx.submit(by, turn_member{lost.id(), lost.state, member_state::evacuated});
    if (!out) return out.error();
  }
  const auto s = ctx.server().local_view();
  auto all = is_known_to_be_off ? replicated_on(*s, lost) : healable_on(ctx, *s, lost);
  const auto anew = std::stable_partition(all.begin(), all.end(), [&](const instance& i) {
    return is_known_to_be_off || has_replicas(*s, i);
  });
  const member_loss loss{silent_ms_of(ctx, lost), is_known_to_be_off, is_back};
  begun_elsewhere begun(is_back);
  constexpr std::size_t opened_at_once = 8;
  at_once(static_cast<std::size_t>(anew - all.begin()), opened_at_once, [&] {
    return [&](std::size_t n) {
      begun.add(all[n], [&] { return go_on_from_replica(ctx, by, all[n], lost, loss); });
    };
  });
  std::for_each(anew, all.end(), [&](const instance& i) {
    begun.add(i, [&] { return begin_anew(ctx, by, i, lost); });
  });
  if (!begun.has_come_back()) return begun.how();
  (void)ctx.submit(by, turn_member{lost.id(), member_state::evacuated, lost.state}).ok();
  return fail(errc::busy, "it is back");
}

}  // namespace

bool is_healable(const context& ctx, const state_view& s, const member& lost) {
  return !healable_on(ctx, s, lost).empty();
}

void take_back(const context& ctx) {
  const auto by = the_cluster("healing");
  const auto s = ctx.server().local_view();
  const auto online = ctx.online();
  for (const auto& m : s->all<member>()) {
    const auto before = value_in(m.own_config, lost_key);
    const auto* at = std::find_if(states_before.begin(), states_before.end(),
                                  [&](const auto& one) { return one.first == before; });
    if (m.state == member_state::evacuated && at != states_before.end() &&
        online.contains(m.id()) && is_healable(ctx, *s, m))
      (void)ctx.submit(by, turn_member{m.id(), member_state::evacuated, at->second}).ok();
  }
}

namespace {

node::operation healing_of(const context& ctx, const member& lost) {
  auto o = ctx.new_operation("Healing cluster");
  o.resources["cluster_members"] = {"/1.0/cluster/members/" + lost.name};
  return o;
}

}  // namespace

result<node::operation> heal_at_request(const context& ctx, const caller& by, const member& lost) {
  const auto s = ctx.server().local_view();
  const auto standing = s->row<member_standing>({}, lost.head.id).value_or(member_standing{});
  if (!standing.is_offline || ctx.online().contains(lost.id()))
    return fail(errc::bad_request, "Cluster member \"" + lost.name +
                                       "\" is not offline: evacuate it without this action");
  return ctx.begin(healing_of(ctx, lost), [&ctx, by, lost](node::operations::handle&) {
    const std::function<bool()> is_back = [&] { return ctx.online().contains(lost.id()); };
    return begin_elsewhere(ctx, by, lost, is_back, true);
  });
}

void heal(const context& ctx, const member& lost, const std::function<bool()>& is_back,
          const std::function<void(status)>& then) {
  auto o = healing_of(ctx, lost);
  o.is_due = true;
  const auto begun =
      ctx.begin(std::move(o), [&ctx, lost, is_back, then](node::operations::handle&) {
        told_once waits(then);
        auto how = begin_elsewhere(ctx, the_cluster("healing"), lost, is_back, false);
        waits.ended(how);
        return how;
      });
  if (!begun) then(begun.error());
}

}  // namespace muster::workflows
