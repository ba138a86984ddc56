#include "http/resources/instances/port_forward.hpp"

#include "actors/host/net/netns.hpp"
#include "actors/host/net/tcp_connect.hpp"
#include "actors/host/qemu/agent_calls.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/net/address.hpp"
#include "storage/disk/descriptor.hpp"

#include <cstring>

namespace muster::http {

namespace {

result<int> connect_in_container(pid_t init, const std::string& address, std::uint16_t port) {
  storage::descriptor connection(-1);
  const auto done = host_net::netns::of_process(init).enter([&]() -> status {
    connection.fd = host_net::connect_tcp(address, port);
    return connection.fd >= 0 ? ok() : fail(errc::refused, std::strerror(errno));
  });
  MUSTER_TRY(done);
  return std::exchange(connection.fd, -1);
}

}  // namespace

result<int> connect_in_instance(api& a, const state_view& s, const instance& i,
                                const std::string& body) {
  const auto fields = json_object::parse(body);
  MUSTER_TRY(fields);
  const auto text = fields->text("address");
  const auto address =
      net::address::parse(text.empty() || text == "localhost" ? "127.0.0.1" : text);
  const auto number = fields->number("port");
  if (!fields->good() || !address || number < 1 || number > UINT16_MAX)
    return fail(errc::bad_request, "A port forward needs an IP address and a port from 1 to 65535");
  const auto port = static_cast<std::uint16_t>(number);
  const auto init = a.drivers().processes->pid_of(i.head.id);
  if (init == 0) return fail(errc::bad_request, "Instance is not running");
  auto connection = is_machine(i) ? instances::vms::connect_in_guest(
                                        instances::container_of(s, i, a.server().data_dir()),
                                        address->text(), port)
                                  : connect_in_container(init, address->text(), port);
  if (connection) return connection;
  return fail(connection.error().code, "Failed to connect to " + address->text() + " port " +
                                           std::to_string(port) + " in instance " +
                                           in_quotes(i.name) + ": " + connection.error().detail);
}

}  // namespace muster::http
