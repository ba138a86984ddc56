#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

/// What `muster doctor` has observed. A missing value or a failure means "could not be observed".
namespace muster::doctor {

/// The result of trying something.
struct attempt {
  enum class outcome { not_tried, worked, failed };
  outcome how = outcome::not_tried;
  std::string reason{};  ///< why it failed or was not tried
};

struct kernel_feature {
  const char* module;
  const char* config;  ///< its option without "CONFIG_"
  bool is_required;
  const char* purpose;
};
/// Returns the kernel features that musterd uses.
std::span<const kernel_feature> kernel_features();

struct kernel_facts {
  std::string release;
  std::string architecture;
  std::set<std::string> loaded{};                  ///< names in /sys/module
  std::set<std::string> built_in{};                ///< by modules.builtin or the configuration
  std::optional<std::set<std::string>> on_disk{};  ///< by modules.dep
  bool is_monolithic = false;  ///< its configuration says that it has no modules
  std::map<std::string, std::string> load_errors{};  ///< why a module on disk would not load
  std::map<std::string, std::string> sysctls{};      ///< those that exist, by dotted name
  attempt user_namespace{};
  std::optional<unsigned> kvm_mode{};  ///< permissions of /dev/kvm, if it exists
  attempt kvm{};                       ///< as the running musterd reports it
};

struct id_facts {
  result<std::string> subuid = std::string{};  ///< the file's text; empty if it does not exist
  result<std::string> subgid = std::string{};
  unsigned granted = 0;  ///< how many ids musterd would use; 0: none
};

struct cgroup_facts {
  int version = 0;  ///< 0: none is mounted
  std::set<std::string> controllers{};
};

struct apparmor_facts {
  bool is_enabled = false;
  std::optional<bool> is_profile_loaded{};
  bool has_profile_file = false;
  bool is_userns_profile_loaded = false;  ///< muster-userns, for Ubuntu
};

struct program {
  const char* name;              ///< searched where musterd searches, unless it is an absolute path
  const char* version_argument;  ///< null: it is not run
  const char* package;
  bool is_required;
  const char* purpose;
};
/// Returns the programs and files that musterd uses on a host of this architecture.
std::vector<program> programs_for(const std::string& architecture);

struct program_facts {
  program what;
  bool is_installed = false;
  result<std::string> version_output = std::string{};
};

struct pool_facts {
  std::string name{};  ///< empty: the data directory, as there is no pool yet
  std::string driver{};
  std::string path{};
  std::string error{};  ///< why the file system could not be inspected
  bool shares_blocks = false;
  bool timestamps_show_all_writes = false;
  std::int64_t slow_interval_s = 0;  ///< the shortest interval without shared blocks
  attempt idmapped_mount{};
};

enum class daemon_state { absent, stopped, inaccessible, silent, running };

struct port_facts {
  enum class state { free, served, in_use, foreign_address, wildcard, unreachable, unknown };
  std::string address{};
  state tcp = state::unknown;
  std::string reason{};
  bool is_udp_in_use = false;
  std::string alternative{};  ///< an address of this host whose port is free
};

struct clock_offset {
  std::int64_t ms = 0;  ///< positive: the other clock is ahead
  std::int64_t uncertainty_ms = 0;
};

struct peer_facts {
  std::string name{};
  std::string address{};
  std::string port{};
  status api = ok();        ///< errc::forbidden: it has another certificate
  bool is_refused = false;  ///< nothing listens on the port
  std::optional<clock_offset> clock{};
  std::optional<unsigned> route_mtu{};  ///< of this host's route to it
  result<unsigned> path_mtu = fail(errc::unavailable, "the member is not reachable");
};

struct overlay_facts {
  std::string name;
  std::string project;
  unsigned mtu = 0;
  bool is_encrypted = false;
  /// Returns how many bytes the tunnel adds to a packet.
  [[nodiscard]] unsigned overhead() const { return is_encrypted ? 150 : 70; }
};
/// The path MTU that an overlay network needs with its default settings.
inline constexpr unsigned usual_path_mtu = 1500;

struct cluster_facts {
  daemon_state daemon = daemon_state::absent;
  std::vector<std::string> failed_queries{};  ///< what musterd was asked and did not answer
  bool has_token = false;
  bool is_clustered = false;
  bool has_quorum = true;
  std::string expired_token_of{};  ///< the name in a join token that has expired
  port_facts port{};
  std::vector<peer_facts> peers{};
  std::vector<overlay_facts> overlays{};
  bool are_tunnels_probed = false;             ///< musterd probes them, and its warnings were read
  std::vector<std::string> tunnel_warnings{};  ///< about tunnels from or to this member
};

struct facts {
  bool is_root = false;
  kernel_facts kernel{};
  id_facts ids{};
  cgroup_facts cgroups{};
  apparmor_facts apparmor{};
  std::vector<program_facts> programs{};
  std::optional<bool> is_clock_synchronised{};
  std::vector<pool_facts> pools{};
  cluster_facts cluster{};
};

}  // namespace muster::doctor
