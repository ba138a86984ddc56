#include "actors/networks/bgp/bird_process.hpp"

#include "actors/host/process/process.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"

#include <cstring>
#include <filesystem>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::networks {

namespace {

/// The leader waits one second for a member's status.
constexpr std::chrono::milliseconds session_query_timeout{700};

/// Returns the id of the user "bird", whom Debian's package creates.
std::optional<uid_t> bird_user() {
  passwd entry{};
  passwd* found = nullptr;
  std::array<char, 4096> buffer{};
  ::getpwnam_r("bird", &entry, buffer.data(), buffer.size(), &found);
  return found ? std::optional(found->pw_uid) : std::nullopt;
}

}  // namespace

bird_process::bird_process(const std::string& data_dir)
    : directory_(data_dir + paths::bgp),
      socket_(directory_ + "/run/socket"),
      pid_file_(data_dir + paths::bird_pid),
      program_(pid_file_) {}

status bird_process::load(const std::string& config) const {
  const auto user = bird_user();
  if (!user || !host::has_program("bird"))
    return fail(errc::refused, "BIRD is missing: install the Debian package bird2");
  const auto file = directory_ + "/bird.conf";
  std::error_code failed;
  std::filesystem::create_directories(directory_ + "/run", failed);
  if (failed)
    return fail(errc::refused, "Failed to create " + directory_ + ": " + failed.message());
  MUSTER_TRY(storage::write_passing_file(file, config));
  for (const auto& [path, owner, mode] :
       {std::tuple<std::string, uid_t, mode_t>{directory_ + "/..", 0, 0711},
        {directory_, 0, 0711},
        {directory_ + "/run", *user, 0700},
        {file, *user, 0400}})
    if (::chown(path.c_str(), owner, 0) != 0 || ::chmod(path.c_str(), mode) != 0)
      return fail(errc::refused,
                  "Failed to give BIRD access to " + path + ": " + std::strerror(errno));
  if (!is_running())
    return program_.start(
        {}, {"bird", "-u", "bird", "-g", "bird", "-c", file, "-s", socket_, "-P", pid_file_});
  const auto reply = host_net::output_of({}, {"birdc", "-s", socket_, "configure"});
  MUSTER_TRY(reply);
  // The exit code of birdc 2.0 does not tell whether the command has succeeded.
  return reply->find("\nReconfigur") != std::string::npos
             ? ok()
             : fail(errc::refused, "BIRD has refused its configuration: " + *reply);
}

status bird_process::remove() const {
  MUSTER_TRY(program_.stop());
  std::error_code failed;
  std::filesystem::remove_all(directory_, failed);
  return failed ? fail(errc::refused, "Failed to delete " + directory_ + ": " + failed.message())
                : ok();
}

std::vector<bgp_session> bird_process::sessions(const bgp_speaker& speaker) const {
  std::vector<bgp_session> all;
  if (speaker.peers.empty()) return all;
  const auto reply = is_running() ? host::run_program({"birdc", "-s", socket_, "show", "protocols"},
                                                      session_query_timeout)
                                  : fail(errc::unavailable, "BIRD is not running");
  all.reserve(speaker.peers.size());
  for (const auto& peer : speaker.peers)
    all.push_back(reply
                      ? parse_session(peer, *reply)
                      : bgp_session{peer, is_running() ? "Unknown" : "Idle", reply.error().detail});
  return all;
}

}  // namespace muster::networks
