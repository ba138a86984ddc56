#include "actors/instances/devices/nic_scripts.hpp"

#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/instances/devices/routed.hpp"
#include "actors/instances/devices/wires.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

namespace muster::instances {

namespace {

constexpr const char* shell_head = "PATH=/usr/sbin:/usr/bin:/sbin:/bin\n";

nic_script script_of(const container& c, const nic& n) {
  return n.type == wire_type ? wire_script(c, n) : routed_script(n);
}

/// It gets the container's first process as LXC_PID. Programs cost more than what they do, hence
/// the batches. The end of its last run can still be there.
std::string shell_text(const nic& n, const nic_script& s) {
  const auto batch = [](const std::string& program, const std::string& lines,
                        const char* then = "") {
    return lines.empty() ? lines : program + " -batch - <<'END'" + then + "\n" + lines + "END\n";
  };
  const std::string ip_inside = "nsenter --net=/proc/$LXC_PID/ns/net ip";
  return std::string("set -e\n") + shell_head + "pair() { ip link add dev " + n.host_name + " " +
         s.of_end + " type veth peer name " + n.name + " address " + n.hwaddr + " mtu " + s.mtu +
         " netns $LXC_PID; }\npair 2>/dev/null || { ip link del dev " + n.host_name +
         " 2>/dev/null || :; pair; }\n" + "cd /proc/sys/net\n" + s.settings +
         batch("ip", "link set dev " + n.host_name + " up\n" + s.outside) +
         batch(ip_inside, "link set dev " + n.name + " up\n" + s.inside) +
         batch(ip_inside + " -force", s.tried, " 2>/dev/null || :");
}

/// Gives the file; what undoes it lies beside it. A shell reads its path, so the name of the
/// device, which can be any text, is no part of it.
result<std::string> write_script(const container& c, const nic& n, const nic_script& s) {
  if (!s.network.empty() && !is_network(s.network))
    return fail(errc::unavailable,
                "the network \"" + n.link + "\" is not there yet on this member");
  const auto file = container_directory(c.data_dir, c.id) + "/" + n.type + "." +
                    sha256_hex(n.device).substr(0, 16);
  auto written = storage::write_passing_file(file, shell_text(n, s));
  if (written && !s.undo.empty())
    written = storage::write_passing_file(file + ".end", shell_head + s.undo);
  return written ? result<std::string>(file) : written.error();
}

status run_at_end(const nic_script& s, const command_words& command) {
  return s.network.empty() ? run(command) : run_in(s.network, command);
}

}  // namespace

bool has_script(const nic& n) { return n.type == wire_type || n.type == routed_type; }

result<lxc_lines> script_lines(const container& c) {
  lxc_lines all;
  for (const auto& n : c.nics) {
    if (!has_script(n)) continue;
    const auto s = script_of(c, n);
    const auto file = write_script(c, n, s);
    if (!file) return file.error();
    const auto enter = s.network.empty() ? "" : "/usr/bin/nsenter '--net=" + s.network + "' ";
    all.emplace_back("lxc.hook.start-host", enter + "/bin/sh '" + *file + "'");
    if (!s.undo.empty()) all.emplace_back("lxc.hook.post-stop", "/bin/sh '" + *file + ".end'");
  }
  return all;
}

status plug_by_script(const container& c, const nic& n, pid_t init) {
  const auto s = script_of(c, n);
  const auto file = write_script(c, n, s);
  if (!file) return file.error();
  return run_at_end(s, {"env", "LXC_PID=" + std::to_string(init), "sh", *file});
}

status unplug_by_script(const container& c, const nic& n) {
  const auto s = script_of(c, n);
  if (!s.undo.empty()) (void)run({"sh", "-c", shell_head + s.undo}).ok();
  return run_at_end(s, {"ip", "link", "del", "dev", n.host_name});
}

}  // namespace muster::instances
