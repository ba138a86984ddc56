#include "http/resources/guest/guest_api.hpp"

#include "actors/host/limits/user_ids.hpp"
#include "actors/host/process/pid_namespaces.hpp"
#include "actors/instances/ready_state.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/nic_spec.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "http/resources/images/image_export.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"
#include "storage/instances/container_files.hpp"

#include <optional>

namespace muster::http {

namespace {

std::optional<instance> instance_of(const workflows::context& ctx, const state_view& s, pid_t pid) {
  const auto around = host::pid_namespaces_of(pid);
  const auto contains_client = [&](const instance& i, pid_t init) {
    // The monitor process of a VM, which is QEMU's parent, relays the guest's connections.
    return init != 0 && (is_machine(i) ? pid > 1 && instances::parent_of(init) == pid
                                       : host::is_in_pid_namespace(init, around));
  };
  auto& processes = *ctx.drivers().processes;
  auto all = s.referring<instance>(by_id(table::member, ctx.server().self()));
  for (auto& i : all)
    if (contains_client(i, processes.last_pid_of(i.head.id))) return std::move(i);
  // Only an instance that has just started is still unknown. Reading a pool may hang.
  for (auto& i : all)
    if (processes.last_pid_of(i.head.id) == 0 && !processes.stalled_pool_of(i.head.id) &&
        contains_client(i, processes.pid_of(i.head.id)))
      return std::move(i);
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
  return plain(
      w.field("state", instances::has_reported_ready(i) ? "Ready" : "Started").end_object().take(),
      "application/json");
}

response set_guest_state(const workflows::context& ctx, guest_state_changes& changes,
                         const request& r, const instance& i) {
  const auto body = json_object::parse(r.body);
  const auto state = body ? body->text("state") : "";
  if (state != "Ready" && state != "Started")
    return refused(400, "Invalid state: use Ready or Started");
  const bool is_ready = state == "Ready";
  auto done = is_ready ? instances::record_ready_process(ctx.server().data_dir(), i.head.id,
                                                         ctx.drivers().processes->pid_of(i.head.id))
                       : ok();
  if (done && is_ready != instances::has_reported_ready(i)) {
    // Each change is an entry in the Raft log, which all tenants share.
    constexpr int changes_max = 20;
    if (changes.in_last_minute.update(i.head.id, [](int& count) { return ++count; }) > changes_max)
      return refused(429, "the state has changed too often: try again in a minute");
    done = workflows::edit_config(ctx, workflows::internal_caller(r.trace), key_of(i),
                                  {{instances::ready_key, is_ready ? "true" : "false"}});
  }
  return done ? plain("") : refused(503, "the state cannot be recorded now: try again");
}

bool is_state_change(const request& r) { return r.method == "PATCH" && r.path == "/1.0"; }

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

/// Includes the generated MAC addresses, by which cloud-init identifies the NICs.
response show_devices(const state_view& s, const instance& i, device_map devices) {
  for (const auto& n : instances::nics_of(s, devices, i.uuid, i.owner, i.head.project))
    if (!n.hwaddr.empty()) devices[n.device].try_emplace("hwaddr", n.hwaddr);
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

constexpr const char* no_guest = "not authorized: the calling process belongs to no instance";

std::optional<response> guest_refusal(const workflows::context& ctx, const state_view& s,
                                      const request& r, const instance& i) {
  // Only the instance's root user may ask, because cloud-init data contains passwords and keys.
  if (r.peer.uid != 0 &&
      r.peer.uid != instances::ids_inside(ctx.drivers().processes->pid_of(i.head.id)).base)
    return refused(401, "Access denied for non-root user");
  if (!units::flag(value_in(expand(s, i).config, "security.guestapi")).value_or(true))
    return refused(403, "not authorized: security.guestapi of the instance is false");
  return std::nullopt;
}

response send_guest_image(const workflows::context& ctx, const state_view& s, const request& r,
                          const instance& i) {
  if (!units::is_true(value_in(expand(s, i).config, "security.guestapi.images")))
    return refused(403, "not authorized: security.guestapi.images of the instance is false");
  const auto found = find_listed_image(s, home_of(s, i.head.project, "images"), r.segments[2]);
  if (!found || !(found->is_public || found->cached)) return refused(404, "not found");
  auto answer = send_intact_image(ctx, r, *found);
  return answer ? *std::move(answer) : refused(503, "the image is unavailable on this server");
}

}  // namespace

std::string guest_group_of(const peer_info& peer) {
  // The last namespace is the host's, so the one before it is the outermost container's.
  const auto spaces = host::pid_namespaces_of(peer.pid);
  if (spaces.size() < 2 && peer.uid == 0) return "monitor " + std::to_string(peer.pid);
  return spaces.size() < 2 ? "" : std::to_string(spaces[spaces.size() - 2]);
}

admission admit_guest(const request& r) {
  constexpr std::size_t state_bytes_max = 1024;
  if (is_state_change(r)) return {std::nullopt, state_bytes_max, true};
  admission let_in{std::nullopt, 0, true};
  if (r.method != "GET") let_in.refusal = refused(501, "not implemented");
  return let_in;
}

response answer_guest(const workflows::context& ctx, guest_state_changes& changes,
                      const request& r) {
  const auto s = ctx.server().local_view();
  const auto i = instance_of(ctx, *s, r.peer.pid);
  if (!i) return refused(403, no_guest);
  if (auto refusal = guest_refusal(ctx, *s, r, *i)) return *std::move(refusal);
  if (is_state_change(r)) return set_guest_state(ctx, changes, r, *i);
  const auto all = expand(*s, *i);
  if (r.method != "GET") return refused(501, "not implemented");
  if (is_guest_download(r)) return send_guest_image(ctx, *s, r, *i);
  if (r.segments.empty()) return as_list({"/1.0"});
  const auto what = r.segments.size() > 1 ? r.segments[1] : std::string{};
  const auto key = r.segments.size() > 2 ? r.segments[2] : std::string{};
  if (r.segments[0] != "1.0" || r.segments.size() > 3) return refused(404, "not found");
  if (what.empty()) return show_guest_instance(ctx, *s, *i);
  if (what == "config") return show_config(all.config, key);
  if (what == "devices" && key.empty()) return show_devices(*s, *i, all.devices);
  if (what == "meta-data" && key.empty()) return show_metadata(*i, all);
  return refused(404, "not found");
}

bool is_guest_download(const request& r) {
  return r.segments.size() == 4 && r.segments[0] == "1.0" && r.segments[1] == "images" &&
         r.segments[3] == "export";
}

upgrade_answer open_guest_events(const workflows::context& ctx, guest_events& events,
                                 const request& r) {
  const auto s = ctx.server().local_view();
  const auto i = instance_of(ctx, *s, r.peer.pid);
  upgrade_answer answer;
  answer.refusal = i ? guest_refusal(ctx, *s, r, *i) : refused(403, no_guest);
  if (r.path != "/1.0/events" || text_rules::lower(r.header("upgrade")) != "websocket")
    answer.refusal = refused(501, "not implemented");
  if (!i || answer.refusal) return answer;
  const auto types = units::list(r.parameter("type"));
  const auto wants = [&](const char* type) {
    return types.empty() || std::ranges::count(types, type) != 0;
  };
  guest_events::listener added{key_of(*i), expand(*s, *i), wants("config"), wants("device"),
                               {},         s->applied()};
  answer.take_websocket = [&events, added](std::shared_ptr<websocket> socket) mutable {
    added.socket = std::move(socket);
    events.add(added);
  };
  return answer;
}

}  // namespace muster::http
