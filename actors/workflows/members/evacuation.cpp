#include "actors/workflows/members/evacuation.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "actors/workflows/at_once.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/members/healing.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_wish.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <thread>

namespace muster::workflows {

namespace {

using instances_at = std::vector<instance>;
constexpr std::size_t threads_max = 4;  ///< that move or stop instances

/// What becomes of an instance when its member is evacuated.
struct fate {
  std::string_view mode;
  bool moves;
  bool by_force;
};
/// Only machines with `migration.stateful` move while they run; no state is kept.
constexpr std::array<fate, 7> fates{{{"auto", true, false},
                                     {"migrate", true, false},
                                     {"live-migrate", true, false},
                                     {"refresh-migrate", true, false},
                                     {"stop", false, false},
                                     {"stateful-stop", false, false},
                                     {"force-stop", false, true}}};

const fate* find_fate(std::string_view mode) {
  const auto at =
      std::find_if(fates.begin(), fates.end(), [&](const fate& f) { return f.mode == mode; });
  return at == fates.end() ? nullptr : &*at;
}

constexpr const char* left_behind = "Instance stopped by an evacuation";  ///< type of a warning

/// The device that exists on this server alone; none: the instance finds the like of all elsewhere.
std::string local_device(const state_view& s, const instance& i) {
  const auto devices = expand(s, i).devices;
  const auto wish = replica_wish_of(s, i);
  const bool has_replicas = wish.count != 0 && wish.barred_by.empty();  // its volumes go along
  for (const auto& [name, device] : devices) {
    const auto type = value_in(device, "type");
    const bool is_disk_here = type == "disk" && !has_replicas &&
                              !value_in(device, "source").empty() &&
                              !value_in(device, "source").ends_with(":config");
    if (is_disk_here || type.starts_with("unix-")) return name;
  }
  return {};
}

/// The mode of the request, unless it is auto; then the instance's own.
fate fate_of(const state_view& s, const instance& i, const std::string& asked) {
  auto mode = asked;
  if (mode.empty() || mode == "auto") mode = value_in(expand(s, i).config, "cluster.evacuate");
  const auto* found = find_fate(mode.empty() ? "auto" : mode);
  return found ? *found : fates.front();
}

/// `boot.stop.priority`: the highest first.
instances_at in_order(const state_view& s, instances_at all) {
  std::multimap<std::uint64_t, instance, std::greater<>> by_priority;
  for (auto& i : all) {
    const auto set = value_in(expand(s, i).config, "boot.stop.priority");
    by_priority.emplace(units::number(set).value_or(0), std::move(i));
  }
  all.clear();
  for (auto& [priority, i] : by_priority) all.push_back(std::move(i));
  return all;
}

/// Some at a time. What fails does not hold up the others; all is told.
status for_each(const instances_at& all, const state_view& s,
                const std::function<status(const instance&)>& work) {
  std::mutex lock;
  std::string failed;
  const auto do_one = [&](std::size_t at) {
    const auto how = work(all[at]);
    const std::lock_guard guard(lock);
    if (!how)
      failed += (failed.empty() ? "" : "; ") + project_name(s, all[at].head.project) + "/" +
                all[at].name + ": " + how.error().detail;
  };
  at_once(all.size(), threads_max, [&] { return do_one; });
  return failed.empty() ? ok() : status(fail(errc::refused, failed));
}

void tell(node::operations::handle& h, const std::string& text) {
  json_writer w;
  h.set_metadata(w.begin_object().field("evacuation_progress", text).end_object().take());
}

void tell(node::operations::handle& h, const char* what, const instance& i, const std::string& to) {
  tell(h, std::string(what) + " \"" + i.name + "\"" + (to.empty() ? "" : " to " + to));
}

/// Somebody decides now whether it is in service: it is not taken back as one that was lost.
status turn(const context& ctx, const caller& by, member_state from, member_state to) {
  const auto self = ctx.server().self();
  const auto me = ctx.server().local_view()->row<member>({}, {self.value});
  if (me && !value_in(me->own_config, lost_key).empty())
    if (auto done = ctx.submit(by, set_config{{}, {}, self, {{lost_key, ""}}}); !done)
      return done.error();
  auto done = ctx.submit(by, turn_member{ctx.server().self(), from, to});
  return done ? ok() : status(done.error());
}

status move_out(const context& ctx, const caller& by, const instance& i,
                node::operations::handle& h) {
  const auto s = ctx.server().local_view();
  auto wish = i;
  const auto to = choose_member(ctx, by, *s, wish, {.reason = "evacuation"});
  if (!to) return to.error();
  const auto own = volumes_of(*s, i);
  const auto is_twice = [&](const auto& v) { return has_namesake(*s, v.row, to->id()); };
  if (replica_wish_of(*s, i).count != 0 && std::any_of(own.begin(), own.end(), is_twice))
    return fail(
        errc::refused,
        "\"" + to->name + "\" has another storage volume of the name of its own: rename one");
  tell(h, "Migrating", i, to->name);
  auto origin = value_in(i.config, origin_key);
  if (origin.empty()) origin = ctx.server().name();
  return relocate(
      ctx, by, i, *to,
      {{origin_key, origin}, {"volatile.placement", value_in(wish.config, "volatile.placement")}});
}

/// As it is now, if it is still here: somebody else may have moved or deleted it since the list of
/// all was made.
std::optional<instance> still_here(const context& ctx, const instance& i) {
  auto now = ctx.server().local_view()->row<instance>(i.head.project, i.head.id);
  return now && now->owner == ctx.server().self() ? now : std::nullopt;
}

/// What happened to the instances of a member that goes out of service.
struct clearing {
  std::mutex lock;
  std::vector<std::string> stopped;  ///< here, though it was to move: with the reason
  std::atomic<int> moved{0};
};

/// Who finds no other place is stopped where it is, and comes back with its member.
status clear_out(const context& ctx, const caller& by, const instance& listed,
                 const std::string& mode, node::operations::handle& h, clearing& all) {
  constexpr int attempts_max = 3;  // the member that was chosen may go meanwhile
  auto i = still_here(ctx, listed);
  if (!i) return ok();
  const auto s = ctx.server().local_view();
  const auto what = fate_of(*s, *i, mode);
  const auto device = what.mode == "auto" ? local_device(*s, *i) : "";
  status moved =
      device.empty()
          ? ok()
          : status(fail(errc::refused, "its device \"" + device + "\" is on this server"));
  if (what.moves && moved)
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      moved = move_out(ctx, by, *i, h);
      i = still_here(ctx, listed);
      if (moved) ++all.moved;
      if (!i || moved) return ok();
    }
  tell(h, "Stopping", *i, "");
  if (auto down = take_down(ctx, by, *i, what.by_force); !down) return down;
  if (moved) return ok();
  (void)ctx
      .submit(by, raise_warning{left_behind, ctx.server().self(), key_of(*i),
                                i->name + ": " + moved.error().detail, severity::moderate})
      .ok();
  if (!device.empty()) return ok();  // `auto` means just that
  const std::lock_guard guard(all.lock);
  all.stopped.push_back(project_name(*s, i->head.project) + "/" + i->name + ": " +
                        moved.error().detail);
  return ok();
}

/// Instances that came from here, and did not get to run there.
instances_at left_sleeping(const context& ctx, const state_view& s) {
  instances_at all;
  for (auto& i : s.all<instance>())
    if (i.owner != ctx.server().self() && value_in(i.config, origin_key) == ctx.server().name() &&
        !value_in(i.config, was_running_key).empty())
      all.push_back(std::move(i));
  return all;
}

/// After a start it takes a while until the cluster is there.
result<std::unique_ptr<state_view>> view_now(const context& ctx,
                                             const node::operations::handle& h) {
  constexpr int seconds_max = 600;
  for (int n = 0;; ++n) {
    auto read = ctx.server().read(node::freshness::strict);
    if (read) return ctx.server().local_view();
    if (n == seconds_max || h.is_cancelled()) return read.error();
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

/// ", 2 stopped: c1, c2"; empty: none.
std::string stopped_here(const context& ctx) {
  const auto left =
      ctx.server().local_view()->referring<instance>(by_id(table::member, ctx.server().self()));
  std::string names;
  for (const auto& i : left) names += (names.empty() ? ": " : ", ") + i.name;
  return left.empty() ? "" : ", " + std::to_string(left.size()) + " stopped" + names;
}

status told_of(const clearing& all, const std::string& name) {
  if (all.stopped.empty()) return ok();
  std::string text =
      name + " is evacuated; stopped there until it is restored, as they found no other place: ";
  for (const auto& one : all.stopped) text += (&one == &all.stopped.front() ? "" : "; ") + one;
  return fail(errc::refused, std::move(text));  // not "unavailable": it is done
}

/// Into service again if something does not stop: what has moved stays where it is, and who asks
/// may ask again.
status evacuate_all(const context& ctx, const caller& by, const std::string& mode,
                    node::operations::handle& h) {
  const auto s = view_now(ctx, h);
  if (!s) return s.error();
  const auto here =
      in_order(**s, (*s)->referring<instance>(by_id(table::member, ctx.server().self())));
  clearing all;
  auto cleared =
      for_each(here, **s, [&](const instance& i) { return clear_out(ctx, by, i, mode, h, all); });
  const auto woken = for_each(left_sleeping(ctx, **s), **s,
                              [&](const instance& i) { return start_there(ctx, by, i); });
  if (cleared) cleared = woken;
  if (cleared) tell(h, std::to_string(all.moved) + " moved" + stopped_here(ctx));
  auto turned = turn(ctx, by, member_state::evacuating,
                     cleared ? member_state::evacuated : member_state::created);
  if (!cleared) return cleared;
  return turned ? told_of(all, ctx.server().name()) : turned;
}

/// An instance comes back from whoever has it.
status fetch_back(const context& ctx, const caller& by, const instance& i) {
  const auto s = ctx.server().local_view();
  if (i.owner == ctx.server().self()) return edit_config(ctx, by, key_of(i), {{origin_key, ""}});
  const auto from = s->row<member>({}, {i.owner.value});
  if (!from || !ctx.online().contains(i.owner))
    return fail(errc::unavailable,
                "it is on \"" + (from ? from->name : "") + "\", which is offline");
  return send_off(ctx, by, i, *from, ctx.server().name());
}

status start_again(const context& ctx, const caller& by, const instance& i) {
  if (state::is_raised(*ctx.server().local_view(), left_behind, ctx.server().self(), key_of(i)))
    (void)ctx.submit(by, settle_warning{left_behind, ctx.server().self(), key_of(i)}).ok();
  if (i.wanted == power::stopped)
    if (auto started = make_run(ctx, by, i); !started) return started;
  return edit_config(ctx, by, key_of(i), {{was_running_key, ""}});
}

status bring_back(const context& ctx, const caller& by, node::operations::handle& h) {
  const auto now = view_now(ctx, h);
  if (!now) return now.error();
  const auto& s = *now;
  instances_at sleeping;
  instances_at away;
  for (auto& i : s->all<instance>()) {
    const bool is_here = i.owner == ctx.server().self();
    if (is_here && !value_in(i.config, was_running_key).empty()) sleeping.push_back(i);
    if (value_in(i.config, origin_key) == ctx.server().name()) away.push_back(std::move(i));
  }
  auto started = for_each(sleeping, *s, [&](const instance& i) {
    tell(h, "Starting", i, "");
    return start_again(ctx, by, i);
  });
  auto back = for_each(away, *s, [&](const instance& i) {
    tell(h, "Migrating", i, ctx.server().name());
    return fetch_back(ctx, by, i);
  });
  return started ? back : started;
}

status restore_all(const context& ctx, const caller& by, bool only_state,
                   node::operations::handle& h) {
  auto back = only_state ? ok() : bring_back(ctx, by, h);
  auto turned = turn(ctx, by, member_state::restoring,
                     back ? member_state::created : member_state::evacuated);
  return back ? turned : back;
}

/// One at a time; none: what the member's state says was cut short, and may be asked for again.
std::atomic<bool> is_under_way{false};

/// Whether what is asked for fits the member's state.
status check_fits(const member& m, bool evacuates) {
  if (!is_under_way && m.state == (evacuates ? member_state::evacuating : member_state::restoring))
    return ok();
  const bool is_out = m.state == member_state::evacuated;
  if (evacuates ? m.state == member_state::created : is_out) return ok();
  if (evacuates && is_out) return fail(errc::bad_request, "Cluster member is already evacuated");
  if (!evacuates && m.state == member_state::created)
    return fail(errc::bad_request, "Cluster member is not evacuated");
  return fail(errc::conflict, m.state == member_state::evacuating
                                  ? "Cluster member is being evacuated"
                                  : "Cluster member is being restored");
}

result<node::operation> begin(const context& ctx, const caller& by, bool evacuates,
                              const std::string& mode) {
  auto o = ctx.new_operation(evacuates ? "Evacuating cluster member" : "Restoring cluster member");
  o.resources["cluster_members"] = {"/1.0/cluster/members/" + ctx.server().name()};
  return ctx.begin(std::move(o), [&ctx, by, evacuates, mode](node::operations::handle& h) {
    if (is_under_way.exchange(true)) return status(fail(errc::busy, "it is being done already"));
    const std::shared_ptr<void> ended(nullptr, [](void*) { is_under_way = false; });
    return evacuates ? evacuate_all(ctx, by, mode, h) : restore_all(ctx, by, mode == "skip", h);
  });
}

result<node::operation> turn_and_begin(const context& ctx, const caller& by, const member& me,
                                       bool evacuates, const std::string& mode) {
  if (auto fits = check_fits(me, evacuates); !fits) return fits.error();
  const auto next = evacuates ? member_state::evacuating : member_state::restoring;
  if (me.state != next)
    if (auto turned = turn(ctx, by, me.state, next); !turned) return turned.error();
  return begin(ctx, by, evacuates, mode);
}

/// Before the server goes down. It stays out of service until somebody restores it.
bool evacuates_at_shutdown(const context& ctx) {
  const auto s = ctx.server().local_view();
  const auto config = s->only<server_config>().value_or(server_config{}).config;
  const auto me = s->row<member>({}, {ctx.server().self().value});
  return value_in(config, "core.shutdown_action") == "evacuate" && s->all<member>().size() > 1 &&
         me && me->state == member_state::created;
}

}  // namespace

bool is_evacuation_mode(std::string_view mode) { return find_fate(mode) != nullptr; }

result<node::operation> evacuate(const context& ctx, const caller& by, const member& me,
                                 std::string mode) {
  const bool is_alone = ctx.server().local_view()->all<member>().size() == 1;
  if (is_alone && (mode.empty() || mode == "auto")) mode = "stop";
  if (is_alone && mode != "stop")
    return fail(errc::bad_request,
                "Can't perform \"" + mode + "\" evacuation on a single node cluster");
  return turn_and_begin(ctx, by, me, true, mode);
}

result<node::operation> restore(const context& ctx, const caller& by, const member& me,
                                bool only_state) {
  return turn_and_begin(ctx, by, me, false, only_state ? "skip" : "");
}

void evacuate_at_shutdown(const context& ctx, const caller& by) {
  constexpr auto most = std::chrono::minutes(5);
  if (!evacuates_at_shutdown(ctx) ||
      !turn(ctx, by, member_state::created, member_state::evacuating) || !begin(ctx, by, true, ""))
    return;
  (void)ctx.rows().wait_until(by.end_of(most), [&ctx] {
    const auto me = ctx.server().local_view()->row<member>({}, {ctx.server().self().value});
    return !me || me->state != member_state::evacuating;
  });
}

void go_on_evacuating(const context& ctx) {
  const auto me = ctx.server().local_view()->row<member>({}, {ctx.server().self().value});
  if (!me || (me->state != member_state::evacuating && me->state != member_state::restoring))
    return;
  (void)begin(ctx, the_cluster("after-start"), me->state == member_state::evacuating, "").ok();
}

}  // namespace muster::workflows
