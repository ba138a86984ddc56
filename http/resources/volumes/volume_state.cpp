#include "actors/node/node.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "http/resources/instances/disk_usage.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/expanded.hpp"
#include "schemas/row_scopes.hpp"

/// The route that reports a volume's disk usage, if the volume's file system tracks usage.
namespace muster::http {

namespace {

/// As in Incus, `used` is 0 if the pool does not track it.
std::string as_state(const disk_state& disk) {
  json_writer w;
  w.begin_object().key("usage").begin_object().field("used", std::max<std::int64_t>(disk.used, 0));
  return w.field("total", disk.total).end_object().end_object().take();
}

std::string root_state(api& a, const state_view& s, const instance& i) {
  auto all = states_of_disks(s, i, instances::container_of(s, i, a.server().data_dir()));
  return as_state(all[workflows::root_disk_of(expand(s, i).devices).first]);
}

std::string custom_state(api& a, const state_view& s, const volume& v) {
  return as_state(state_of_volume(s, v, a.server().data_dir()));
}

/// Joins the fields of two JSON objects that are not empty.
std::string joined_objects(std::string first, const std::string& second) {
  first.back() = ',';
  return first + second.substr(1);
}

response state_of_root(api& a, const request& r) {
  const auto state = a.server().read(node::freshness::usual);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  if (!i || root_pool_of(expand(s, *i).devices) != r.found.at("pool"))
    return error(404, "Storage volume not found");
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  return sync(root_state(a, s, *i));
}

}  // namespace

std::optional<response> details_from_owner(api& a, const request& r, member_id owner) {
  const auto there =
      recursion_of(r) == 0 || owner == a.server().self() ? std::nullopt : a.local_member(owner);
  if (!there || !a.online().contains(owner)) return std::nullopt;
  auto answer = a.forward(r, *there, std::chrono::seconds(5));
  return answer.status == 200 ? std::optional(std::move(answer)) : std::nullopt;
}

std::string volume_json::with_details(api& a, const state_view& s, const volume& v,
                                      std::string rendered) {
  const bool is_here = v.owner == a.server().self();
  json_writer w;
  w.begin_object().key("snapshots").begin_array();
  for (const auto& one : s.all<volume_snapshot>(within(v)))
    w.raw(snapshot(one, one.name, v.content));
  w.end_array().key("backups").begin_array();
  if (is_here)
    for (const auto& one : workflows::backups_in(workflows::backups_of(a.work(), s, v)))
      w.raw(backup(one));
  w.end_array().key("state").raw(is_here ? custom_state(a, s, v) : "null");
  return joined_objects(std::move(rendered), w.end_object().take());
}

std::string volume_json::with_details(api& a, const state_view& s, const instance& i,
                                      std::string rendered) {
  json_writer w;
  w.begin_object().key("snapshots").begin_array();
  for (const auto& one : s.all<instance_snapshot>(within(i)))
    w.raw(snapshot(root_snapshot(one), one.name, is_machine(i) ? "block" : ""));
  w.end_array().key("backups").begin_array().end_array();
  w.key("state").raw(i.owner == a.server().self() ? root_state(a, s, i) : "null");
  return joined_objects(std::move(rendered), w.end_object().take());
}

void add_volume_state_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/state",
             [&a](const request& r, const captures& c) {
               if (instances::is_instance_kind(c.at("type"))) return state_of_root(a, r);
               return at_volume(a, r, [&](const state_view& s, const volume& v) {
                 return sync(custom_state(a, s, v));
               });
             });
}

}  // namespace muster::http
