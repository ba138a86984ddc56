#include "actors/host/qemu/memory_dump.hpp"
#include "actors/node/node.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/streamed_response.hpp"
#include "schemas/config_key.hpp"
#include "storage/data_layout.hpp"

/// The route for `incus debug dump-memory`.
namespace muster::http {

namespace {

response send_memory(api& a, const instance& i, const std::string& format) {
  if (!is_machine(i)) return error(400, "Memory dumps are only supported for virtual machines");
  if (!muster::values::is_one_of(format,
                                 {"elf", "win-dmp", "kdump-zlib", "kdump-lzo", "kdump-snappy"}))
    return error(400,
                 "Invalid dump format: use elf, win-dmp, kdump-zlib, kdump-lzo or kdump-snappy");
  if (a.drivers().processes->pid_of(i.head.id) == 0) return error(400, "Instance is not running");
  auto reader = instances::vms::dump_memory(
      instances::container_directory(a.server().data_dir(), i.head.id), format);
  if (!reader) return error(reader.error());
  // QEMU finds out only now whether the format suits the guest.
  auto first = (*reader)();
  if (!first) return error(400, first.error().detail + " in the format " + format);
  response out;
  out.content_type = "application/octet-stream";
  out.parts = [next = *std::move(reader),
               first = *std::move(first)]() mutable -> result<std::string> {
    return first.empty() ? next() : std::exchange(first, {});
  };
  return out;
}

}  // namespace

void add_debug_memory_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/instances/{name}/debug/memory", [&a](const request& r, const captures&) {
    const auto now = a.server().read(node::freshness::strict);
    if (!now) return error(now.error());
    const auto i = find_instance(*now->state, r, r.found.at("name"));
    if (!i) return error(404, "Instance not found");
    if (i->owner != a.server().self()) return forward_for_stream(a, r, i->owner);
    const auto format = r.parameter("format");
    return send_memory(a, *i, format.empty() ? "elf" : format);
  });
}

}  // namespace muster::http
