#include "http/resources/volumes/volume_json.hpp"

#include "actors/node/node.hpp"
#include "actors/pools/volumes/volume_upkeep.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/volumes.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/routing/streamed_response.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/file_positions.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

result<volume> volume_asked(const state_view& s, const request& r) {
  if (const auto& type = r.found.at("type"); type != "custom")
    return fail(
        errc::bad_request,
        "Storage volumes of type \"" + type +
            "\" cannot be changed directly: change the instance or image that they belong to");
  const auto& pool = r.found.at("pool");
  if (!s.find(table::storage_pool, {}, pool))
    return fail(errc::not_found, "Storage pool not found");
  auto all =
      state::volumes_named(s, api::project_of(s, r, "storage.volumes"), pool, r.found.at("name"));
  if (const auto target = r.parameter("target"); !target.empty()) {
    const auto m = s.by_name<member>({}, target);
    if (!m) return fail(errc::not_found, "Cluster member not found");
    std::erase_if(all, [&](const volume& v) { return v.owner != m->id(); });
  }
  if (all.empty()) return fail(errc::not_found, "Storage volume not found");
  if (all.size() > 1)
    return fail(errc::bad_request,
                "Storage volume found on more than one cluster member. Please target a specific "
                "member");
  return std::move(all.front());
}

response forward_volume_request(api& a, const request& r, const member& owner) {
  constexpr std::chrono::minutes change_timeout{10};
  if (r.method == "POST" && wants_stream(r) && r.way->row->path.ends_with("/backups"))
    return forward_for_stream(a, r, owner.id());
  return r.method == "GET" ? a.forward(r, owner) : a.forward(r, owner, change_timeout);
}

response at_volume(api& a, const request& r, const volume_handler& then) {
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  const auto v = volume_asked(s, r);
  if (!v) return error(v.error());
  const auto admitted = a.pool_requests().admit(*v, r.found.at("pool"));
  if (!admitted) return error(admitted.error());
  if (v->owner == a.server().self()) return then(s, *v);
  const auto owner = s.row<member>({}, {v->owner.value});
  return owner ? forward_volume_request(a, r, *owner)
               : error(503,
                       "the cluster member that hosts the volume is not known to this member yet");
}

namespace volume_json {

namespace {

std::string shown_content(const std::string& content) {
  return content.empty() ? "filesystem" : content;
}

std::string location_of(const state_view& s, member_id of) {
  const auto c = s.only<cluster>();
  const auto owner = s.row<member>({}, {of.value});
  return c && c->enabled && owner ? owner->name : "none";
}

}  // namespace

std::string whole(const state_view& s, const volume& v, const caller& who) {
  std::vector<std::string> urls;
  for (const auto& user : state::users_of_volume(s, v)) urls.push_back(state::path_of(s, user));
  if (const auto key = state::server_key_of(s, v); !key.empty()) {
    const bool has_target = s.only<cluster>().value_or(cluster{}).enabled;
    urls.push_back("/1.0" +
                   (has_target ? "?target=" + percent_encode(location_of(s, v.owner)) : "") + "#" +
                   key);
  }
  auto config = v.config;
  if (instance_owning(s, v)) config[dependent_key] = "true";
  json_writer w;
  w.begin_object().field("config", config).field("description", v.description);
  w.field("name", v.name).field("type", "custom").field("used_by", who.seen_of(std::move(urls)));
  w.field("location", location_of(s, v.owner));
  if (has_lost_files(s, v)) w.field("status", "Error");
  w.field("content_type", shown_content(v.content));
  w.field("project", project_name(s, v.head.project));
  return w.field("created_at", render::time(v.head.created_ms)).end_object().take();
}

std::string writable(const volume& v) {
  json_writer w;
  w.begin_object().field("config", v.config).field("description", v.description);
  return w.end_object().take();
}

std::string writable(const volume_snapshot& of) {
  json_writer w;
  w.begin_object().field("description", of.description);
  return w.field("expires_at", shown_expiry(of)).end_object().take();
}

std::string listed(const state_view& s, const volume& v, const volume_snapshot& of) {
  json_writer w;
  w.begin_object().field("config", of.config).field("description", of.description);
  w.field("name", v.name + "/" + of.name).field("type", "custom");
  w.field("used_by", std::vector<std::string>{}).field("location", location_of(s, v.owner));
  w.field("content_type", shown_content(v.content));
  w.field("project", project_name(s, v.head.project));
  return w.field("created_at", render::time(of.head.created_ms)).end_object().take();
}

std::string snapshot(const volume_snapshot& of, const std::string& name,
                     const std::string& content) {
  json_writer w;
  w.begin_object().field("config", of.config).field("description", of.description);
  w.field("name", name).field("content_type", shown_content(content));
  w.field("created_at", render::time(of.head.created_ms));
  return w.field("expires_at", shown_expiry(of)).end_object().take();
}

std::string root_of(const state_view& s, const instance& i) {
  json_writer w;
  w.begin_object().field("config", noted_config(i.config));
  w.field("description", value_in(i.config, volume_description_key));
  w.field("name", i.name).field("type", i.type);
  w.field("used_by", std::vector<std::string>{state::path_of(s, i)});
  w.field("location", location_of(s, i.owner))
      .field("content_type", is_machine(i) ? "block" : "filesystem");
  w.field("project", project_name(s, i.head.project));
  return w.field("created_at", render::time(i.head.created_ms)).end_object().take();
}

}  // namespace volume_json

}  // namespace muster::http
