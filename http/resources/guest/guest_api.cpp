#include "http/resources/guest/guest_api.hpp"

#include "actors/host/limits/user_ids.hpp"
#include "actors/host/process/pid_namespaces.hpp"
#include "actors/node/node.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/json/json_writer.hpp"

#include <optional>

namespace muster::http {

namespace {

std::optional<instance> instance_of(const workflows::context& ctx, const state_view& s, pid_t pid) {
  const auto around = host::pid_namespaces_of(pid);
  for (auto& i : s.referring<instance>(by_id(table::member, ctx.server().self()))) {
    const auto init = is_machine(i) ? 0 : ctx.drivers().processes->pid_of(i.head.id);
    if (init != 0 && host::is_in_pid_namespace(init, around)) return std::move(i);
  }
  return std::nullopt;
}

response plain(std::string text, const char* type = "text/plain; charset=utf-8") {
  response out;
  out.content_type = type;
  out.body = std::move(text);
  return out;
}

response refused(int code, const std::string& why) {
  auto out = plain(why + "\n");
  out.status = code;
  return out;
}

response as_list(const std::vector<std::string>& all) {
  json_writer w;
  w.begin_array();
  for (const auto& one : all) w.value(one);
  return plain(w.end_array().take(), "application/json");
}

/// Returns whether the guest may read a configuration key.
bool is_shown(const std::string& key) {
  return key.starts_with("user.") || key.starts_with("cloud-init.");
}

response show_guest_instance(const workflows::context& ctx, const state_view& s,
                             const instance& i) {
  const auto c = s.only<cluster>();
  json_writer w;
  w.begin_object().field("api_version", "1.0").field("instance_type", i.type);
  w.field("location", c && c->enabled ? ctx.server().name() : "none");
  return plain(w.field("state", "Started").end_object().take(), "application/json");
}

response show_config(const string_map& config, const std::string& key) {
  if (!key.empty()) {
    const auto at = config.find(key);
    return at != config.end() && is_shown(key) ? plain(at->second) : refused(404, "not found");
  }
  std::vector<std::string> urls;
  for (const auto& [name, value] : config)
    if (is_shown(name)) urls.push_back("/1.0/config/" + name);
  return as_list(urls);
}

response show_devices(const device_map& devices) {
  json_writer w;
  w.begin_object();
  for (const auto& [name, device] : devices) w.field(name, device);
  return plain(w.end_object().take(), "application/json");
}

/// Returns the instance's metadata in cloud-init's format.
response show_metadata(const instance& i, const expanded& all) {
  return plain(
      "#cloud-config\ninstance-id: " + instances::cloud_init_id(i, all.config, all.devices) +
      "\nlocal-hostname: " + i.name + "\n" + value_in(all.config, "user.meta-data"));
}

}  // namespace

std::string guest_group_of(const peer_info& peer) {
  // The last namespace is the host's, so the one before it is the outermost container's.
  const auto spaces = host::pid_namespaces_of(peer.pid);
  return spaces.size() < 2 ? "" : std::to_string(spaces[spaces.size() - 2]);
}

admission admit_guest(const request& r) {
  admission let_in{std::nullopt, 0, true};
  if (r.method != "GET") let_in.refusal = refused(501, "not implemented");
  return let_in;
}

response answer_guest(const workflows::context& ctx, const request& r) {
  const auto s = ctx.server().local_view();
  const auto i = instance_of(ctx, *s, r.peer.pid);
  if (!i) return refused(403, "not authorized: the calling process belongs to no instance");
  // Only the instance's root user may ask, because cloud-init data contains passwords and keys.
  if (r.peer.uid != 0 &&
      r.peer.uid != instances::ids_inside(ctx.drivers().processes->pid_of(i->head.id)).base)
    return refused(401, "Access denied for non-root user");
  const auto all = expand(*s, *i);
  if (!units::flag(value_in(all.config, "security.guestapi")).value_or(true))
    return refused(403, "not authorized: security.guestapi of the instance is false");
  if (r.method != "GET") return refused(501, "not implemented");
  if (r.segments.empty()) return as_list({"/1.0"});
  const auto what = r.segments.size() > 1 ? r.segments[1] : std::string{};
  const auto key = r.segments.size() > 2 ? r.segments[2] : std::string{};
  if (r.segments[0] != "1.0" || r.segments.size() > 3) return refused(404, "not found");
  if (what.empty()) return show_guest_instance(ctx, *s, *i);
  if (what == "config") return show_config(all.config, key);
  if (what == "devices" && key.empty()) return show_devices(all.devices);
  if (what == "meta-data" && key.empty()) return show_metadata(*i, all);
  return refused(404, "not found");
}

}  // namespace muster::http
