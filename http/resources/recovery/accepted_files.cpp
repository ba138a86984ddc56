#include "actors/workflows/recovery/accepted_files.hpp"

#include "actors/node/node.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/recovery/recover_files.hpp"
#include "http/resources/failover/selection.hpp"
#include "http/resources/failover/volume_replicas.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/projects.hpp"

#include <algorithm>

/// The route of `muster accept-files`.
namespace muster::http {

namespace {

struct held_object {
  row_key key;
  member_id owner;
};

/// Each member may have a volume of the name, so the volume that is held is meant.
result<held_object> held_volume_named(const state_view& s, const std::string& project,
                                      const std::string& name, const std::string& on) {
  const auto in = s.find(table::project, {}, project);
  if (!in) return fail(errc::not_found, "Project " + in_quotes(project) + " not found");
  const auto slash = name.find('/');
  auto all = state::volumes_named(s, home_of(s, {in->value}, "storage.volumes"),
                                  name.substr(0, slash), name.substr(slash + 1));
  std::erase_if(all, [&](const volume& v) {
    return !on.empty() && s.find(table::member, {}, on) != object_id{v.owner.value};
  });
  const auto others =
      std::ranges::partition(all, [&](const volume& v) { return !check_not_held(s, v); });
  if (all.empty()) return fail(errc::not_found, "Storage volume " + in_quotes(name) + " not found");
  if (all.size() - others.size() > 1)
    return fail(errc::bad_request, "Several members have a volume " + in_quotes(name) +
                                       " that was set back: choose one with --member");
  return held_object{key_of(all.front()), all.front().owner};
}

result<held_object> held_instance_named(const state_view& s, const std::string& project,
                                        const std::string& name, const std::string& on) {
  const auto i = instance_named(s, project, name);
  MUSTER_TRY(i);
  if (!on.empty() && s.find(table::member, {}, on) != object_id{i->owner.value})
    return fail(errc::bad_request, "Instance " + in_quotes(name) + " is not on " + in_quotes(on) +
                                       ". For a replica, run muster replica promote");
  return held_object{key_of(*i), i->owner};
}

response accept_files_request(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto project = body->text("project", default_project);
  const auto name = body->text("name");
  const auto on = body->text("member");
  if (auto good = body->good(); !good) return error(good.error());
  const auto read = a.server().read(node::freshness::strict);
  if (!read) return error(read.error());
  const auto& s = *read->state;
  const auto held = names_volume(name) ? held_volume_named(s, project, name, on)
                                       : held_instance_named(s, project, name, on);
  if (!held) return error(held.error());
  if (const auto owner = s.row<member>({}, {held->owner.value});
      owner && held->owner != a.server().self())
    return a.forward(r, *owner);
  return a.start_operation(
      a.new_operation("Accepting files", project),
      [&a, by = a.for_whom(r), key = held->key](node::operations::handle&) -> status {
        const auto alone = workflows::begin_recovery();
        MUSTER_TRY(alone);
        return workflows::accept_own_files(a.work(), by, key, workflows::replica_rank::outranked);
      });
}

}  // namespace

void add_accept_files_route(router& routes, api& a) {
  routes.add("POST", "/internal/recover/accept",
             [&a](const request& r, const captures&) { return accept_files_request(a, r); });
}

}  // namespace muster::http
