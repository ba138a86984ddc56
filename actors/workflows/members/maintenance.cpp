#include "actors/workflows/members/maintenance.hpp"

#include "actors/instances/priorities.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/expanded.hpp"
#include "schemas/intent.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/move_state.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "storage/owners/hanging_pools.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

void run_group_in_parallel(const std::vector<const instance*>& group, const instance_work& work) {
  constexpr std::size_t instances_at_once = 4;
  rpc::run_in_parallel("evacuation or restore", group.size(), instances_at_once,
                       [&] { return [&](std::size_t n) { work(*group[n]); }; });
}

}  // namespace

const char* name_of_state(member_state state) {
  if (state == member_state::evacuating) return "evacuating";
  return state == member_state::restoring ? "restoring" : "created";
}

member_state state_before_loss(const member& m) {
  for (const auto state : {member_state::evacuating, member_state::restoring})
    if (value_in(m.own_config, lost_key) == name_of_state(state)) return state;
  return member_state::created;
}

status clear_lost_state(const context& ctx, const caller& by) {
  const auto self = ctx.server().self();
  const auto me = ctx.server().local_view()->row<member>({}, {self.value});
  if (!me || value_in(me->own_config, lost_key).empty()) return ok();
  const auto done = ctx.submit(by, set_config{{}, {}, self, {{lost_key, ""}}});
  return done ? ok() : status(done.error());
}

status change_own_state(const context& ctx, const caller& by, member_state from, member_state to) {
  const auto done = ctx.submit(by, turn_member{ctx.server().self(), from, to});
  return done ? ok() : status(done.error());
}

bool is_in_rolling_maintenance(const state_view& s, member_id id) {
  const auto plan = s.only<maintenance_plan>();
  return plan && !plan->has_ended() && plan->turn.on == id && plan->turn.evacuates;
}

bool has_tenant_fault(const state_view& s, const instance& i) {
  return state::is_restricted(s.row<project>({}, {i.head.project.value}).value_or(project{})) &&
         std::ranges::any_of(s.referring<warning>(by_subject(key_of(i))), [&](const warning& w) {
           return w.type == warning_type::start_failed && w.location == i.owner &&
                  w.status != warning_status::resolved && !w.needs_operator;
         });
}

status check_pools_answer(const context& ctx, const instance& i, bool is_root_only) {
  const auto hanging = storage::hanging_pools(ctx.server().data_dir());
  if (hanging.empty()) return ok();
  const auto devices = expand(*ctx.server().local_view(), i).devices;
  for (const auto& [name, device] : devices)
    if (const auto pool = value_in(device, "pool");
        hanging.contains(pool) && (!is_root_only || value_in(device, "path") == "/"))
      return fail(errc::refused,
                  "its storage pool \"" + pool + "\" does not answer on " + ctx.server().name());
  return ok();
}

std::shared_ptr<void> begin_maintenance(const context& ctx, const member& me) {
  auto& is_in_progress = ctx.is_evacuating_or_restoring();
  if (is_in_progress.exchange(true)) return nullptr;
  const std::shared_ptr<void> reserved(&is_in_progress,
                                       [](std::atomic<bool>* flag) { *flag = false; });
  const auto now = ctx.server().local_view()->row<member>({}, me.head.id);
  const bool was_in_progress =
      me.state == member_state::evacuating || me.state == member_state::restoring;
  return was_in_progress && (!now || now->state != me.state) ? nullptr : reserved;
}

result<std::unique_ptr<state_view>> confirmed_view(const context& ctx,
                                                   const node::operations::handle& h) {
  const auto deadline = clock::now() + std::chrono::minutes(10);
  for (;; storage::pause(std::chrono::seconds(1), "a quorum")) {
    const auto read = ctx.server().read(node::freshness::strict);
    if (read) return ctx.server().local_view();
    if (clock::now() > deadline || h.is_cancelled()) return read.error();
  }
}

void report_progress(node::operations::handle& h, const std::string& text) {
  json_writer w;
  h.set_metadata(w.begin_object().field("evacuation_progress", text).end_object().take());
}

void instance_failures::add(const state_view& s, const instance& i, const std::string& why) {
  const auto line = project_name(s, i.head.project) + "/" + i.name + ": " + why;
  by_instance_.update(i.head.id,
                      [&](std::string& all) { all += (all.empty() ? "" : "; ") + line; });
}

std::string instance_failures::text() const {
  std::string all;
  for (const auto& [id, line] : by_instance_.copy()) all += (all.empty() ? "" : "; ") + line;
  return all;
}

void in_stop_order(const state_view& s, const std::vector<instance>& all,
                   const instance_work& work) {
  std::vector<string_map> configs;
  configs.reserve(all.size());
  for (const auto& i : all) configs.push_back(expand(s, i).config);
  for (const auto& indices : instances::stop_groups(configs)) {
    std::vector<const instance*> group;
    group.reserve(indices.size());
    for (const auto n : indices) group.push_back(&all[n]);
    run_group_in_parallel(group, work);
  }
}

status in_start_order(const state_view& s, const std::vector<instance>& all,
                      const node::operations::handle& h, const instance_work& work) {
  std::vector<instances::boot_wish> positions;
  positions.reserve(all.size());
  for (const auto& i : all) positions.push_back(instances::boot_position(s, i));
  instances::boot_order order(std::move(positions));
  std::set<object_id> begun;
  for (const auto since = clock::now(); begun.size() < all.size();) {
    if (h.is_cancelled()) return fail(errc::refused, "The operation was cancelled");
    const auto elapsed =
        std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - since);
    const auto waiting = order.held_back(static_cast<std::uint64_t>(elapsed.count()),
                                         [&](object_id id) { return begun.contains(id); });
    std::vector<const instance*> group;
    for (const auto& i : all)
      if (!waiting.contains(i.head.id) && begun.insert(i.head.id).second) group.push_back(&i);
    run_group_in_parallel(group, work);
    if (group.empty())
      storage::pause(std::chrono::milliseconds(100), "the start delay of an instance");
  }
  return ok();
}

std::set<object_id> ordered_starts(const state_view& s, const std::vector<instance>& all) {
  std::set<object_id> ordered;
  for (const auto& i : all) {
    const bool is_to_run = move_state_of(i).is_meant_to_run();
    if (is_to_run && instances::boot_position(s, i).priority != instances::boot_order::before_all)
      ordered.insert(i.head.id);
  }
  if (ordered.size() < 2) ordered.clear();
  return ordered;
}

}  // namespace muster::workflows
