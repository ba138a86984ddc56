#include "http/resources/files/logs.hpp"

#include "actors/node/node.hpp"
#include "actors/workflows/members/promotion.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "storage/instances/runtime_logs.hpp"

#include <algorithm>
#include <array>

/// What liblxc has written about an instance: its last start, and its console.
namespace muster::http {

namespace {

constexpr std::array shown_logs{"console.log", "lxc.log", "qemu.log"};

}  // namespace

std::optional<std::string> log_of(api& a, const instance& i, const std::string& name) {
  auto text = instances::read_runtime_log(a.server().data_dir(), i.head.id, name);
  if (!text) return std::nullopt;
  // The one text of the server's that `incus info` shows.
  return name == "lxc.log" || name == "qemu.log"
             ? failover::losses_of(*a.server().local_view(), i) + *text
             : text;
}

void clear_log(api& a, const instance& i, const std::string& name) {
  instances::clear_runtime_log(a.server().data_dir(), i.head.id, name);
}

namespace {

response list(api& a, const instance& i) {
  json_writer w;
  w.begin_array();
  for (const char* name : shown_logs)
    if (log_of(a, i, name)) w.value("/1.0/instances/" + i.name + "/logs/" + name);
  return sync(w.end_array().take());
}

response show(api& a, const request& r, const instance& i) {
  const auto& name = r.found.at("file");
  const bool is_shown = std::find(shown_logs.begin(), shown_logs.end(), name) != shown_logs.end();
  auto text = is_shown ? log_of(a, i, name) : std::nullopt;
  if (!text) return error(404, "not found");
  if (r.method == "DELETE" && name != console_log)
    return error(400, "Only log files excluding qemu.log and lxc.log may be deleted");
  if (r.method == "DELETE") {
    clear_log(a, i, name);
    return empty_sync();
  }
  response out;
  out.content_type = "application/octet-stream";
  out.body = *std::move(text);
  return out;
}

}  // namespace

void add_log_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/instances/{name}/logs", [&a](const request& r, const captures&) {
    return at_owner(a, r, "Instance not found",
                    [&](const state_view&, const instance& i) { return list(a, i); });
  });
  const auto one = [&a](const request& r, const captures&) {
    return at_owner(a, r, "Instance not found",
                    [&](const state_view&, const instance& i) { return show(a, r, i); });
  };
  routes.add("GET", "/1.0/instances/{name}/logs/{file}", one);
  routes.add("DELETE", "/1.0/instances/{name}/logs/{file}", one);
}

}  // namespace muster::http
