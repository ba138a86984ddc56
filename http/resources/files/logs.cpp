#include "http/resources/files/logs.hpp"

#include "actors/instances/container.hpp"
#include "actors/instances/vms/vm_files.hpp"
#include "actors/workflows/failover/promotion.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <array>
#include <sys/stat.h>

/// What liblxc has written about an instance: its last start, and its console.
namespace muster::http {

namespace {

constexpr std::size_t log_bytes_max = 1u << 20;
constexpr std::array shown_logs{"console.log", "lxc.log", "qemu.log"};

storage::descriptor open_log(api& a, const instance& i, const std::string& file, int how) {
  const auto path = instances::container_directory(a.server().data_dir(), i.head.id) +
                    (file == "qemu.log" ? instances::vms::run_name : "") + "/" + file;
  return storage::descriptor(::open(path.c_str(), how | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
}

}  // namespace

std::optional<std::string> log_of(api& a, const instance& i, const std::string& name) {
  const auto file = open_log(a, i, name, O_RDONLY);
  struct stat about{};
  if (file.fd < 0 || ::fstat(file.fd, &about) != 0 || !S_ISREG(about.st_mode)) return std::nullopt;
  const auto size = static_cast<std::uint64_t>(about.st_size);
  std::string text(std::min<std::uint64_t>(size, log_bytes_max), '\0');
  text.resize(storage::read_at(file.fd, size - text.size(), text.data(), text.size()).value_or(0));
  // The one text of the server's that `incus info` shows.
  return name == "lxc.log" || name == "qemu.log"
             ? failover::losses_of(*a.server().local_view(), i) + text
             : text;
}

void clear_log(api& a, const instance& i, const std::string& name) {
  const auto file = open_log(a, i, name, O_WRONLY);
  struct stat about{};
  if (file.fd >= 0 && ::fstat(file.fd, &about) == 0 && S_ISREG(about.st_mode))
    (void)!::ftruncate(file.fd, 0);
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
