#include "http/resources/vms/screens.hpp"

#include "actors/instances/vms/hardware_file.hpp"
#include "actors/instances/vms/qmp.hpp"
#include "actors/instances/vms/vm_files.hpp"
#include "actors/link/websocket/websocket.hpp"
#include "actors/node/secrets.hpp"
#include "actors/workflows/by_operation.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"
#include "storage/identity.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>

namespace muster::http {

namespace {

class screen {
public:
  explicit screen(std::string directory) : directory_(std::move(directory)) {}

  const std::string data_secret = node::random_hex(32);
  const std::string control_secret = node::random_hex(32);

  /// Returns a socket that is connected to QEMU. Blocks the calling thread.
  [[nodiscard]] result<int> connect() {
    constexpr std::size_t pipes_max = 32;
    if (const std::lock_guard guard(lock_); pipes_.size() >= pipes_max)
      return fail(errc::busy, "the VGA console has too many connections");
    int ends[2];
    if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
      return instances::vms::errno_failure("create a socket");
    storage::descriptor ours(ends[0]);
    const storage::descriptor theirs(ends[1]);
    instances::vms::qmp to(directory_, "screen");
    auto taken = to.pass_descriptor("viewer", theirs.fd);
    if (taken)
      taken = to.execute("add_client",
                         {{"protocol", "spice"}, {"fdname", "viewer"}, {"skipauth", true}});
    return taken ? result<int>(std::exchange(ours.fd, -1)) : taken.error();
  }

  /// Attaches a client's WebSocket to the console. Runs on the HTTP server's event loop.
  /// @param line the socket to QEMU; null for the control WebSocket
  void attach(const std::shared_ptr<websocket>& socket,
              const std::shared_ptr<storage::descriptor>& line) {
    socket->on_message = [line](ws_op, const std::string& data) {
      // Disconnect a client that sends more than QEMU accepts at once: keyboard and mouse input is
      // small.
      if (line && ::send(line->fd, data.data(), data.size(), MSG_DONTWAIT | MSG_NOSIGNAL) !=
                      static_cast<ssize_t>(data.size()))
        ::shutdown(line->fd, SHUT_RDWR);
    };
    socket->on_close = [] {};
    const std::lock_guard guard(lock_);
    pipes_.push_back({socket, line});
  }

  /// Relays QEMU's output until the client disconnects or the VM stops.
  void run(const std::function<bool()>& keep_going) {
    constexpr std::chrono::seconds comes_within{30};
    const auto began = clock::now();
    for (bool has_come = false; keep_going();) {
      const auto now = pipes();
      const bool is_left = std::any_of(
          now.begin(), now.end(), [](const pipe& p) { return !p.line && !p.socket->is_open(); });
      has_come = has_come || !now.empty();
      if (is_left || (now.empty() && (has_come || clock::now() - began > comes_within))) break;
      relay(now);
    }
    for (const auto& one : pipes()) {
      if (one.line) ::shutdown(one.line->fd, SHUT_RDWR);
      one.socket->close();
    }
  }

private:
  struct pipe {
    std::shared_ptr<websocket> socket;
    std::shared_ptr<storage::descriptor> line;
  };

  std::vector<pipe> pipes() {
    const std::lock_guard guard(lock_);
    std::erase_if(pipes_, [](const pipe& p) {
      return p.line && !p.socket->is_open() && (::shutdown(p.line->fd, SHUT_RDWR), true);
    });
    return pipes_;
  }

  static void relay(const std::vector<pipe>& all) {
    constexpr std::size_t backlog_max = 1U << 20;
    constexpr int again_ms = 50;
    std::vector<pollfd> ready;
    ready.reserve(all.size());
    for (const auto& one : all)
      ready.push_back(
          {one.line && one.socket->backlog_bytes() < backlog_max ? one.line->fd : -1, POLLIN, 0});
    ::poll(ready.data(), ready.size(), again_ms);
    std::string part(64U << 10, '\0');
    for (std::size_t i = 0; i < all.size(); ++i) {
      if (ready[i].revents == 0) continue;
      const auto n = ::read(ready[i].fd, part.data(), part.size());
      if (n > 0)
        all[i].socket->send(ws_op::binary, {part.data(), static_cast<std::size_t>(n)});
      else
        all[i].socket->close();
    }
  }

  const std::string directory_;
  std::mutex lock_;
  std::vector<pipe> pipes_;
};

workflows::by_operation<screen>& screens() {
  static workflows::by_operation<screen> all;
  return all;
}

/// Returns the VM's run directory, if the VM has a display.
result<std::string> screen_directory(api& a, const instance& i) {
  auto directory =
      instances::container_directory(a.server().data_dir(), i.head.id) + instances::vms::run_name;
  if (const auto has = instances::vms::load_hardware(directory); has && has->base.has_screen)
    return directory;
  return fail(errc::bad_request,
              "The virtual machine has no VGA console: install QEMU's modules for SPICE on its "
              "member, and start it again");
}

/// Returns a PNG screenshot of the VM. QEMU may not open files, so it is passed a descriptor, which
/// must be write-only: QEMU accepts only the mode in which it would have opened the file.
result<std::string> take_screenshot(const std::string& directory) {
  constexpr std::size_t picture_bytes_max = 32U << 20;
  const storage::descriptor file(::memfd_create("picture", MFD_CLOEXEC));
  const auto path = "/proc/self/fd/" + std::to_string(file.fd);
  const storage::descriptor theirs(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (theirs.fd < 0) return instances::vms::errno_failure("create a file for the screenshot");
  instances::vms::qmp to(directory, "screen");
  const auto added = to.query("add-fd", {}, theirs.fd);
  if (!added) return added.error();
  const auto set = static_cast<std::uint64_t>(added->object("return").number("fdset-id"));
  const auto taken = to.execute(
      "screendump", {{"filename", "/dev/fdset/" + std::to_string(set)}, {"format", "png"}});
  (void)to.execute("remove-fd", {{"fdset-id", set}}).ok();
  return taken ? storage::read_file(path, picture_bytes_max) : taken.error();
}

}  // namespace

response show_screenshot(api& a, const instance& i) {
  const auto directory = screen_directory(a, i);
  auto picture = directory ? take_screenshot(*directory) : directory;
  if (!picture) return error(picture.error());
  response out;
  out.content_type = "image/png";
  out.body = *std::move(picture);
  return out;
}

response show_screen(api& a, const request& r, const state_view& s, const instance& i) {
  const auto dir = screen_directory(a, i);
  if (!dir) return error(dir.error());
  const auto directory = instances::container_directory(a.server().data_dir(), i.head.id);
  if (instances::vms::is_halted(directory))
    return error(fail(errc::busy, "the instance is paused, or being moved; try again"));
  const auto one = std::make_shared<screen>(*dir);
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
  screens().add(uuid, one);
  auto answer = a.start_operation(
      std::move(o), [&a, one, directory, id = i.head.id](node::operations::handle& h) {
        // End the session when the VM is halted. Otherwise a viewer that does not read would make
        // QEMU wait 30 s when it stops the guest.
        one->run([&] {
          return !h.is_cancelled() && a.driver().pid_of(id) != 0 &&
                 !instances::vms::is_halted(directory);
        });
        screens().remove(h.uuid());
        return ok();
      });
  if (answer.status != 202) screens().remove(uuid);
  return answer;
}

std::optional<upgrade_answer> open_screen(api& a, const request& r) {
  const auto one = screens().find(r.segments[2]);
  if (!one) return std::nullopt;
  upgrade_answer answer;
  const auto o = a.server().ops().get(r.segments[2]);
  const auto secret = r.parameter("secret");
  if (!o || a.caller_of(r).may == access::none || !a.is_of_same(o->who, r) ||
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
