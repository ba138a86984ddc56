#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/drive.hpp"
#include "schemas/box/limits.hpp"
#include "schemas/box/nic.hpp"
#include "schemas/records.hpp"

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

/// An instance as one member runs it: its devices and limits are resolved for that member.
namespace muster::instances {

/// A device file that is created for a container.
struct device_node {
  bool is_block = false;
  /// Unless both numbers are set, those of the disk's `host_path` apply.
  std::optional<unsigned> major_number{};
  std::optional<unsigned> minor_number{};
  unsigned mode = 0;
  unsigned uid = 0;
  unsigned gid = 0;
  bool operator==(const device_node&) const = default;
  [[nodiscard]] bool has_numbers() const { return major_number && minor_number; }
};

enum class propagation_kind : unsigned char {
  unset,
  private_mount,
  shared,
  slave,
  unbindable,
  last = unbindable
};

/// How later mounts propagate between the host and a container: see mount(8).
struct mount_propagation {
  propagation_kind kind = propagation_kind::unset;
  bool is_recursive = false;
  bool operator==(const mount_propagation&) const = default;
};

/// A custom volume, a file or folder of this server, or a device of it, in a container.
struct disk {
  std::string device;
  std::string directory;  ///< of the volume; empty: it is not on this member
  std::string path;       ///< inside
  std::string host_path;  ///< instead of a volume
  std::string below{};    ///< folder that links in it may not lead out of; empty: they may
  bool is_read_only = false;
  bool is_recursive = false;          ///< with what is mounted below it
  bool is_shifted = false;            ///< owners are those that a privileged container would see
  bool is_required = true;            ///< else it is left out when it is not there
  std::optional<device_node> node{};  ///< set for a unix-char or unix-block device
  std::string owners{};               ///< of it that are others inside: lines of raw.idmap
  mount_propagation propagation{};
  /// Of the file system on a block device, as mount(8) takes them. Of a part of a volume: owner,
  /// group and mode of folders that are made for it.
  std::string options{};
  [[nodiscard]] bool is_in_memory() const {
    return host_path == "tmpfs:" || host_path == "tmpfs-overlay:";
  }
  bool operator==(const disk&) const = default;
};

/// Connections to `listen` go on to `connect`, on the other side of the container's border.
struct proxy {
  std::string device;
  std::string listen;
  std::string connect;
  bool listens_inside = false;
  /// The owner and mode of a listening Unix socket. The IDs are those of the side that listens.
  std::optional<unsigned> uid{};
  std::optional<unsigned> gid{};
  std::optional<unsigned> mode{};
  /// The user and group that connect.
  std::optional<unsigned> as_uid{};
  std::optional<unsigned> as_gid{};
  bool sends_proxy_header = false;  ///< uses the PROXY protocol
  bool is_nat = false;              ///< the firewall forwards the connections
  bool operator==(const proxy&) const = default;
};

/// What an interface gets from the DHCP server of its bridge.
struct reservation {
  std::string network;
  std::string device;
  std::string hwaddr;
  std::string address;     ///< IPv4; empty: one that is free
  std::string name;        ///< for DNS; empty: what it says itself
  std::string address6{};  ///< IPv6, where DHCP gives it
  std::string domain{};    ///< set: it takes no lease, and DNS is to know its name all the same
};

/// In place of a fingerprint: it began empty.
constexpr const char* no_image = "none";

/// The settings that only a container has.
struct container_part {
  container_limits limits{};
  std::vector<disk_bound> bounds{};
  std::uint64_t disk_size = 0;  ///< the quota of the root disk in bytes; 0 means no limit
  bool operator==(const container_part&) const = default;
};

/// The settings that only a VM has.
struct vm_part {
  vm_limits limits{};
  std::vector<drive> drives{};
  string_map boot_priorities{};  ///< by device
  /// The host devices that the VM has claimed. Each has a "kind" and an "address", and a USB device
  /// also has a "number": see `host_device`.
  device_map host_devices{};
  string_map nic_models{};  ///< `io.bus` of the NICs, by device
  std::string tpm{};        ///< the name of the TPM device
  /// The UUID that tells a guest that its disks have gone back in time.
  std::string generation_id{};
  /// The CPU of a VM that can be live-migrated, as MODEL,+FLAG,-FLAG. Set only for a start.
  std::string cpu_model{};
  /// The model was chosen by an operator, and also applies under emulation.
  bool is_cpu_model_configured = false;
  bool has_old_members = false;  ///< the VM may move to a member that runs an earlier release
  bool operator==(const vm_part&) const = default;

  /// Returns whether the VM had that disk device.
  bool remove_drive(const std::string& device) {
    return std::erase_if(drives, [&](const drive& one) { return one.device == device; }) != 0;
  }
};

/// An instance of either kind: the common settings, and the part of exactly one kind.
struct container {
  std::string data_dir;
  object_id id;
  std::string cluster;  ///< uuid; with the next two: whose files they are
  std::string uuid;     ///< of the instance
  std::uint64_t generation = 1;
  std::string host_name;
  std::string shown_name{};      ///< that people know it by on this server
  std::string image;             ///< fingerprint
  std::string tree;              ///< folder of its own files; empty: as it was created
  string_map config;             ///< with profiles laid under it
  std::string pool = "default";  ///< for its creation; later its directory tells
  std::vector<nic> nics;
  std::vector<disk> disks;
  std::vector<proxy> proxies{};
  std::vector<reservation> reservations{};
  process_limits limits{};
  std::uint64_t image_root_at = 0;  ///< where its root begins, if the image is of two files
  std::vector<std::string> related_images{};  ///< that have its first layer
  std::string architecture{};
  bool is_ephemeral = false;
  std::variant<container_part, vm_part> part{};

  [[nodiscard]] bool is_machine() const { return std::holds_alternative<vm_part>(part); }
  // These functions return null for an instance of the other kind.
  [[nodiscard]] const container_part* if_container() const {
    return std::get_if<container_part>(&part);
  }
  [[nodiscard]] container_part* if_container() { return std::get_if<container_part>(&part); }
  [[nodiscard]] const vm_part* if_vm() const { return std::get_if<vm_part>(&part); }
  [[nodiscard]] vm_part* if_vm() { return std::get_if<vm_part>(&part); }
};

/// An instance that is known to be a VM. It gives no access to the part of a container.
class virtual_machine : public container {
public:
  virtual_machine() { part = vm_part{}; }
  /// Uses the default VM part if `instance` has none. That happens in the cleanup after a deletion,
  /// when only the files show that the instance was a VM.
  explicit virtual_machine(container instance) : container(std::move(instance)) {
    if (!is_machine()) part = vm_part{};
  }
  [[nodiscard]] const vm_part& vm() const { return std::get<vm_part>(part); }
  [[nodiscard]] vm_part& vm() { return std::get<vm_part>(part); }

private:
  using container::if_container;
  using container::part;
};

/// How a container's root file system is stored: as an overlay on its image, or as a full copy. The
/// layout is chosen when the container is created.
enum class layout : unsigned char { overlay, copy, last = copy };

/// Configuration keys that musterd passes to muster-box: the comma-separated name servers and
/// search domains that an application container's networks would provide by DHCP.
inline constexpr const char* dhcp_name_servers_key = "volatile.dns.nameservers";
inline constexpr const char* dhcp_search_key = "volatile.dns.search";
/// Likewise; present if `instances.lxcfs.per_instance` is set.
inline constexpr const char* own_lxcfs_key = "volatile.lxcfs";

/// Seconds that it has to end by itself when its server or member goes out of service:
/// `boot.host_shutdown_timeout`.
int shutdown_patience_s(const string_map& config);

/// What people are told of a container that does not end.
inline std::string not_stopped_within(int seconds) {
  return "Failed shutting down instance, status is \"Running\": it has not stopped within " +
         std::to_string(seconds) + " s; use --force";
}

}  // namespace muster::instances
