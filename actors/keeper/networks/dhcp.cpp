#include "actors/keeper/networks/dhcp.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/container_files.hpp"
#include "actors/instances/devices/reservations.hpp"
#include "actors/keeper/networks/dnsmasq.hpp"
#include "schemas/network_places.hpp"
#include "schemas/projects.hpp"
#include "storage/identity.hpp"

#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <set>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::keeper {

namespace {

using namespace std::chrono_literals;
constexpr auto start_time_max = 10s;
constexpr int end_ms = 2000;

std::string folder_of(const wish& w) { return w.data_dir + "/networks/" + w.name; }

pid_t pid_of(const wish& w) { return instances::dhcp_server_of(w.data_dir, w.name); }

/// Its sockets are closed only when the process has ended: the next one needs their addresses.
void stop(const wish& w) {
  const auto running = instances::mark_of(pid_of(w));
  if (!running || pid_of(w) != running->pid) return;
  for (const int by : {SIGTERM, SIGKILL}) {
    instances::begin_kill(*running, by);
    if (instances::wait_until_ended(*running, end_ms)) return;
  }
}

/// What instances are to have lies there in files for its eyes alone; the folders are root's, who
/// works in them.
result<std::string> make_hosts(const wish& w, uid_t reader) {
  const auto hosts = instances::reservations_folder(w.data_dir, w.name);
  std::error_code failed;
  std::filesystem::create_directories(hosts, failed);
  if (failed) return fail(errc::refused, "cannot make " + hosts + ": " + failed.message());
  std::filesystem::remove_all(folder_of(w) + "/hosts", failed);  // as an earlier build had it
  ::chmod((w.data_dir + "/networks").c_str(), 0711);
  ::chmod(folder_of(w).c_str(), 0711);
  ::chmod(hosts.c_str(), 0755);
  for (const auto& file : std::filesystem::directory_iterator(hosts, failed))
    (void)!::lchown(file.path().c_str(), reader, static_cast<gid_t>(-1));
  return hosts;
}

/// With these words, and in that router.
bool runs_as(const wish& w, const std::vector<std::string>& words, const std::string& router) {
  const auto process = "/proc/" + std::to_string(pid_of(w));
  const auto has = storage::read_file(process + "/cmdline");
  std::string line;
  for (const auto& word : words) line += word + '\0';
  std::error_code none;
  return has && *has == line && std::filesystem::equivalent(process + "/ns/net", router, none);
}

/// @param router the file by which it is entered; empty: it serves a bridge
status serve(const wish& w, const std::vector<std::string>& asked, const std::string& router) {
  if (asked.empty()) {
    stop(w);
    return ok();
  }
  const auto user = instances::dhcp_user();
  if (!user) return fail(errc::refused, "dnsmasq needs a user \"dnsmasq\" or \"nobody\"");
  const auto hosts = make_hosts(w, user->second);
  if (!hosts) return hosts.error();
  const auto more = folder_of(w) + "/dnsmasq.raw";
  if (auto kept = storage::write_passing_file(more, w.value("raw.dnsmasq") + "\n"); !kept)
    return kept;
  std::vector<std::string> words{
      "dnsmasq",
      "--conf-file=" + more,
      "--pid-file=" + instances::dhcp_pid_file(w.data_dir, w.name),
      "--no-ping",
      "--bind-dynamic",
      "--except-interface=lo",
      "--no-hosts",
      "--dhcp-authoritative",
      "--dhcp-no-override",
      "--quiet-dhcp",
      "--quiet-dhcp6",
      "--quiet-ra",
      "--user=" + user->first,
      "--group=nogroup",
      "--dhcp-leasefile=" + folder_of(w) + "/dnsmasq.leases",
      "--dhcp-hostsdir=" + *hosts,
  };
  if (router.empty()) {
    const auto names = folder_of(w) + "/" + instances::static_names_folder;
    ::mkdir(names.c_str(), 0755);
    ::chmod(names.c_str(), 0755);
    words.push_back("--hostsdir=" + names);
  }
  words.insert(words.end(), asked.begin(), asked.end());
  if (!router.empty() && runs_as(w, words, router)) return ok();  // no question goes unanswered
  auto test = words;
  test.emplace_back("--test");
  if (auto good = instances::run_program(test, start_time_max); !good) return good.error();
  stop(w);  // not before: what runs is better than none
  if (!router.empty()) words.insert(words.begin(), {"nsenter", "--net=" + router});
  const auto started = instances::run_program(words, start_time_max);
  ::chmod((folder_of(w) + "/dnsmasq.leases").c_str(), 0600);
  return started ? ok() : status(started.error());
}

}  // namespace

status serve_dhcp(const wish& w) { return serve(w, dnsmasq_words(w), {}); }

status serve_router(const wish& w) {
  auto asked = router_words(w);
  // Where the server asks a resolver of its own, nobody is at that address in the router.
  const auto usual = storage::read_file("/etc/resolv.conf");
  const std::string real = "/run/systemd/resolve/resolv.conf";
  if (usual && usual->find("127.0.0.53") != std::string::npos && ::access(real.c_str(), R_OK) == 0)
    asked.push_back("--resolv-file=" + real);
  const auto names = folder_of(w) + "/names";
  if (::access(names.c_str(), F_OK) != 0)
    if (auto begun = storage::write_passing_file(names, "\n"); !begun) return begun;
  ::chmod(names.c_str(), 0644);
  asked.push_back("--addn-hosts=" + names);
  return serve(w, asked, instances::router_of(w.data_dir, w.name));
}

void end_dhcp(const wish& w) {
  stop(w);
  std::error_code ignored;
  std::filesystem::remove_all(folder_of(w), ignored);
}

namespace {

/// Lines of dnsmasq's file: when it ends, MAC, address, name, client id.
std::vector<lease> leases_in(const std::string& data_dir, const std::string& network) {
  std::vector<lease> all;
  auto text = storage::read_file(data_dir + "/networks/" + network + "/dnsmasq.leases");
  std::istringstream lines(text ? *text : std::string{});
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string ends;
    lease l;
    if (!(words >> ends >> l.hwaddr >> l.address >> l.hostname) || ends == "duid") continue;
    if (l.hostname == "*") l.hostname.clear();
    all.push_back(std::move(l));
  }
  return all;
}

}  // namespace

std::vector<lease> leases_on(const std::string& data_dir, const network& bridge) {
  std::vector<lease> all;
  for (const char* key : {"ipv4.address", "ipv6.address"}) {
    const auto address = value_in(bridge.config, key);
    if (const auto slash = address.find('/'); slash != std::string::npos)
      all.push_back({bridge.name + ".gw", "", address.substr(0, slash), "gateway"});
  }
  std::set<std::string> fixed;
  for (const auto& r : instances::fixed_addresses(data_dir, place_name(bridge))) {
    all.push_back({r.name, r.hwaddr, r.address, "static"});
    fixed.insert(r.address);
  }
  for (auto& l : leases_in(data_dir, place_name(bridge)))
    if (!fixed.contains(l.address)) all.push_back(std::move(l));
  return all;
}

}  // namespace muster::keeper
