#pragma once

namespace muster::host {

struct required_program {
  const char* name;              ///< the name of a system program, or the path of a file
  const char* version_argument;  ///< null if the program is not to be run
  const char* package;
  const char* purpose;
};

/// The programs and files that every server needs. `muster doctor` and the maintenance step
/// `health` check them.
inline constexpr required_program required_programs[]{
    {"/usr/share/lxc/config/common.conf", nullptr, "lxc", "containers"},
    {"mount", "--version", "mount", "pools and disk devices"},
    {"ip", "-V", "iproute2", "networks"},
    {"bridge", "-V", "iproute2", "networks"},
    {"tc", "-V", "iproute2", "bandwidth limits"},
    {"nft", "--version", "nftables", "NAT, forwards and ACLs"},
    {"/etc/protocols", nullptr, "netbase", "protocol names in firewall rules"},
    {"dnsmasq", "--version", "dnsmasq-base", "DHCP and DNS"},
    {"dhcp_release", nullptr, "dnsmasq-utils", "networks of type ovn"},
    {"/usr/bin/sqfs2tar", "--version", "squashfs-tools-ng", "squashfs images"},
    {"/usr/bin/prlimit", "--version", "util-linux", "squashfs images"},
    {"/usr/bin/setpriv", "--version", "util-linux", "squashfs images"},
    {"/usr/bin/rsync", "--version", "rsync", "copies to and from other servers"}};

}  // namespace muster::host
