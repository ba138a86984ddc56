#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

/// The observations of `muster doctor`. A missing value or a failure means that the fact could not
/// be observed.
namespace muster::doctor {

/// The result of an active test, such as creating a user namespace.
struct attempt {
  enum class outcome { not_tried, worked, failed };
  outcome how = outcome::not_tried;
  std::string reason{};  ///< why the test failed or was not run
};

struct kernel_feature {
  const char* module;
  const char* config;  ///< the kernel configuration option, without "CONFIG_"
  bool is_required;
  const char* purpose;
};
/// Returns the kernel features that musterd uses.
std::span<const kernel_feature> kernel_features();

struct kernel_facts {
  std::string release;
  std::string architecture;
  std::set<std::string> loaded{};  ///< the modules listed in /sys/module
  /// The modules that modules.builtin or the kernel configuration lists as built in.
  std::set<std::string> built_in{};
  std::optional<std::set<std::string>> on_disk{};  ///< the modules listed in modules.dep
  bool is_monolithic = false;  ///< the kernel is configured without support for loadable modules
  std::map<std::string, std::string> load_errors{};  ///< why a module on disk would not load
  /// The values of the relevant sysctls that exist, by their dotted names.
  std::map<std::string, std::string> sysctls{};
  attempt user_namespace{};
  std::optional<unsigned> kvm_mode{};  ///< permissions of /dev/kvm, if it exists
  attempt kvm{};                       ///< whether KVM works, as reported by the running musterd
};

struct id_facts {
  /// The content of /etc/subuid; empty if the file does not exist.
  result<std::string> subuid = std::string{};
  result<std::string> subgid = std::string{};
  unsigned granted = 0;  ///< how many subordinate ids musterd would use; 0 if root has no range
};

struct cgroup_facts {
  int version = 0;  ///< the cgroup version, 1 or 2; 0 if no cgroup file system is mounted
  std::set<std::string> controllers{};
};

struct apparmor_facts {
  bool is_enabled = false;
  std::optional<bool> is_profile_loaded{};
  bool has_profile_file = false;
  /// Whether the profile muster-userns, which Ubuntu needs, is loaded.
  bool is_userns_profile_loaded = false;
};

struct program {
  /// An absolute path, or a program name that is searched in the same directories as musterd does.
  const char* name;
  /// The argument that prints the version. If null, the program is not run.
  const char* version_argument;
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
  std::string name{};  ///< the pool's name; empty for the data directory, if no pool exists yet
  std::string driver{};
  std::string path{};
  std::string error{};  ///< why the file system could not be inspected
  bool shares_blocks = false;
  bool timestamps_show_all_writes = false;
  /// The shortest interval between replica syncs on a file system without reflinks.
  std::int64_t slow_interval_s = 0;
  attempt idmapped_mount{};
  bool has_volume_driver = false;
  string_map missing_programs{};  ///< the Debian package of each missing program of the driver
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
  std::int64_t ms = 0;  ///< positive if the other member's clock is ahead
  std::int64_t uncertainty_ms = 0;
};

struct peer_facts {
  std::string name{};
  std::string address{};
  std::string port{};
  /// Whether the member's API answers. errc::forbidden means that it has an unexpected certificate.
  status api = ok();
  bool is_refused = false;  ///< the connection was refused, as nothing listens on the port
  std::optional<clock_offset> clock{};
  std::optional<unsigned> route_mtu{};  ///< the MTU of this host's route to the member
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
  /// A message for each query that musterd did not answer.
  std::vector<std::string> failed_queries{};
  bool has_token = false;
  bool is_clustered = false;
  bool is_witness = false;
  std::vector<std::string>
      other_witnesses{};  ///< the names of the other members that are witnesses
  bool has_quorum = true;
  std::string expired_token_of{};  ///< the member name in the join token, if the token has expired
  port_facts port{};
  std::vector<peer_facts> peers{};
  std::vector<overlay_facts> overlays{};
  /// Whether musterd probes the tunnels of overlay networks, and its warnings could be read.
  bool are_tunnels_probed = false;
  /// The warnings of musterd about tunnels from or to this member.
  std::vector<std::string> tunnel_warnings{};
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
