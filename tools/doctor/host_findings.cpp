#include "schemas/basic/architectures.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/shared_pools.hpp"
#include "tools/doctor/findings.hpp"

#include <algorithm>
#include <sstream>

namespace muster::doctor {

namespace {

std::string set_sysctl(const std::string& name, const std::string& value) {
  const auto file = "/etc/sysctl.d/90-muster-" + name + ".conf";
  return "echo " + name + "=" + value + " > " + file + " && sysctl -p " + file;
}

std::string add_boot_parameters(const std::string& topic, const std::string& parameters) {
  return "echo 'GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX " + parameters +
         "\"' > /etc/default/grub.d/muster-" + topic + ".cfg && update-grub  # then reboot";
}

constexpr const char* install_kernel =
    "apt-get install linux-image-$(dpkg --print-architecture)  # Ubuntu: linux-generic; then "
    "reboot";

bool has_sysctl(const kernel_facts& kernel, const std::string& name, const std::string& value) {
  const auto found = kernel.sysctls.find(name);
  return found != kernel.sysctls.end() && found->second == value;
}

finding kernel_version(const kernel_facts& kernel) {
  std::pair<unsigned, unsigned> version;
  char dot = 0;
  const auto running = "Linux " + kernel.release + " on " + kernel.architecture;
  if (!(std::istringstream(kernel.release) >> version.first >> dot >> version.second))
    return {level::unchecked, "kernel.version", running + " has no version number"};
  if (version >= std::pair{5U, 12U}) return {level::ok, "kernel.version", running};
  return {level::error, "kernel.version", running + " lacks mount_setattr, which came with 5.12",
          install_kernel};
}

finding kernel_module(const kernel_facts& kernel, const kernel_feature& feature) {
  const std::string name = feature.module;
  const auto check = "kernel." + name;
  const auto needed = std::string("; it is needed for ") + feature.purpose;
  const auto severity = feature.is_required ? level::error : level::note;
  if (kernel.built_in.contains(name)) return {level::ok, check, "built in"};
  if (kernel.loaded.contains(name)) return {level::ok, check, "loaded"};
  if (!kernel.on_disk && !kernel.is_monolithic)
    return {level::unchecked, check,
            "not loaded, and /lib/modules has no list of this kernel's modules" + needed,
            "modprobe " + name};
  if (!kernel.on_disk || !kernel.on_disk->contains(name))
    return {severity, check, "the running kernel has no module " + name + needed,
            name == "wireguard" ? "apt-get install wireguard-go" : install_kernel};
  if (has_sysctl(kernel, "kernel.modules_disabled", "1"))
    return {severity, check, "not loaded, and kernel.modules_disabled forbids loading it" + needed,
            "echo " + name + " >> /etc/modules-load.d/muster.conf  # then reboot"};
  if (const auto why = kernel.load_errors.find(name); why != kernel.load_errors.end())
    return {severity, check, "would not load (" + why->second + ")" + needed,
            "apt-get install kmod && modprobe --ignore-install " + name};
  return {level::ok, check, "loadable"};
}

finding user_namespaces(const facts& seen) {
  const char* check = "kernel.user-namespaces";
  const auto& tried = seen.kernel.user_namespace;
  if (has_sysctl(seen.kernel, "user.max_user_namespaces", "0"))
    return {level::error, check,
            "user.max_user_namespaces is 0, so unprivileged containers cannot start",
            set_sysctl("user.max_user_namespaces", "65536")};
  if (tried.how == attempt::outcome::worked) return {level::ok, check, "can be created"};
  if (!seen.kernel.sysctls.contains("user.max_user_namespaces") &&
      tried.how == attempt::outcome::failed)
    return {level::error, check, "the kernel has no user namespaces: " + tried.reason,
            install_kernel};
  if (!seen.is_root || tried.how == attempt::outcome::not_tried)
    return {level::unchecked, check, "this user cannot create one, but root may: " + tried.reason,
            rerun_as_root};
  return {level::error, check,
          "root cannot create one (" + tried.reason + "); is this host a restricted container?",
          "incus config set NAME security.nesting=true  # on the outer host; Docker: --privileged"};
}

/// Adds findings for the Debian and Ubuntu sysctls that restrict user namespaces. Neither restricts
/// a process with CAP_SYS_ADMIN, such as a musterd that root has started.
void add_user_namespace_restrictions(const facts& seen, findings& to) {
  const std::string effect =
      "only processes with CAP_SYS_ADMIN may use new user namespaces; this affects musterd only if "
      "it does not run as root";
  const std::string of_debian = "kernel.unprivileged_userns_clone";
  if (has_sysctl(seen.kernel, of_debian, "0"))
    to.push_back({level::note, of_debian, effect, set_sysctl(of_debian, "1")});
  const std::string of_ubuntu = "kernel.apparmor_restrict_unprivileged_userns";
  if (!has_sysctl(seen.kernel, of_ubuntu, "1")) return;
  if (seen.apparmor.is_userns_profile_loaded)
    to.push_back({level::ok, of_ubuntu, "the profile muster-userns exempts the packaged musterd"});
  else
    to.push_back({level::note, of_ubuntu, "without the profile muster-userns, " + effect,
                  "ln -sf /usr/share/muster/apparmor/muster-userns /etc/apparmor.d/ && "
                  "apparmor_parser -r -W /etc/apparmor.d/muster-userns"});
}

finding kvm(const kernel_facts& kernel) {
  const char* check = "kernel.kvm";
  constexpr unsigned writable_by_others = 022;
  if (kernel.architecture != architectures::of_virtual_machines)
    return {level::ok, check, "not needed: virtual machines run on x86_64 only"};
  if (!kernel.kvm_mode)
    return {
        level::note, check, "/dev/kvm is missing, so virtual machines get no hardware acceleration",
        "modprobe kvm_intel || modprobe kvm_amd  # needs virtualisation enabled in the firmware"};
  if ((*kernel.kvm_mode & writable_by_others) == 0)
    return {level::note, check, "only root may open /dev/kvm, and QEMU does not run as root",
            "groupadd -fr kvm && chgrp kvm /dev/kvm && chmod 660 /dev/kvm"};
  if (kernel.kvm.how == attempt::outcome::worked)
    return {level::ok, check, "musterd has booted firmware with KVM"};
  if (kernel.kvm.how == attempt::outcome::failed)
    return {level::note, check, "musterd cannot use KVM: " + kernel.kvm.reason,
            "apt-get install qemu-system-x86 qemu-utils ovmf  # in a VM, also enable nested "
            "virtualisation"};
  return {level::unchecked, check,
          "/dev/kvm exists, but only a running musterd tests whether it works"};
}

finding cgroups(const cgroup_facts& groups) {
  const char* check = "cgroups";
  if (groups.version == 0)
    return {level::error, check, "no cgroup file system is mounted at /sys/fs/cgroup",
            "mount -t cgroup2 cgroup2 /sys/fs/cgroup"};
  std::string missing;
  std::string parameters;
  for (const auto& name :
       units::words(groups.version == 2 ? "cpu,cpuset,io,memory,pids"
                                        : "blkio,cpu,cpuset,devices,freezer,memory,pids"))
    if (!groups.controllers.contains(name)) {
      missing += (missing.empty() ? "" : ", ") + name;
      parameters += (parameters.empty() ? "cgroup_enable=" : " cgroup_enable=") + name;
    }
  const auto version = "cgroup v" + std::to_string(groups.version);
  if (!missing.empty())
    return {level::warning, check,
            version + " lacks the controllers " + missing +
                ", so their limits cannot be enforced. Remove any cgroup_disable= from the "
                "kernel's command line",
            add_boot_parameters("controllers", parameters)};
  if (groups.version == 2) return {level::ok, check, version + " with all needed controllers"};
  return {level::note, check,
          version + " has all needed controllers, but containers with a recent systemd need v2",
          add_boot_parameters("cgroup2", "systemd.unified_cgroup_hierarchy=1")};
}

finding apparmor(const apparmor_facts& seen) {
  const char* check = "apparmor";
  if (!seen.is_enabled)
    return {level::note, check, "AppArmor is not enabled, so containers run without a profile",
            "apt-get install apparmor && " +
                add_boot_parameters("apparmor", "apparmor=1 security=apparmor")};
  if (!seen.is_profile_loaded)
    return {level::unchecked, check, "AppArmor is enabled, but its list of profiles cannot be read",
            rerun_as_root};
  if (*seen.is_profile_loaded) return {level::ok, check, "the profile muster-container is loaded"};
  const std::string file = "/etc/apparmor.d/muster-container";
  return {level::warning, check,
          "the profile muster-container is not loaded, so systemd may fail in containers",
          seen.has_profile_file
              ? "apt-get install apparmor && apparmor_parser -r -W " + file
              : "install -m 644 deploy/package/muster-container " + file +
                    " && apparmor_parser -r -W " + file + "  # in muster's sources"};
}

finding installed_program(const program_facts& seen) {
  const std::string name = seen.what.name;
  const std::string package = seen.what.package;
  const auto check = "program." + (seen.what.version_argument || !name.starts_with('/')
                                       ? name.substr(name.rfind('/') + 1)
                                       : package);
  const auto needed = std::string("; it is needed for ") + seen.what.purpose;
  if (!seen.is_installed)
    return {seen.what.is_required ? level::error : level::note, check,
            name + " is missing" + needed, "apt-get install " + package};
  if (!seen.version_output && seen.version_output.error().code == errc::timed_out)
    return {level::unchecked, check, "installed, but it did not report its version in time"};
  if (!seen.version_output)
    return {seen.what.is_required ? level::error : level::warning, check,
            "the program does not run (" + seen.version_output.error().detail + ")" + needed,
            "apt-get install --reinstall " + package};
  const auto version = version_in(*seen.version_output);
  return {level::ok, check, version.empty() ? "installed" : "version " + version};
}

/// Returns the commands that create a btrfs pool, or that move an instance to an existing one.
std::string use_btrfs_pool(const facts& seen) {
  const auto existing = std::ranges::find(seen.pools, "btrfs", &pool_facts::driver);
  if (existing != seen.pools.end())
    return "incus move INSTANCE --storage " + shell_word(existing->name) + "  # for each instance";
  if (!seen.cluster.is_clustered)
    return "incus storage create fast btrfs size=50GiB  # then use it for instances";
  std::string without_witnesses;
  for (const auto& name : seen.cluster.other_witnesses)
    without_witnesses += " | grep -vxFe " + shell_word(name);
  return "for m in $(incus cluster list -f csv | cut -d, -f1" + without_witnesses +
         "); do incus storage create fast btrfs size=50GiB --target $m; done && incus storage "
         "create fast btrfs  # then use it for instances";
}

finding replica_suitability(const facts& seen, const pool_facts& pool, const std::string& check) {
  if (!pool.error.empty()) return {level::unchecked, check, pool.error};
  if (pool.driver == "tmpfs")
    return {level::note, check, "instances in a tmpfs pool cannot have replicas",
            use_btrfs_pool(seen)};
  if (pool.has_volume_driver)
    return {level::ok, check,
            "the " + pool.driver +
                (is_shared_driver(pool.driver) ? " pool is shared, and needs no replicas"
                                               : " pool suits replicas")};
  if (pool.shares_blocks)
    return {level::ok, check, pool.path + " is on btrfs or XFS, which suits replicas"};
  const auto slow =
      "replicas are synced at most every " + std::to_string(pool.slow_interval_s) + " s";
  if (pool.timestamps_show_all_writes)
    return {
        level::note, check,
        pool.path + " is on ext4: " + slow + ", and large files that keep changing prevent a sync",
        use_btrfs_pool(seen)};
  return {level::warning, check,
          pool.path + " is not on ext4, XFS or btrfs: " + slow + ", and each sync reads every file",
          use_btrfs_pool(seen)};
}

finding idmapped_mounts(const facts& seen, const pool_facts& pool, const std::string& check) {
  if (pool.driver == "cephfs") {
    std::pair<int, int> version;
    char dot = 0;
    std::istringstream(seen.kernel.release) >> version.first >> dot >> version.second;
    const auto text =
        "unprivileged containers need Linux 6.7 for cephfs volumes, and this server runs " +
        seen.kernel.release;
    if (version >= std::pair(6, 7))
      return {level::note, check,
              text +
                  ". They also need the Ceph feature has_owner_uidgid, or else the module option "
                  "ceph.enable_unsafe_idmap=1",
              "ceph fs feature ls"};
    return {level::error, check, text,
            "apt install -t bookworm-backports linux-image-$(dpkg --print-architecture)  # then "
            "reboot"};
  }
  const auto& tried = pool.idmapped_mount;
  if (tried.how == attempt::outcome::worked)
    return {level::ok, check, pool.path + " supports idmapped mounts"};
  if (tried.how == attempt::outcome::not_tried)
    return {level::unchecked, check, "no idmapped mount was tried: " + tried.reason,
            seen.is_root ? "" : rerun_as_root};
  return {level::error, check,
          pool.path + " does not support idmapped mounts (" + tried.reason +
              "), which unprivileged containers need",
          "mount DEVICE " + shell_word(pool.path) +
              "  # a disk with ext4, XFS or btrfs; first stop musterd and copy the files to it"};
}

}  // namespace

findings evaluate_host(const facts& seen) {
  if (seen.cluster.is_witness)
    return {{level::note, "witness",
             "a witness runs no instances, so its kernel, programs and pools are not checked", ""}};
  findings all{kernel_version(seen.kernel), user_namespaces(seen)};
  add_user_namespace_restrictions(seen, all);
  for (const auto& feature : kernel_features()) all.push_back(kernel_module(seen.kernel, feature));
  all.insert(all.end(), {kvm(seen.kernel), evaluate_subordinate_ids(seen.ids),
                         cgroups(seen.cgroups), apparmor(seen.apparmor)});
  for (const auto& one : seen.programs) all.push_back(installed_program(one));
  for (const auto& pool : seen.pools) {
    const auto prefix = pool.name.empty() ? "data-dir" : "pool." + pool.name;
    for (const auto& [program, package] : pool.missing_programs)
      all.push_back(
          {level::error, prefix + "." + program,
           program + " is missing: the " + pool.driver + " driver needs the package " + package,
           "apt-get install " + package.substr(0, package.find(','))});
    all.push_back(idmapped_mounts(seen, pool, prefix + ".idmap"));
    all.push_back(replica_suitability(seen, pool, prefix + ".replicas"));
  }
  return all;
}

}  // namespace muster::doctor
