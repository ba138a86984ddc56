#include "actors/networks/networks_actor.hpp"

#include "actors/instances/container.hpp"
#include "actors/networks/warning_types.hpp"
#include "actors/state/networks/acls.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/network_kinds.hpp"
#include "schemas/network_places.hpp"
#include "schemas/projects.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::networks {

namespace {

using network_self = networks_handle::stateful_pointer<networks_state>;
constexpr auto changes_together = std::chrono::milliseconds(5);
constexpr auto look_every = std::chrono::seconds(3);
constexpr auto first_try_after = std::chrono::milliseconds(50);

/// Says it once: a warning, and a line of the log. Gives whether the records have it.
bool tell(networks_state& state, const acting_member& me, const problem& what,
          const std::string& why) {
  const auto& with = *state.with;
  const auto& [type, about] = what;
  const bool is_raised = state::is_raised(*me.view, type, me.self, about);
  if (why.empty()) {
    state.said.erase(what);
    return !is_raised || with.write(settle_warning{std::string(type), me.self, about}).ok();
  }
  const bool is_new = std::exchange(state.said[what], why) != why;
  if (is_new) with.log(std::string(type) + ": " + why);
  return (is_raised && !is_new) ||
         with.write(raise_warning{std::string(type), me.self, about, why, severity::high}).ok();
}

/// Where a rule or a default is logged.
std::map<log_place, std::uint64_t> places_with_logs(const acting_member& me,
                                                    const std::string& data_dir) {
  const auto is_logged = [&](const network& n) {
    const auto has = [](const std::vector<acl_rule>& rules) {
      return std::any_of(rules.begin(), rules.end(),
                         [](const acl_rule& r) { return r.state == "logged"; });
    };
    const auto acls = me.view->all<network_acl>(state::home_of_acls(*me.view, n));
    return units::is_true(value_in(n.config, "security.acls.default.ingress.logged")) ||
           units::is_true(value_in(n.config, "security.acls.default.egress.logged")) ||
           std::any_of(acls.begin(), acls.end(),
                       [&](const network_acl& a) { return has(a.ingress) || has(a.egress); });
  };
  std::map<log_place, std::uint64_t> all;
  for (const auto& n : me.view->all<network>()) {
    const auto kind = kind_of_network(n.type);
    if (!kind.has_names || n.across.is_pending || !is_logged(n)) continue;
    const auto router =
        kind.is_cluster_wide ? instances::router_of(data_dir, place_name(n)) : std::string{};
    struct stat about {};
    if (!router.empty() && ::stat(router.c_str(), &about) != 0) continue;
    all[{router, state::home_of_acls(*me.view, n)}] = about.st_ino;
  }
  return all;
}

/// Has everything follow the records. Gives what could not be done, and what was looked at.
std::map<problem, std::string> follow_records(networks_state& state, const acting_member& me,
                                              bool is_whole) {
  std::map<problem, std::string> wrong;
  const row_key here{table::member, {}, {me.self.value}};
  const auto note = [&](std::string_view type, const row_key& about, const status& how) {
    wrong[{type, about}] = how ? std::string{} : how.error().detail;
  };
  auto failed = state.bridges->follow(me);
  failed.merge(state.meshes->follow(me));
  for (const auto& n : me.view->all<network>())
    for (const char* type : {rules_missing, doors_missing}) wrong[{type, key_of(n)}];
  for (const auto& [about, why] : state.meshes->unanswered()) wrong[{doors_missing, about}] = why;
  for (const auto& [about, why] : failed) wrong[{rules_missing, about}] = why;
  for (const auto& [what, why] : state.said)
    if (what.second.where == table::instance) wrong[what];
  for (const auto& [about, why] : state.device_rules->reconcile(me))
    wrong[{rules_missing, about}] = why;
  const auto places = state.places->follow(me, is_whole);
  if (is_whole) {
    note(routes_missing, here, places);
    note(zones_missing, here, state.zones->follow(me));
    for (const auto& w : me.view->all<warning>())  // its zone can be mended, or gone
      if (w.type == zones_missing) wrong[{zones_missing, w.about}];
    for (const auto& [zone, why] : state.zones->unreadable()) wrong[{zones_missing, zone}] = why;
  }
  state.log->listen_in(places_with_logs(me, state.with->data_dir));
  return wrong;
}

/// @param is_whole not only what has changed: others may have changed what was made. Gives whether
/// warnings name all that is not in force.
bool look(network_self self, bool is_whole) {
  auto& state = self->state;
  const auto me = state.with->acting();
  if (!me) return false;  // a join or a replay is not complete
  auto wrong =
      ::geteuid() == 0 ? follow_records(state, *me, is_whole) : std::map<problem, std::string>{};
  for (const auto& [id, why] : state.meshes->ways())  // one that is off is told by others
    if (why.empty() || state.with->is_online(id))
      wrong[{way_missing, {table::member, {}, {id.value}}}] = why;
  for (const auto& [what, why] : state.said)
    if (what.second.where == table::network) wrong[what];  // it can be gone
  // Without a quorum the first one fails, and the others would wait in vain.
  const bool is_told = std::all_of(wrong.begin(), wrong.end(), [&](const auto& one) {
    return tell(state, *me, one.first, one.second);
  });
  state.is_ready = true;
  return is_told;
}

}  // namespace

networks_handle::behavior_type networks_actor(network_self self, networks_settings with) {
  self->state.meshes = std::make_unique<mesh_follower>(
      with.data_dir, [to = networks_handle(self)] { caf::anon_send(to, follow{}); });
  self->state.places = std::make_unique<instance_places>(with.data_dir);
  self->state.device_rules = std::make_unique<instance_rules>(with.data_dir);
  self->state.zones = std::make_unique<zone_server>(with.data_dir);
  self->state.log = std::make_unique<acl_log>(with.data_dir);
  self->state.bridges = std::make_unique<bridge_follower>(with.data_dir);
  self->state.with = std::make_shared<const networks_settings>(std::move(with));
  self->send(self, follow_now{true});
  return {[=](const follow& m) {
            if (m.done) {
              m.done->set_value(look(self, true));
            } else if (!std::exchange(self->state.is_due, true)) {
              self->delayed_send(self, changes_together, follow_now{});
            }
          },
          [=](const follow_now& m) {
            if (!m.again) self->state.is_due = false;
            look(self, m.again);
            if (!m.again) return;
            if (self->state.is_ready)
              self->delayed_send(self, look_every, follow_now{true});
            else
              self->delayed_send(self, first_try_after, follow_now{true});
          }};
}

}  // namespace muster::networks
