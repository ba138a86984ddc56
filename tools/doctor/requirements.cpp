#include "actors/host/required_programs.hpp"
#include "schemas/basic/architectures.hpp"
#include "tools/doctor/facts.hpp"

#include <ranges>

namespace muster::doctor {

std::span<const kernel_feature> kernel_features() {
  static constexpr kernel_feature all[]{
      {"veth", "VETH", true, "network interfaces of containers"},
      {"bridge", "BRIDGE", true, "managed networks"},
      {"vxlan", "VXLAN", true, "networks of type ovn"},
      {"nf_tables", "NF_TABLES", true, "NAT, forwards and ACLs"},
      {"overlay", "OVERLAY_FS", false, "containers that share their image's files"},
      {"br_netfilter", "BRIDGE_NETFILTER", false, "ACLs on bridges"},
      {"macvlan", "MACVLAN", false, "macvlan networks and uplinks"},
      {"8021q", "VLAN_8021Q", false, "VLANs"},
      {"wireguard", "WIREGUARD", false, "encrypted networks without wireguard-go"},
      {"tun", "TUN", false, "network interfaces of virtual machines"},
      {"btrfs", "BTRFS_FS", false, "btrfs pools"}};
  return all;
}

std::vector<program> programs_for(const std::string& architecture) {
  std::vector<program> all{
      {"modprobe", "--version", "kmod", false, "loading kernel modules"},
      {"ping", "-V", "iputils-ping", false, "probes of tunnels and of the path MTU"},
      {"lxcfs", "--version", "lxcfs", false, "showing limits inside containers"},
      {"btrfs", "--version", "btrfs-progs", false, "btrfs pools"},
      {"mkfs.btrfs", "--version", "btrfs-progs", false, "btrfs pools"},
      {"losetup", "--version", "mount", false, "resizing btrfs pools on loop files"},
      {"keepalived", "--version", "keepalived", false, "shared addresses of forwards"},
      {"wg", "--version", "wireguard-tools", false, "encrypted networks"},
      {"bird", "--version", "bird2", false, "BGP"},
      {"nsd", "-v", "nsd", false, "network zones"},
      {"restic", "version", "restic", false, "off-site backups"},
      {"lego", "--version", "lego", false, "certificates from an ACME service"},
      {"skopeo", "--version", "skopeo", false, "OCI images"},
      {"umoci", "--version", "umoci", false, "OCI images"},
      {"/usr/bin/tini-static", "--version", "tini", false, "application containers"}};
  for (const auto& one : host::required_programs | std::views::reverse)
    all.insert(all.begin(), {one.name, one.version_argument, one.package, true, one.purpose});
  if (architecture == architectures::of_virtual_machines)
    all.insert(
        all.end(),
        {{"/usr/bin/qemu-system-x86_64", "--version", "qemu-system-x86", false, "virtual machines"},
         {"qemu-img", "--version", "qemu-utils", false, "virtual machines"},
         {"/usr/bin/swtpm", "--version", "swtpm", false, "TPMs of virtual machines"},
         {"/usr/share/OVMF", nullptr, "ovmf", false, "virtual machines"}});
  return all;
}

}  // namespace muster::doctor
