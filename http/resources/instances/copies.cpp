#include "actors/workflows/instances/copies.hpp"

#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/workflows/due_templates.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "http/resources/instances/copies.hpp"
#include "http/resources/instances/creation.hpp"
#include "http/resources/instances/dependent_volumes.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/rebuild.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/mac_patterns.hpp"

/// New instances from others, or from their snapshots.
namespace muster::http {

namespace {

result<workflows::copy_source> find_source(api& a, const state_view& s, const request& r,
                                           const json_object& source) {
  const auto path = source.text("source");
  const auto slash = std::min(path.find('/'), path.size());
  const auto project = source.text("project");
  const auto home = project.empty() ? result<project_id>(api::project_of(s, r, ""))
                                    : visible_project(a, r, s, project);
  if (!home) return home.error();
  const auto of = s.by_name<instance>(*home, path.substr(0, slash));
  if (!of) return fail(errc::not_found, "Instance not found");
  if (awaits_promotion(*of)) return needs_promotion(*of);
  workflows::copy_source from{*of, {}, {}};
  if (slash == path.size()) {
    if (!source.flag("instance_only") && !source.flag("container_only"))
      from.kept = s.all<instance_snapshot>(within(*of));
    return from;
  }
  from.at = s.by_name<instance_snapshot>(within(*of), path.substr(slash + 1));
  if (!from.at) return fail(errc::not_found, "Instance snapshot not found");
  return from;
}

/// What the request does not say is as in the source.
result<instance> read_copy(api& a, const state_view& s, const request& r, const json_object& body,
                           const workflows::copy_source& from, new_dependent_volumes& dependents) {
  const auto& like = from.at ? from.at->was : from.of;
  instance i = like;
  i.head = {};
  i.head.project = api::project_of(s, r, "");
  i.name = body.text("name");
  if (i.name.empty()) i.name = "instance-" + node::random_hex(4);
  i.uuid = with_mac_pattern(s, i.head.project, node::make_uuid({0}));
  i.tree = "tree-" + i.uuid;
  i.owner = from.of.owner;
  i.generation = 1;
  i.carried = 0;
  i.wanted = power::stopped;
  i.status = instance_status::creating;
  i.last_used_ms = 0;
  i.description = body.text("description", like.description);
  i.ephemeral = body.flag("ephemeral", like.ephemeral);
  for (auto& [key, value] : body.map("config").value_or(string_map{})) i.config[key] = value;
  if (auto good = keep_volatile_keys(like.config, i.config, false); !good) return good.error();
  std::erase_if(i.config, [](const auto& item) {
    return item.first.starts_with("volatile.") &&
           state::volatile_scope_of(item.first) != state::volatile_scope::follows_files;
  });
  for (auto& [name, device] : body.devices("devices").value_or(device_map{}))
    i.devices[name] = device;
  if (auto profiles = body.list("profiles")) i.profiles = *profiles;
  if (auto good = body.good(); !good) return good.error();
  workflows::keep_root_disk(s, from.of, i);
  if (auto planned = dependents.plan_copies(a, r, s, from, i); !planned) return planned.error();
  if (auto good = check_instance(s, nullptr, i); !good) return good.error();
  if (auto there = workflows::check_pool_on(s, i, i.owner); !there) return there.error();
  if (auto may = state::check_restrictions(s, nullptr, i); !may) return may.error();
  workflows::record_due_templates(s, i, "copy");
  return i;
}

}  // namespace

response copy_instance(api& a, const request& r, const json_object& body) {
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto source = body.object("source");
  auto from = find_source(a, s, r, source);
  if (!from) return error(from.error());
  if (auto there = a.passed_to_owner(r, s, from->of)) return *std::move(there);
  if (const auto there = s.by_name<instance>(api::project_of(s, r, ""), body.text("name"));
      there && source.flag("refresh") && !from->at)
    return refresh_instance(a, r, s, *there, from->of, !source.flag("instance_only"),
                            source.flag("refresh_exclude_older"));
  new_dependent_volumes dependents;
  auto i = read_copy(a, s, r, body, *from, dependents);
  if (!i) return error(i.error());
  for (auto& one : from->kept) dependents.redirect(one.was.devices);
  if (s.find(table::instance, i->head.project, i->name))
    return error(409, "Instance \"" + i->name + "\" already exists");
  const auto by = a.for_whom(r);
  auto asked = requested_placement(a, r);
  asked.copied_on = i->owner;
  workflows::member_chooser choose_again;
  if (asked.target.empty() || asked.target.starts_with('@')) {
    asked.unsuitable = workflows::members_unfit_for_copy(a.work(), s, *i, from->of);
    choose_again = [&a, by, asked](instance& what, const std::vector<member_id>& excluded) {
      auto again = asked;
      again.unsuitable.insert(again.unsuitable.end(), excluded.begin(), excluded.end());
      what.owner = {};
      return workflows::choose_member(a.work(), by, *a.server().local_view(), what, again);
    };
  }
  i->owner = {};
  const auto to = workflows::choose_member(a.work(), by, s, *i, asked);
  if (!to) return error(to.error());
  if (asked.is_dry_run) return explain_placement(*i, *to);
  i->owner = from->of.owner;  // the copy is made beside its source, and then moved
  if (to->id() != from->of.owner)
    if (auto may = workflows::check_move(s, *i, *to); !may) return error(may.error());
  auto o = a.new_operation("Creating instance", project_name(s, i->head.project));
  i->operation = o.uuid;
  o.resources["instances"] = {instance_json::url(s, *i), instance_json::url(s, from->of)};
  return a.start_operation(
      std::move(o), [&a, by, i = *i, from = *from, to = *to, dependents, choose_again,
                     start = body.flag("start")](node::operations::handle&) {
        auto copied = dependents.create(a.work(), by, i, [&](const instance& whole) {
          return workflows::copy_instance(a.work(), by, whole, from, to, start, choose_again);
        });
        if (!copied) workflows::release_reservation(a.work(), i);
        return copied;
      });
}

}  // namespace muster::http
