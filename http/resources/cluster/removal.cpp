#include "actors/state/commands/removal.hpp"

#include "actors/membership/membership.hpp"
#include "actors/node/node.hpp"
#include "actors/workflows/failover/assessment.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/intent.hpp"
#include "storage/threads/waits.hpp"

namespace muster::http {

namespace {

bool is_set(const request& r, const std::string& name) {
  const auto value = r.parameter(name);
  return value == "1" || value == "true";
}

/// Images that lie on the leaving member alone are brought here first.
void fetch_what_is_only_there(api& a, const state_view& s, member_id who) {
  if (who == a.server().self()) return;
  for (const auto& i : s.referring<image>(by_id(table::member, who)))
    if (state::is_only_at(i, who)) (void)a.images().fetch(i.head.project, i.fingerprint).ok();
}

/// The server learns of it when the log needs it no more, and by itself if this does not happen.
void see_out(api& a, const member& gone) {
  if (gone.id() == a.server().self()) return;
  const auto deadline = clock::now() + limits::removal_seen_out_time;
  ignore_error(storage::wait_until(deadline, "the member to leave the Raft configuration",
                                   storage::every(std::chrono::milliseconds(10)),
                                   [&] { return a.server().is_out(gone.id()); }),
               "the server learns of its removal by itself");
  fault_point("removal.before_tell");
  if (a.server().is_out(gone.id())) membership::notify_removed(a.server(), a.work().peers(), gone);
}

/// Refuses to remove the member that has the last usable replica of an instance whose owner is
/// gone.
status check_no_last_replica(api& a, const state_view& s, const member& leaving) {
  const auto online = a.online();
  auto stranded = failover::instances_with_protection(s);
  std::erase_if(stranded, [&](const instance& i) {
    return std::ranges::count(i.holders, leaving.id()) == 0 ||
           (online.contains(i.owner) && !awaits_promotion(i));
  });
  if (stranded.empty()) return ok();
  const auto judged =
      failover::assess(a.work(), s, stranded, {.lost = {leaving.id()}, .is_requested = true});
  if (!judged) return judged.error();
  std::string names;
  for (const auto& [row, outcome, start] : *judged)
    if (!outcome.is_possible() || outcome.recreates)
      names += (names.empty() ? "" : ", ") + row.name;
  if (names.empty()) return ok();
  return fail(errc::refused,
              "Cluster member \"" + leaving.name + "\" has the last replica of: " + names +
                  ". Promote and move these instances first, or use --force to lose the replicas");
}

response remove(api& a, const request& r, const std::string& name) {
  auto read = a.server().read(node::freshness::strict);
  if (!read) return error(read.error());
  const auto& s = *read->state;
  if (!s.only<cluster>().value_or(cluster{}).enabled) return error(500, "Server is not clustered");
  const auto m = s.by_name<member>({}, name);
  if (!m) return error(404, "Cluster member not found");
  if (s.all<member>().size() == 1)
    return error(
        fail(errc::refused,
             "Member is the only member in the cluster. To leave cluster mode, delete everything "
             "that it hosts, then run: incus query -X PUT -d '{\"enabled\": false}' /1.0/cluster"));
  const bool force = is_set(r, "force");
  if (!force) {
    fetch_what_is_only_there(a, s, m->id());
    if (auto empty = state::check_holds_nothing(*a.server().local_view(), m->id()); !empty)
      return error(empty.error());
    if (auto spare = check_no_last_replica(a, s, *m); !spare) return error(spare.error());
    if (!a.online().contains(m->id()))
      return error(503, "Cluster member \"" + name +
                            "\" is offline: start it, or remove it with --force, which keeps only "
                            "the replicas of its instances");
  }
  read->state.reset();  // no view is held while others are waited for
  fault_point("removal.before_write");
  auto done = a.submit(r, remove_member{m->id(), force});
  if (!done) return error(done.error());
  fault_point("removal.after_write");
  see_out(a, *m);
  if (m->id() != a.server().self()) a.work().wait_for_stable_roles();
  return empty_sync();
}

}  // namespace

response api::leave_cluster(const request& r) {
  if (auto readable = node_.wait_readable(); !readable) return error(readable.error());
  if (!node_.is_clustered()) return error(400, "Server is not clustered");
  if (node_.local_view()->all<member>().size() > 1) return remove(*this, r, node_.name());
  if (auto empty = state::check_holds_nothing(*node_.local_view(), node_.self()); !empty)
    return error(empty.error());
  node_.reset();  // no view of the state may be held here
  return empty_sync();
}

void add_removal_routes(router& routes, api& a) {
  routes.add("DELETE", "/1.0/cluster/members/{name}",
             [&a](const request& r, const captures& c) { return remove(a, r, c.at("name")); });
}

}  // namespace muster::http
