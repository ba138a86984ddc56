#include "actors/networks/drivers/dhcp.hpp"

#include "actors/host/instance_devices/reservations.hpp"
#include "schemas/network_local_names.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <filesystem>
#include <set>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::networks {

namespace {

bool file_has(const std::string& path, const std::string& content) {
  const auto stored = storage::read_file(path, content.size() + 1);
  return stored && *stored == content;
}

}  // namespace

dhcp_server::dhcp_server(std::string data_dir, std::string place)
    : data_dir_(std::move(data_dir)),
      place_(std::move(place)),
      directory_(paths::network(data_dir_, place_)),
      program_(instances::dhcp_pid_file(data_dir_, place_)) {}

/// Creates the directories for DHCP reservations and static names. Only dnsmasq's user (`reader`)
/// may read the reservations. The directories belong to root, which writes the files.
status dhcp_server::prepare_directories(uid_t reader) const {
  const auto hosts = instances::reservations_folder(data_dir_, place_);
  const auto names = directory_ + "/" + instances::static_names_folder;
  std::error_code failed;
  for (const auto& directory : {hosts, names}) {
    std::filesystem::create_directories(directory, failed);
    if (failed)
      return fail(errc::refused, "Failed to create " + directory + ": " + failed.message());
    ::chmod(directory.c_str(), 0755);
  }
  std::filesystem::remove_all(directory_ + "/hosts", failed);  // left by an earlier release
  ::chmod((data_dir_ + paths::networks).c_str(), 0711);
  ::chmod(directory_.c_str(), 0711);
  for (const auto& file : std::filesystem::directory_iterator(hosts, failed))
    (void)!::lchown(file.path().c_str(), reader, static_cast<gid_t>(-1));
  return ok();
}

status dhcp_server::reconcile(const host_net::netns& where, const host_net::arguments& own,
                              const std::string& raw_config) const {
  if (own.empty()) return program_.stop();
  const auto user = instances::dhcp_user();
  if (!user) return fail(errc::refused, R"(dnsmasq needs a user "dnsmasq" or "nobody")");
  const auto raw_file = directory_ + "/dnsmasq.raw";
  host_net::arguments command{
      "dnsmasq",
      "--conf-file=" + raw_file,
      "--pid-file=" + instances::dhcp_pid_file(data_dir_, place_),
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
      "--dhcp-leasefile=" + directory_ + "/dnsmasq.leases",
      "--dhcp-hostsdir=" + instances::reservations_folder(data_dir_, place_)};
  if (where.file().empty())
    command.push_back("--hostsdir=" + directory_ + "/" + instances::static_names_folder);
  command.insert(command.end(), own.begin(), own.end());
  const auto raw_lines = raw_config + "\n";
  if (program_.runs_as(where, command) && file_has(raw_file, raw_lines)) return ok();
  MUSTER_TRY(prepare_directories(user->second));
  // Test the new configuration before stopping dnsmasq: a server with the former configuration is
  // better than none.
  auto test = command;
  test[1] = "--test";
  test.push_back("--conf-file=" + raw_file + ".next");
  MUSTER_TRY(storage::write_passing_file(raw_file + ".next", raw_lines));
  if (auto valid = host_net::run(where, test); !valid) {
    ::unlink((raw_file + ".next").c_str());
    return valid;
  }
  MUSTER_TRY(program_.stop());
  if (::rename((raw_file + ".next").c_str(), raw_file.c_str()) != 0)
    return fail(errc::refused, "Failed to replace " + raw_file);
  auto started = program_.start(where, command);
  ::chmod((directory_ + "/dnsmasq.leases").c_str(), 0600);
  return started;
}

status dhcp_server::set_names(const std::string& lines) const {
  if (file_has(names_file(), lines)) return ok();
  MUSTER_TRY(storage::write_passing_file(names_file(), lines));
  ::chmod(names_file().c_str(), 0644);
  program_.reload();
  return ok();
}

status dhcp_server::remove() const {
  MUSTER_TRY(program_.stop());
  std::error_code failed;
  std::filesystem::remove_all(directory_, failed);
  return failed ? fail(errc::refused, "Failed to delete " + directory_ + ": " + failed.message())
                : ok();
}

namespace {

/// Parses dnsmasq's lease file. Each line has: expiry, MAC, address, name, client id.
std::vector<lease> leases_in(const std::string& data_dir, const std::string& network) {
  std::vector<lease> all;
  auto text = storage::read_file(paths::network(data_dir, network) + "/dnsmasq.leases");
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
  for (const auto& r : instances::fixed_addresses(data_dir, local_network_name(bridge))) {
    all.push_back({r.name, r.hwaddr, r.address, "static"});
    fixed.insert(r.address);
  }
  for (auto& l : leases_in(data_dir, local_network_name(bridge)))
    if (!fixed.contains(l.address)) all.push_back(std::move(l));
  return all;
}

}  // namespace muster::networks
