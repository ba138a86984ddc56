#include "tools/agent/services.hpp"

#include <arpa/inet.h>
#include <bit>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <ifaddrs.h>
#include <net/if.h>
#include <set>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>
#include <vector>

namespace muster::agent {

namespace {

/// Returns the rest of the line that begins with `start`, without quotes.
std::string value_after(const std::string& text, const std::string& start) {
  const auto at = ("\n" + text).find("\n" + start);
  if (at == std::string::npos) return {};
  auto rest = text.substr(at + start.size(), text.find('\n', at) - at - start.size());
  std::erase(rest, '"');
  return rest;
}

/// Looks only in /etc/hosts, because a DNS query could block.
std::string canonical_name(const std::string& host) {
  const auto hosts = text_of("/etc/hosts");
  for (const char* before : {" ", "\t"})
    if (const auto at = hosts.find(before + host + "."); at != hosts.npos)
      return hosts.substr(at + 1, hosts.find_first_of(" \t\r\n#", at + 1) - at - 1);
  return host;
}

std::string memory_line() {
  const auto all = text_of("/proc/meminfo");
  const auto bytes = [&](const char* name) {
    return std::strtoull(value_after(all, name).c_str(), nullptr, 10) << 10;
  };
  const auto total = bytes("MemTotal:");
  return "memory " + std::to_string(total - std::min(total, bytes("MemAvailable:"))) + " " +
         std::to_string(total) + "\n";
}

/// Returns the words of each line of a file.
std::vector<std::vector<std::string>> rows_in(const std::string& path) {
  std::vector<std::vector<std::string>> rows(1);
  std::string word;
  for (const char c : text_of(path)) {
    if (c != ' ' && c != '\n') {
      word += c;
      continue;
    }
    if (!word.empty()) rows.back().push_back(word);
    word.clear();
    if (c == '\n') rows.emplace_back();
  }
  return rows;
}

/// Only local file systems are measured, because others could block.
std::string metric_lines() {
  auto all = "oom_kills " + value_after(text_of("/proc/vmstat"), "oom_kill ") + "\n";
  for (const auto& row : rows_in("/proc/meminfo"))
    if (row.size() >= 2)
      all += "meminfo " + row[0].substr(0, row[0].find(':')) + " " +
             std::to_string(std::strtoull(row[1].c_str(), nullptr, 10)
                            << (row.back() == "kB" ? 10 : 0)) +
             "\n";
  int left = 32;
  for (const auto& row : rows_in("/proc/mounts")) {
    struct statvfs space{};
    if (row.size() < 3 || (row[1] != "/" && !row[0].starts_with("/dev/")) || row[2] == "squashfs" ||
        --left < 0 || ::statvfs(row[1].c_str(), &space) != 0)
      continue;
    all += "filesystem " + row[0] + " " + row[2] + " " + row[1];
    for (const auto blocks : {space.f_blocks, space.f_bfree, space.f_bavail})
      all += " " + std::to_string(blocks * space.f_frsize);
    all += "\n";
  }
  return all;
}

std::string interface_line(const ifaddrs& one) {
  const std::string name = one.ifa_name;
  auto line = "interface " + name + ((one.ifa_flags & IFF_UP) != 0 ? " 1" : " 0") +
              ((one.ifa_flags & IFF_LOOPBACK) != 0 ? " 1" : " 0");
  for (const char* file : {"mtu", "statistics/rx_bytes", "statistics/tx_bytes",
                           "statistics/rx_packets", "statistics/tx_packets", "address"})
    line += " " + value_after(text_of("/sys/class/net/" + name + "/" + file), "");
  line += "\nerrors " + name;
  for (const char* file : {"rx_errors", "tx_errors", "rx_dropped", "tx_dropped"})
    line += " " + value_after(text_of("/sys/class/net/" + name + "/statistics/" + file), "");
  return line + "\n";
}

std::string address_line(const ifaddrs& one) {
  const int family = one.ifa_addr ? one.ifa_addr->sa_family : AF_UNSPEC;
  if ((family != AF_INET && family != AF_INET6) || !one.ifa_netmask) return {};
  const bool is_four = family == AF_INET;
  const auto bytes_of = [&](const sockaddr* of) {
    return reinterpret_cast<const unsigned char*>(of) +
           (is_four ? offsetof(sockaddr_in, sin_addr) : offsetof(sockaddr_in6, sin6_addr));
  };
  char shown[INET6_ADDRSTRLEN] = "";
  ::inet_ntop(family, bytes_of(one.ifa_addr), shown, sizeof shown);
  int bits = 0;
  for (int n = 0; n < (is_four ? 4 : 16); ++n) bits += std::popcount(bytes_of(one.ifa_netmask)[n]);
  const std::string address = shown;
  const char* scope = (one.ifa_flags & IFF_LOOPBACK) != 0                               ? "local"
                      : address.starts_with("fe80:") || address.starts_with("169.254.") ? "link"
                                                                                        : "global";
  return std::string("address ") + one.ifa_name + (is_four ? " inet " : " inet6 ") + address + " " +
         std::to_string(bits) + " " + scope + "\n";
}

std::string network_lines() {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return {};
  std::string all;
  std::set<std::string> seen;
  for (const auto* one = first; one; one = one->ifa_next)
    all += (seen.insert(one->ifa_name).second ? interface_line(*one) : "") + address_line(*one);
  ::freeifaddrs(first);
  return all;
}

}  // namespace

std::string text_of(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  std::string all;
  char part[4096];
  for (ssize_t n = 0; (n = ::read(fd, part, sizeof part)) > 0;)
    all.append(part, static_cast<std::size_t>(n));
  if (fd >= 0) ::close(fd);
  return all;
}

std::string facts() {
  std::error_code none;
  int processes = 0;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", none))
    if (entry.path().filename().string().find_first_not_of("0123456789") == std::string::npos)
      ++processes;
  utsname system{};
  ::uname(&system);
  const auto release = text_of("/etc/os-release");
  return "processes " + std::to_string(processes) + "\n" + memory_line() + network_lines() +
         "system os " + value_after(release, "NAME=") + "\nsystem os_version " +
         value_after(release, "VERSION_ID=") + "\nsystem kernel_version " + system.release +
         "\nsystem hostname " + system.nodename + "\nsystem fqdn " +
         canonical_name(system.nodename) + "\n" + metric_lines();
}

}  // namespace muster::agent
