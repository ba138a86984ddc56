#include "actors/networks/zones/zone_server.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/container_files.hpp"
#include "actors/networks/zones/zone_hosts.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <pwd.h>
#include <sstream>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

namespace muster::networks {

namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;
constexpr auto program_time_max = 10s;
constexpr int end_ms = 2000;
constexpr const char* usual_port = ":53";

std::string text_in(const std::string& file) {
  const auto text = storage::read_file(file, 64u << 20);
  return text ? *text : std::string{};
}

/// The server as it was begun; its title tells nothing.
std::optional<instances::process_mark> mark_in(const std::string& file) {
  std::istringstream words(text_in(file));
  instances::process_mark mark;
  return words >> mark.pid >> mark.since ? std::optional(mark) : std::nullopt;
}

/// The server writes its number a moment after it has gone into the background.
std::optional<instances::process_mark> begun_as(const std::string& pid_file) {
  const auto deadline = std::chrono::steady_clock::now() + program_time_max;
  while (std::chrono::steady_clock::now() < deadline) {
    const auto text = text_in(pid_file);
    if (const auto pid = units::number(text.substr(0, text.find('\n'))); pid && *pid > 1)
      return instances::mark_of(static_cast<pid_t>(*pid));
    std::this_thread::sleep_for(10ms);
  }
  return std::nullopt;
}

std::string with_port(const std::string& address) {
  const auto colon = address.rfind(':');
  if (address.starts_with(':') && colon == 0) return "0.0.0.0" + address;
  const bool has_port = colon != std::string::npos &&
                        address.find(']', colon) == std::string::npos &&
                        (address.starts_with('[') || address.find(':') == colon);
  const bool is_bare = address.find(':') != colon && !address.starts_with('[');  // IPv6
  return has_port ? address : (is_bare ? "[" + address + "]" : address) + usual_port;
}

}  // namespace

bool zone_server::is_running() const {
  const auto mark = mark_in(folder_ + "/running");
  return mark && instances::is_alive(*mark);
}

void zone_server::end() {
  if (const auto mark = mark_in(folder_ + "/running"); mark && instances::is_alive(*mark))
    for (const int by : {SIGTERM, SIGKILL}) {
      instances::begin_kill(*mark, by);
      if (instances::wait_until_ended(*mark, end_ms)) break;
    }
  ::unlink((folder_ + "/running").c_str());
}

status zone_server::run(const std::string& config) {
  const auto* user = ::getpwnam("nsd");
  if (!user || !instances::has_program("nsd"))
    return fail(errc::refused,
                "core.dns_address is set, and nothing answers there: install the package nsd, and "
                "say systemctl disable --now nsd, for it is started here");
  const auto own = folder_ + "/own";  // where it may write
  std::error_code failed;
  fs::create_directories(own, failed);
  (void)!::chown(own.c_str(), user->pw_uid, user->pw_gid);
  const auto file = folder_ + "/nsd.conf";
  const auto next = file + ".new";
  if (auto written = storage::write_passing_file(next, config); !written) return written;
  if (auto good = instances::run_program({"nsd-checkconf", next}, program_time_max); !good)
    return fail(errc::refused, "the DNS server goes on as it was: " + good.error().detail);
  end();
  if (::rename(next.c_str(), file.c_str()) != 0) return fail(errc::refused, "cannot write " + file);
  ::unlink((own + "/pid").c_str());
  if (auto begun = instances::run_program({"nsd", "-c", file}, program_time_max); !begun)
    return fail(errc::refused, "the DNS server does not start: " + begun.error().detail + " " +
                                   text_in(own + "/log"));
  const auto mark = begun_as(own + "/pid");
  if (!mark)
    return fail(errc::refused, "the DNS server has ended at once: " + text_in(own + "/log"));
  return storage::write_passing_file(folder_ + "/running",
                                     std::to_string(mark->pid) + " " + mark->since + "\n");
}

result<bool> zone_server::write_zone(const acting_member& me, const network_zone& z,
                                     const std::string& file) {
  const auto body = zone_body(z, hosts_in(me, z, data_dir_),
                              me.view->all<zone_record>(project_id{z.head.id.value}));
  const auto old = text_in(file);
  const auto last = serial_in(old);
  if (last != 0 && zone_file(z, body, last) == old) return false;
  const auto next = file + ".new";
  const auto text = zone_file(z, body, std::max<std::uint64_t>(last + 1, wall_ms() / 1000));
  if (auto written = storage::write_passing_file(next, text); !written) return written.error();
  ::chmod(next.c_str(), 0644);
  if (instances::has_program("nsd-checkzone"))
    if (auto good = instances::run_program({"nsd-checkzone", z.name, next}, program_time_max);
        !good)
      return fail(errc::refused, "the zone " + z.name +
                                     " stays as it was, for its records do not go together: " +
                                     good.error().detail);
  return ::rename(next.c_str(), file.c_str()) == 0;
}

status zone_server::follow(const acting_member& me) {
  unreadable_.clear();
  const auto self = me.view->row<member>({}, {me.self.value});
  const auto address = self ? value_in(self->own_config, "core.dns_address") : std::string{};
  std::error_code failed;
  if (address.empty()) {
    if (!fs::exists(folder_, failed)) return ok();
    end();
    fs::remove_all(folder_, failed);
    return ok();
  }
  fs::create_directories(folder_, failed);
  for (const auto& folder : {data_dir_ + "/networks", folder_}) ::chmod(folder.c_str(), 0711);
  bool has_changed = false;
  std::vector<served_zone> zones;
  for (const auto& z : me.view->all<network_zone>()) {
    auto peers = peers_of(z);
    if (peers.empty()) continue;  // nobody may ask
    const auto file = folder_ + "/" + std::to_string(z.head.id.value) + ".zone";
    const auto written = write_zone(me, z, file);
    if (!written) unreadable_[key_of(z)] = written.error().detail;
    has_changed = has_changed || (written && *written);
    if (fs::exists(file, failed)) zones.push_back({z.name, file, std::move(peers)});
  }
  for (const auto& file : fs::directory_iterator(folder_, failed))
    if (file.path().extension() == ".zone" &&
        std::none_of(zones.begin(), zones.end(),
                     [&](const served_zone& z) { return z.file == file.path(); }))
      fs::remove(file.path(), failed);
  const auto config = nsd_text(with_port(address), folder_ + "/own", zones);
  if (!is_running() || text_in(folder_ + "/nsd.conf") != config) {
    if (auto begun = run(config); !begun) return begun;
  } else if (has_changed) {
    instances::begin_kill(*mark_in(folder_ + "/running"), SIGHUP);
  }
  return ok();
}

}  // namespace muster::networks
