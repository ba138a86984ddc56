#include "actors/instances/applications/probes.hpp"

#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"

#include <arpa/inet.h>
#include <array>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <netinet/in.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::instances {

namespace {

status probe_port(pid_t init, const health_check& how, in_addr address) {
  const auto port = "port " + std::to_string(how.port);
  const storage::descriptor network(
      ::open(("/proc/" + std::to_string(init) + "/ns/net").c_str(), O_RDONLY | O_CLOEXEC));
  if (::setns(network.fd, CLONE_NEWNET) != 0)
    return fail(errc::refused, "the container is not running");
  const storage::descriptor to(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval timeout{static_cast<time_t>(how.timeout_s), 0};
  for (const int way : {SO_SNDTIMEO, SO_RCVTIMEO})
    ::setsockopt(to.fd, SOL_SOCKET, way, &timeout, sizeof timeout);
  const sockaddr_in at{AF_INET, htons(static_cast<std::uint16_t>(how.port)), address, {}};
  if (::connect(to.fd, reinterpret_cast<const sockaddr*>(&at), sizeof at) != 0)
    return fail(errc::refused,
                port + ": " + std::strerror(errno == EINPROGRESS ? ETIMEDOUT : errno));
  if (how.by == health_check::method::tcp) return ok();
  const auto ask = "GET " + how.path + " HTTP/1.0\r\nHost: localhost\r\nUser-Agent: muster\r\n\r\n";
  std::array<char, 12> head{};  // receives the start of the status line: "HTTP/1.1 200"
  if (::send(to.fd, ask.data(), ask.size(), MSG_NOSIGNAL) < 0 ||
      ::recv(to.fd, head.data(), head.size(), MSG_WAITALL) != std::ssize(head))
    return fail(errc::refused, port + " does not respond");
  const auto code = units::number({head.data() + 9, 3}).value_or(0);
  if (code >= 200 && code < 400) return ok();
  return fail(errc::refused, how.path + " returned HTTP status " + std::to_string(code));
}

status probe_by_command(const instance_drivers& drivers, const container& c,
                        const health_check& how, int output) {
  constexpr std::string_view of_environment = "environment.";
  exec_spec what{how.command,
                 {{"PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"},
                  {"HOSTNAME", c.host_name}},
                 value_in(c.config, "oci.cwd")};
  for (const auto& [key, value] : c.config)
    if (key.starts_with(of_environment))
      what.environment[key.substr(of_environment.size())] = value;
  what.uid = static_cast<unsigned>(units::number(value_in(c.config, "oci.uid")).value_or(0));
  what.gid = static_cast<unsigned>(units::number(value_in(c.config, "oci.gid")).value_or(0));
  what.is_probe = true;
  const auto helper = drivers.runtime_of(c).exec(c, what, {.out = output, .err = output});
  MUSTER_TRY(helper);
  const auto running = mark_of(*helper);
  const bool is_late =
      running && !wait_until_ended(*running, static_cast<int>(how.timeout_s * 1000));
  if (is_late) {
    constexpr int for_helper_ms = 2000;
    // The helper process forwards the value of SIGRTMIN as a signal to the health check command.
    ::sigqueue(*helper, SIGRTMIN, {.sival_int = SIGKILL});
    if (!wait_until_ended(*running, for_helper_ms)) ::kill(*helper, SIGKILL);
  }
  const int code = host::wait_for_end(*helper);
  if (code == 0) return ok();
  return fail(
      errc::refused,
      is_late ? "the health check command timed out after " + std::to_string(how.timeout_s) + " s"
              : "the health check command exited with code " + std::to_string(code));
}

}  // namespace

status probe_health(const instance_drivers& drivers, const container& c, const health_check& how,
                    int output) {
  return how.by == health_check::method::command
             ? probe_by_command(drivers, c, how, output)
             : probe_port(drivers.processes->pid_of(c.id), how, {htonl(INADDR_LOOPBACK)});
}

status probe_tcp(pid_t init, const std::string& address, unsigned port) {
  return probe_address(init, address,
                       {.by = health_check::method::tcp, .port = port, .timeout_s = 1});
}

status probe_address(pid_t from, const std::string& address, const health_check& how) {
  in_addr parsed{};
  if (::inet_pton(AF_INET, address.c_str(), &parsed) != 1)
    return fail(errc::bad_request, address + " is not an IPv4 address");
  return probe_port(from, how, parsed);
}

}  // namespace muster::instances
