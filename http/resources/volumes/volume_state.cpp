#include "actors/host/limits/disk_size.hpp"
#include "actors/node/node.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/expanded.hpp"

/// The route that reports a volume's disk usage, if the volume's file system tracks usage.
namespace muster::http {

namespace {

response as_state(const std::optional<storage::counted_bytes>& use) {
  json_writer w;
  w.begin_object().key("usage");
  if (use)
    w.begin_object().field("used", use->used).field("total", use->most).end_object();
  else
    w.null();
  return sync(w.end_object().take());
}

response state_of_root(api& a, const request& r) {
  const auto state = a.server().read(node::freshness::usual);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  if (!i || root_pool_of(expand(s, *i).devices) != r.found.at("pool"))
    return error(404, "Storage volume not found");
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  auto devices = expand(s, *i).devices;
  std::erase_if(devices, [](const auto& d) { return value_in(d.second, "path") != "/"; });
  auto box = instances::container_of(s, *i, a.server().data_dir());
  box.disks.clear();
  const auto all = instances::disk_uses(box, devices);
  return as_state(all.empty() ? std::nullopt : std::optional(all.begin()->second));
}

}  // namespace

void add_volume_state_routes(router& routes, api& a) {
  routes.add(
      "GET", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/state",
      [&a](const request& r, const captures& c) {
        if (instances::is_instance_kind(c.at("type"))) return state_of_root(a, r);
        return at_volume(a, r, [&](const state_view& s, const volume& v) {
          return as_state(storage::bytes_in(workflows::place_of(a.work(), s, v).directory()));
        });
      });
}

}  // namespace muster::http
