#include "actors/networks/zones/nsd_process.hpp"

#include "actors/host/process/process.hpp"
#include "actors/networks/zones/zone_text.hpp"
#include "schemas/basic/units.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/threads/waits.hpp"

#include <csignal>
#include <cstring>
#include <filesystem>
#include <pwd.h>
#include <sstream>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr auto nsd_timeout = std::chrono::seconds(10);
constexpr int nsd_exit_timeout_ms = 2000;

/// Returns the content of a file, or an empty string if the file cannot be read.
std::string nsd_file_text(const std::string& file) {
  const auto text = storage::read_file(file, 64U << 20);
  return text ? *text : std::string{};
}

std::optional<instances::process_mark> read_nsd_process_id(const std::string& file) {
  std::istringstream words(nsd_file_text(file));
  instances::process_mark mark;
  return words >> mark.pid >> mark.since ? std::optional(mark) : std::nullopt;
}

/// Waits for nsd's pid file, and returns the process that the file names. nsd writes the file
/// shortly after it has daemonized.
std::optional<instances::process_mark> wait_for_nsd_pid(const std::string& pid_file) {
  const auto deadline = std::chrono::steady_clock::now() + nsd_timeout;
  while (std::chrono::steady_clock::now() < deadline) {
    const auto text = nsd_file_text(pid_file);
    if (const auto pid = units::number(text.substr(0, text.find('\n'))); pid && *pid > 1)
      return instances::mark_of(static_cast<pid_t>(*pid));
    storage::pause(std::chrono::milliseconds(10), "the PID file of nsd");
  }
  return std::nullopt;
}

/// Returns the nsd processes that have this log file open. That includes the children of a killed
/// nsd, which keep its port bound.
std::vector<instances::process_mark> nsd_processes_with(const std::string& log_file) {
  namespace fs = std::filesystem;
  std::vector<instances::process_mark> found;
  std::error_code ended;  // a process may end at any time
  for (const auto& process : fs::directory_iterator("/proc", ended)) {
    const auto pid = units::number(process.path().filename().string());
    if (!pid || !nsd_file_text(process.path() / "comm").starts_with("nsd")) continue;
    const auto mark = instances::mark_of(static_cast<pid_t>(*pid));
    for (fs::directory_iterator at(process.path() / "fd", ended), end; mark && at != end;
         at.increment(ended))
      if (fs::equivalent(at->path(), log_file, ended)) found.push_back(*mark);
  }
  return found;
}

std::string end_of_nsd_log(const std::string& file) {
  constexpr std::size_t shown = 600;
  const auto text = nsd_file_text(file);
  return text.substr(text.size() - std::min(text.size(), shown));
}

}  // namespace

status check_nsd_installed() {
  if (host::has_program("nsd") && ::getpwnam("nsd") != nullptr) return ok();
  return fail(errc::refused,
              "core.dns_address is set, but nsd is missing: install the package nsd and run "
              "`systemctl disable --now nsd`, because muster starts its own");
}

std::string nsd_process::control_socket() const {
  auto path = writable_directory() + "/control";
  const bool is_usable = path.starts_with('/') && path.size() < sizeof(sockaddr_un::sun_path);
  return is_usable ? path : std::string{};
}

void nsd_process::stop() {
  const auto first = read_nsd_process_id(process_id_file());
  if (first && instances::is_alive(*first)) {
    instances::begin_kill(*first, SIGTERM);
    instances::wait_until_ended(*first, nsd_exit_timeout_ms);
  }
  const auto left = nsd_processes_with(writable_directory() + "/log");
  for (const auto& process : left) instances::begin_kill(process, SIGKILL);
  for (const auto& process : left) instances::wait_until_ended(process, nsd_exit_timeout_ms);
  ::unlink(process_id_file().c_str());
}

status nsd_process::start() {
  const auto own = writable_directory();
  const auto* user = ::getpwnam("nsd");
  std::error_code failed;
  std::filesystem::create_directories(own, failed);
  if (failed || user == nullptr || ::chown(own.c_str(), user->pw_uid, user->pw_gid) != 0)
    return fail(errc::refused, "Failed to create " + own + " for the user nsd: " +
                                   (failed ? failed.message() : std::strerror(errno)));
  for (const char* name : {"/pid", "/log"}) ::unlink((own + name).c_str());
  const auto started = host::run_program({"nsd", "-c", config_file()}, nsd_timeout, "nsd");
  const auto mark = started ? wait_for_nsd_pid(own + "/pid") : std::nullopt;
  if (!mark)
    return fail(errc::refused,
                "The DNS server does not start; check core.dns_address: " +
                    (started ? end_of_nsd_log(own + "/log") : started.error().detail));
  return storage::write_passing_file(process_id_file(),
                                     std::to_string(mark->pid) + " " + mark->since + "\n");
}

status nsd_process::check_clauses(const std::string& clauses) const {
  const auto file = directory_ + "/check.conf";
  MUSTER_TRY(storage::write_passing_file(file, clauses));
  const auto checked = host::run_program({"nsd-checkconf", file}, nsd_timeout, "nsd");
  ::unlink(file.c_str());
  return checked ? ok() : status(checked.error());
}

bool nsd_process::reconfigure() const {
  // nsd reads the configuration file again after it has dropped root privileges. The file holds the
  // TSIG secrets, so only nsd's group may read it.
  const auto* user = ::getpwnam("nsd");
  if (control_socket().empty() || user == nullptr ||
      ::chown(config_file().c_str(), 0, user->pw_gid) != 0 ||
      ::chmod(config_file().c_str(), 0640) != 0)
    return false;
  const auto answer =
      host::run_program({"nsd-control", "-c", config_file(), "reconfig"}, nsd_timeout, "nsd");
  return answer && answer->ends_with("ok");  // nsd-control exits with 0 even after an error
}

status nsd_process::serve(const std::string& address, const std::string& zones,
                          bool has_new_files) {
  const auto server = nsd_server_clauses(address, writable_directory(), control_socket());
  MUSTER_TRY(server);
  const auto config = *server + zones;
  const auto old_config = nsd_file_text(config_file());
  const auto mark = read_nsd_process_id(process_id_file());
  bool keeps_running = mark && instances::is_alive(*mark) && old_config.starts_with(*server);
  if (config != old_config) {
    if (auto valid = check_clauses(config); !valid)
      return fail(errc::refused,
                  "The DNS server keeps its previous configuration: " + valid.error().detail);
    MUSTER_TRY(storage::write_passing_file(config_file(), config));
    keeps_running = keeps_running && reconfigure();
  }
  if (!keeps_running) {
    stop();
    return start();
  }
  if (has_new_files) instances::begin_kill(*mark, SIGHUP);
  return ok();
}

}  // namespace muster::networks
