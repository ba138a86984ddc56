#include "actors/host/instance_devices/reservations.hpp"

#include "actors/host/net/programs.hpp"
#include "schemas/basic/ip_text.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

#include <csignal>
#include <cstdlib>
#include <dirent.h>
#include <fcntl.h>
#include <filesystem>
#include <memory>
#include <mutex>
#include <pwd.h>
#include <set>
#include <sstream>
#include <sys/stat.h>

namespace muster::instances {

namespace fs = std::filesystem;

namespace {

/// What is no name to dnsmasq, but tells it to give no address, or to give it for ever.
bool is_order(std::string_view name) { return name == "ignore" || name == "infinite"; }

std::string line_of(const reservation& r) {
  auto line = r.hwaddr;
  if (!r.address.empty()) line += "," + r.address;
  if (!r.address6.empty()) line += ",[" + r.address6 + "]";
  if (!r.name.empty() && !is_order(r.name)) line += "," + r.name;
  return line == r.hwaddr ? std::string{} : line + "\n";
}

constexpr const char* folder_name = "dnsmasq.hosts";

/// Of all whose name fits.
std::vector<fs::path> files_with(const std::string& data_dir, const std::string& begin) {
  std::vector<fs::path> all;
  std::error_code none;
  for (const auto& network : fs::directory_iterator(data_dir + paths::networks, none)) {
    const auto directory = network.path() / folder_name;
    // Every start lists these files, and `directory_iterator` would build a path for each.
    const std::unique_ptr<DIR, int (*)(DIR*)> files(::opendir(directory.c_str()), ::closedir);
    while (const auto* file = files ? ::readdir(files.get()) : nullptr)
      if (const std::string_view name = file->d_name;
          name.starts_with(begin) && name != "." && name != "..")
        all.push_back(directory / name);
  }
  return all;
}

/// How its files begin, and no other's: names of projects may have dots.
std::string files_of(const container& c) {
  std::string name;
  for (const char l : c.shown_name) name += l == '.' ? std::string("%2E") : std::string(1, l);
  return name + ".";
}

fs::path file_of(const container& c, const reservation& r) {
  return fs::path(reservations_folder(c.data_dir, r.network)) / (files_of(c) + r.device);
}

fs::path name_file_of(const fs::path& reserved) {
  return reserved.parent_path().parent_path() / static_names_folder / reserved.filename();
}

/// What has changed or gone is known only after this.
void read_again(const std::string& data_dir, const std::string& network) {
  if (const auto server = dhcp_server_of(data_dir, network); server != 0) ::kill(server, SIGHUP);
}

/// A line of dnsmasq's file of IPv4 leases.
struct lent {
  std::string mac;
  std::string address;
  std::string client;
};
std::vector<lent> lent_in(const std::string& data_dir, const std::string& network) {
  std::vector<lent> all;
  const auto text =
      storage::read_file(data_dir + paths::networks + "/" + network + "/dnsmasq.leases");
  std::istringstream lines(text ? *text : std::string{});
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    std::string ends;
    std::string name;
    lent l;
    fields >> ends >> l.mac >> l.address >> name >> l.client;
    if (l.address.find('.') != std::string::npos) all.push_back(std::move(l));
  }
  return all;
}

/// dnsmasq gives an address to nobody else while it is lent, for an hour mostly.
void give_back_leases(const std::string& data_dir, const std::string& network,
                      const std::function<bool(const lent&)>& is_meant) {
  const host_net::netns router(router_of(data_dir, network));
  for (const auto& l : lent_in(data_dir, network)) {
    if (!is_meant(l)) continue;
    const bool has_router = router.exists();
    host_net::arguments release{"dhcp_release", has_router ? "gw0" : network, l.address, l.mac};
    if (!l.client.empty() && l.client != "*") release.push_back(l.client);
    (void)host_net::run(has_router ? router : host_net::netns(), release)
        .ok();  // else it ends by itself
  }
}

void drop(const std::string& data_dir, const fs::path& file) {
  const auto network = file.parent_path().parent_path().filename().string();
  const auto line = storage::read_file(file);
  std::error_code ignored;
  fs::remove(name_file_of(file), ignored);
  if (!fs::remove(file, ignored)) return;
  read_again(data_dir, network);
  if (!line) return;
  const auto mac = text_rules::lower(line->substr(0, line->find_first_of(",\n")));
  give_back_leases(data_dir, network, [&](const lent& l) { return l.mac == mac; });
}

/// It gets its name when it is whole. Each start writes it: it need not outlive a power cut.
/// DNS knows by itself only those that have taken their lease.
void keep_name(const std::string& data_dir, const reservation& r, const fs::path& file) {
  const bool is_wanted = !r.domain.empty() && !r.name.empty() && !r.address.empty();
  const auto line =
      is_wanted ? r.address + " " + r.name + "." + r.domain + " " + r.name + "\n" : "";
  const auto known = storage::read_file(file);
  if ((known ? *known : "") == line) return;
  ::unlink(file.c_str());
  const auto unfinished = file.parent_path().parent_path() / (file.filename().string() + ".name");
  if (is_wanted && storage::write_passing_file(unfinished, line)) {
    ::chmod(unfinished.c_str(), 0644);
    ::rename(unfinished.c_str(), file.c_str());
  }
  if (known) read_again(data_dir, r.network);
}

void keep(const std::string& data_dir, const reservation& r, const fs::path& file) {
  // A start and the networks actor may both write, and dnsmasq reads a file only once.
  static std::mutex files_mutex;
  std::unique_lock alone(files_mutex);
  keep_name(data_dir, r, name_file_of(file));
  const auto line = line_of(r);
  const auto known = storage::read_file(file);
  if (known && *known == line) return;
  const auto unfinished = file.parent_path().parent_path() / (file.filename().string() + ".new");
  ::unlink(unfinished.c_str());
  const storage::descriptor to(
      ::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0400));
  const auto reader = dhcp_user();
  if (to.fd < 0 || ::write(to.fd, line.data(), line.size()) != static_cast<ssize_t>(line.size()) ||
      (reader && ::fchown(to.fd, reader->second, static_cast<gid_t>(-1)) != 0))
    return;  // the next start writes it
  ::rename(unfinished.c_str(), file.c_str());
  alone.unlock();
  if (known) read_again(data_dir, r.network);
  // The log gives all addresses of a router: who had this one before has it no more.
  if (r.address.empty() || !host_net::netns(router_of(data_dir, r.network)).exists()) return;
  std::error_code none;
  for (const auto& other : fs::directory_iterator(file.parent_path(), none))
    if (const auto its = storage::read_file(other.path(), 4096); its && other.path() != file)
      if (const auto words = units::list(its->substr(0, its->find('\n')));
          words.size() > 1 && words[1] == r.address)
        drop(data_dir, other.path());
  give_back_leases(data_dir, r.network, [&](const lent& l) {
    return l.address == r.address && l.mac != text_rules::lower(r.hwaddr);
  });
}

}  // namespace

std::optional<std::pair<std::string, unsigned>> dhcp_user() {
  static const auto found = []() -> std::optional<std::pair<std::string, unsigned>> {
    for (const char* name : {"dnsmasq", "nobody"})
      if (const auto* user = ::getpwnam(name)) return std::pair{std::string(name), user->pw_uid};
    return std::nullopt;
  }();
  return found;
}

std::string reservations_folder(const std::string& data_dir, const std::string& network) {
  return data_dir + paths::networks + "/" + network + "/" + folder_name;
}

void reserve(const container& c) {
  const auto own = files_with(c.data_dir, files_of(c));
  reserve(c, {own.begin(), own.end()});
}

void reserve(const container& c, const std::vector<std::string>& existing) {
  std::set<fs::path> wanted;
  for (const auto& r : c.reservations) {
    const auto file = file_of(c, r);
    if (line_of(r).empty() || ::access(file.parent_path().c_str(), F_OK) != 0) continue;
    wanted.insert(file);
    keep(c.data_dir, r, file);
  }
  const auto prefix = files_of(c);
  for (const std::string_view file : existing)
    if (file.substr(file.rfind('/') + 1).starts_with(prefix) && !wanted.contains(file))
      drop(c.data_dir, file);
}

void release(const container& c) {
  if (c.shown_name.empty()) return;  // who looks after all of them finds out
  for (const auto& file : files_with(c.data_dir, files_of(c))) drop(c.data_dir, file);
}

std::vector<std::string> reservation_files(const container& c) {
  std::vector<std::string> all;
  for (const auto& r : c.reservations) all.push_back(file_of(c, r));
  return all;
}

std::vector<std::string> all_reservation_files(const std::string& data_dir) {
  const auto all = files_with(data_dir, "");
  return {all.begin(), all.end()};
}

void drop_reservation(const std::string& data_dir, const std::string& file) {
  drop(data_dir, file);
}

string_map lent_addresses(const std::string& data_dir, const std::string& network) {
  string_map all;
  for (const auto& l : lent_in(data_dir, network)) all[l.mac] = l.address;
  return all;
}

std::vector<reservation> fixed_addresses(const std::string& data_dir, const std::string& network) {
  std::vector<reservation> all;
  std::error_code none;
  for (const auto& file : fs::directory_iterator(reservations_folder(data_dir, network), none)) {
    const auto text = storage::read_file(file.path());
    if (!text) continue;
    const auto words = units::list(text->substr(0, text->find('\n')));
    if (words.size() < 2) continue;
    const auto is_address = [](const std::string& one) {
      return one.starts_with('[') || ip_text::parse_one(one);
    };
    const auto name = is_address(words.back()) ? std::string{} : words.back();
    for (auto one : words) {
      if (!is_address(one)) continue;
      if (one.starts_with('[')) one = one.substr(1, one.size() - 2);
      all.push_back({network, {}, words[0], one, name});
    }
  }
  return all;
}

std::string dhcp_pid_file(const std::string& data_dir, const std::string& network) {
  return data_dir + paths::networks + "/" + network + "/dnsmasq.pid";
}

pid_t dhcp_server_of(const std::string& data_dir, const std::string& network) {
  const auto file = dhcp_pid_file(data_dir, network);
  const auto text = storage::read_file(file);
  const auto pid = text ? std::atoi(text->c_str()) : 0;
  if (pid <= 1) return 0;
  const auto line = storage::read_file("/proc/" + std::to_string(pid) + "/cmdline");
  return line && line->find(file) != std::string::npos ? pid : 0;
}

}  // namespace muster::instances
