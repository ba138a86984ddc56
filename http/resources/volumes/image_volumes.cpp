#include "http/resources/volumes/image_volumes.hpp"

#include "actors/instances/drivers/image_volumes.hpp"
#include "actors/node/node.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/lifecycle.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

namespace {

bool has_image_volumes(const state_view& s, const request& r) {
  const auto pool = s.by_name<storage_pool>({}, r.found.at("pool"));
  return pool && pool->driver != "dir" && pool->driver != "tmpfs" && pool->driver != "cephfs";
}

std::string image_volume_json(const state_view& s, const image& i, const std::string& location) {
  json_writer w;
  w.begin_object()
      .field("config", string_map{})
      .field("description", "")
      .field("name", i.fingerprint)
      .field("type", "image");
  w.field("used_by", std::vector{state::path_of(s, i)})
      .field("location", s.only<cluster>().value_or(cluster{}).enabled ? location : "none");
  w.field("content_type", i.type == machine_type ? "block" : "filesystem")
      .field("project", project_name(s, i.head.project));
  return w.field("created_at", render::time(i.head.created_ms)).end_object().take();
}

std::string image_volumes_path(const request& r) {
  return "/1.0/storage-pools/" + percent_encode(r.found.at("pool")) + "/volumes/image";
}

/// Returns a text that contains the fingerprints of a member's image volumes; empty if the member
/// does not respond.
std::string image_volumes_on(api& a, request r, const member& m) {
  r.target = image_volumes_path(r) + "?target=" + percent_encode(m.name);
  for (const std::string name : {"project", "all-projects"})
    if (r.query.contains(name)) r.target += "&" + name + "=" + percent_encode(r.parameter(name));
  const auto answer = a.forward(r, m, std::chrono::seconds(5));
  return answer.status == 200 ? answer.body : "";
}

}  // namespace

void list_image_volumes(api& a, const request& r, const state_view& s, bool is_local_only,
                        std::vector<std::string>& urls, std::vector<std::string>& objects) {
  if (!has_image_volumes(s, r)) return;
  const auto target = r.parameter("target");
  auto others = is_local_only ? std::vector<member>{} : a.work().others_online(s);
  std::erase_if(others, [&](const member& m) { return !target.empty() && m.name != target; });
  std::vector<std::string> lists(others.size());
  constexpr std::size_t threads = 16;
  rpc::run_in_parallel("list of image volumes", others.size(), threads, [&] {
    return [&](std::size_t n) { lists[n] = image_volumes_on(a, r, others[n]); };
  });
  for (const auto& i : rows_asked<image>(a, s, r, "images")) {
    if (i.is_deleted) continue;
    const auto add = [&](const std::string& location) {
      urls.push_back(image_volumes_path(r) + "/" + i.fingerprint +
                     "?target=" + percent_encode(location));
      objects.push_back(image_volume_json(s, i, location));
    };
    if ((target.empty() || target == a.server().name()) &&
        instances::has_image_volume(a.server().data_dir(), r.found.at("pool"), i.fingerprint))
      add(a.server().name());
    for (std::size_t n = 0; n < others.size(); ++n)
      if (lists[n].find(i.fingerprint) != std::string::npos) add(others[n].name);
  }
}

response serve_image_volume(api& a, const request& r) {
  const auto s = a.server().local_view();
  if (const auto target = r.parameter("target"); !target.empty() && target != a.server().name()) {
    const auto m = s->by_name<member>({}, target);
    return m ? a.forward(r, *m) : error(404, "Cluster member not found");
  }
  const auto i = find_listed_image(*s, api::project_of(*s, r, "images"), r.found.at("name"));
  const auto& data_dir = a.server().data_dir();
  if (!i || !has_image_volumes(*s, r) ||
      !instances::has_image_volume(data_dir, r.found.at("pool"), i->fingerprint))
    return error(404, "Storage volume not found on " + a.server().name());
  if (r.method != "DELETE") return sync(image_volume_json(*s, *i, a.server().name()));
  if (a.for_whom(r).is_restricted())
    return error(
        403, "not authorized: all projects share an image volume, so only an admin can delete it");
  if (auto marked =
          instances::mark_image_volume(data_dir, r.found.at("pool"), i->fingerprint, true);
      !marked)
    return error(marked.error());
  instances::remove_deleted_image_volumes([&a] { return a.server().local_view(); }, data_dir);
  a.tell(r, "storage-volume-deleted", r.path);
  return empty_sync();
}

}  // namespace muster::http
