#include "tools/agent/network.hpp"

#include "actors/host/net/tcp_connect.hpp"
#include "actors/host/qemu/agent_messages.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "tools/agent/services.hpp"

#include <csignal>
#include <cstring>
#include <filesystem>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace muster::agent {

namespace {

bool configure_nic(const std::string& current, const std::string& name, const std::string& mtu) {
  const storage::descriptor control(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  ifreq request{};
  current.copy(request.ifr_name, IFNAMSIZ - 1);
  request.ifr_mtu = static_cast<int>(std::strtol(mtu.c_str(), nullptr, 10));
  if (!mtu.empty() && ::ioctl(control.fd, SIOCSIFMTU, &request) != 0) return false;
  if (current == name) return true;
  errno = ENAMETOOLONG;
  if (name.size() >= IFNAMSIZ || ::ioctl(control.fd, SIOCGIFFLAGS, &request) != 0) return false;
  // Older kernels rename only interfaces that are down.
  auto restore = request;
  request.ifr_flags = static_cast<short>(request.ifr_flags & ~IFF_UP);
  if (::ioctl(control.fd, SIOCSIFFLAGS, &request) != 0) return false;
  std::memcpy(request.ifr_newname, name.c_str(), name.size() + 1);
  const bool is_renamed = ::ioctl(control.fd, SIOCSIFNAME, &request) == 0;
  if (is_renamed) std::memcpy(restore.ifr_name, name.c_str(), name.size() + 1);
  return ::ioctl(control.fd, SIOCSIFFLAGS, &restore) == 0 && is_renamed;
}

void copy_until_closed(int from, int to) {
  std::string part(64U << 10, '\0');
  for (ssize_t n = 0; (n = ::read(from, part.data(), part.size())) > 0;)
    if (!storage::write_all(to, {part.data(), static_cast<std::size_t>(n)})) break;
  ::shutdown(to, SHUT_RDWR);  // also ends the other direction
}

}  // namespace

void configure_nics(const std::string& settings) {
  const auto words = instances::vms::decode_strings(settings);
  std::error_code none;
  for (std::size_t at = 0; at + 3 <= words.size(); at += 3)
    for (const auto& entry : std::filesystem::directory_iterator("/sys/class/net", none)) {
      // A bridge or VLAN in the guest may have the same address, but has no device.
      if (text_of(entry.path() / "address") != words[at] + "\n" ||
          !std::filesystem::exists(entry.path() / "device", none))
        continue;
      if (!configure_nic(entry.path().filename(), words[at + 1], words[at + 2]))
        (void)storage::write_all(STDERR_FILENO, "cannot configure the interface " + words[at + 1] +
                                                    ": " + std::strerror(errno) + "\n");
      break;
    }
}

void forward_connection(int line, const std::string& request) {
  const auto words = instances::vms::decode_strings(request);
  if (words.size() != 2) return;
  const storage::descriptor connection(host_net::connect_tcp(
      words[0], static_cast<std::uint16_t>(std::strtoul(words[1].c_str(), nullptr, 10))));
  const pid_t child = connection.fd < 0 ? -1 : ::fork();
  if (child == 0) return copy_until_closed(line, connection.fd);
  send_message(line, instances::vms::message_type::ended, child < 0 ? std::strerror(errno) : "");
  if (child > 0) copy_until_closed(connection.fd, line);
}

}  // namespace muster::agent
