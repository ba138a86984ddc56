#include "http/resources/instances/screens.hpp"

#include "actors/node/node.hpp"
#include "actors/workflows/sessions/vga_console.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::http {

response show_screenshot(api& a, const instance& i) {
  const auto directory = workflows::screen_directory(a.server().data_dir(), i);
  auto picture = directory ? workflows::take_screenshot(*directory) : directory;
  if (!picture) return error(picture.error());
  response out;
  out.content_type = "image/png";
  out.body = *std::move(picture);
  return out;
}

response show_screen(api& a, const request& r, const state_view& s, const instance& i) {
  const auto dir = workflows::screen_directory(a.server().data_dir(), i);
  if (!dir) return error(dir.error());
  const auto directory = instances::container_directory(a.server().data_dir(), i.head.id);
  if (instances::vms::is_halted(directory))
    return error(fail(errc::busy, "the instance is paused, or being moved; try again"));
  const auto one = std::make_shared<workflows::vga_console>(*dir);
  auto o = a.new_operation("Showing screen", project_name(s, i.head.project));
  o.resources["instances"] = {instance_json::url(s, i)};
  o.kind = node::op_class::websocket;
  o.who = api::requestor_of(r);
  o.is_exec = true;
  o.metadata_json = "{}";
  json_writer w;
  w.begin_object().field("fds",
                         string_map{{"0", one->data_secret}, {"control", one->control_secret}});
  o.private_json = w.end_object().take();
  const auto uuid = o.uuid;
  a.streams().vga_consoles.put(uuid, one);
  auto answer = a.start_operation(
      std::move(o), [&a, one, directory, id = i.head.id](node::operations::handle& h) {
        // End the session when the VM is halted. Otherwise a viewer that does not read would make
        // QEMU wait 30 s when it stops the guest.
        one->run([&] {
          return !h.is_cancelled() && a.drivers().processes->pid_of(id) != 0 &&
                 !instances::vms::is_halted(directory);
        });
        a.streams().vga_consoles.erase(h.uuid());
        return ok();
      });
  if (answer.status != 202) a.streams().vga_consoles.erase(uuid);
  return answer;
}

std::optional<upgrade_answer> open_screen(api& a, const request& r) {
  const auto one = a.streams().vga_consoles.get(r.segments[2]);
  if (!one) return std::nullopt;
  upgrade_answer answer;
  const auto o = a.server().ops().get(r.segments[2]);
  const auto secret = r.parameter("secret");
  if (!o || !a.caller_of(r).sees(o->project) || !a.is_of_same(o->who, r) ||
      (secret != one->data_secret && secret != one->control_secret)) {
    answer.refusal = error(403, "not authorized");
    return answer;
  }
  const auto fd = secret == one->data_secret ? one->connect() : result<int>(-1);
  if (!fd)
    answer.refusal = error(fd.error());
  else
    answer.take_websocket =
        [one, line = *fd < 0 ? nullptr : std::make_shared<storage::descriptor>(*fd)](
            const std::shared_ptr<websocket>& socket) { one->attach(socket, line); };
  return answer;
}

}  // namespace muster::http
