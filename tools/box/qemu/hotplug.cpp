#include "tools/box/qemu/hotplug.hpp"

#include "actors/host/instance_devices/device_rules.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/box/nic_text.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/qemu/cdroms.hpp"
#include "tools/box/qemu/host_devices.hpp"
#include "tools/box/qemu/shares.hpp"
#include "tools/box/qemu/taps.hpp"

#include <deque>
#include <fcntl.h>
#include <linux/openat2.h>
#include <numeric>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <thread>

namespace muster::instances::vms {

namespace {

using namespace std::chrono_literals;

status with_device_name(const std::string& name, const status& how) {
  return how ? how : fail(how.error().code, "device \"" + name + "\": " + how.error().detail);
}

status apply_disk_rate_limits(qmp& to, const std::string& name, const vm_device& one) {
  const auto& [read, read_burst, read_seconds] = one.reads;
  const auto& [write, write_burst, write_seconds] = one.writes;
  const auto length = [](std::uint64_t seconds, std::uint64_t burst) -> std::uint64_t {
    return burst == 0 ? 1 : seconds;
  };
  const std::uint64_t none = 0;
  const bool is_virtio = value_in(one.attributes, "bus") == "virtio-blk";
  return to.execute("block_set_io_throttle",
                    {{"id", drive_id_of(name, one) + (is_virtio ? "/virtio-backend" : "")},
                     {"bps", none},
                     {"iops", none},
                     {"bps_rd", read.bytes},
                     {"bps_wr", write.bytes},
                     {"iops_rd", read.operations},
                     {"iops_wr", write.operations},
                     {"bps_rd_max", read_burst.bytes},
                     {"bps_rd_max_length", length(read_seconds, read_burst.bytes)},
                     {"bps_wr_max", write_burst.bytes},
                     {"bps_wr_max_length", length(write_seconds, write_burst.bytes)},
                     {"iops_rd_max", read_burst.operations},
                     {"iops_rd_max_length", length(read_seconds, read_burst.operations)},
                     {"iops_wr_max", write_burst.operations},
                     {"iops_wr_max_length", length(write_seconds, write_burst.operations)}});
}

status drop_backing(qmp& to, const std::string& name, const vm_device& one) {
  const auto id = backend_id_of(name, one);
  if (one.is_host_device() || uses_9p(one)) return ok();
  if (one.kind() == "nic") return to.execute("netdev_del", {{"id", id}});
  // QEMU releases the back end shortly after its device is gone.
  const auto is_removed = [&]() -> result<bool> {
    return (one.kind() == "share" ? to.execute("chardev-remove", {{"id", id}})
                                  : to.execute("blockdev-del", {{"node-name", id}}))
        .ok();
  };
  auto done = wait_until(is_removed, 5s, "timed out waiting for QEMU to release the disk");
  if (const auto thread = io_thread_of(name, one); done && !thread.empty())
    ignore_error(to.execute("object-del", {{"id", thread}}),
                 "a VM that an earlier release started has no I/O thread");
  return done;
}

/// Passes descriptors to QEMU, and returns their names as a list for `netdev_add`.
result<std::string> pass_all(qmp& to, const std::string& prefix,
                             const std::deque<storage::descriptor>& all) {
  std::string names;
  for (std::size_t n = 0; n < all.size(); ++n) {
    MUSTER_TRY(to.pass_descriptor(prefix + std::to_string(n), all[n].fd));
    names += (n == 0 ? "" : ":") + prefix + std::to_string(n);
  }
  return names;
}

status plug_nic(const hotplug_context& w, const nic& n, vm_device& one) {
  std::deque<storage::descriptor> queues;
  MUSTER_TRY(open_tap(w.c, n, nic_queues(one, w.base), queues));
  std::deque<storage::descriptor> workers;
  bool has_vhost = one.model().name == "virtio" && !w.base.is_basic;
  while (has_vhost && workers.size() < queues.size())
    has_vhost = workers.emplace_back(::open("/dev/vhost-net", O_RDWR | O_CLOEXEC)).fd >= 0;
  one.io_engine = has_vhost ? "vhost-net" : "qemu";
  const auto taps = pass_all(w.to, "tap", queues);
  const auto vhosts = taps && has_vhost ? pass_all(w.to, "vhost", workers) : taps;
  MUSTER_TRY(vhosts);
  arguments backend{{"type", "tap"}, {"id", backend_id_of(n.device, one)}, {"fds", *taps}};
  if (has_vhost)
    backend.insert(backend.end(), {{"vhost", true}, {"vhostforce", true}, {"vhostfds", *vhosts}});
  MUSTER_TRY(w.to.execute("netdev_add", backend));
  auto added = w.to.execute("device_add", nic_device(n.device, one, w.base));
  if (!added)
    ignore_error(drop_backing(w.to, n.device, one), "the caller gets the error of adding the NIC");
  return added && !n.is_connected ? set_link(w.to, n.device, one, false) : added;
}

status add_drive(const hotplug_context& w, const std::string& name, const vm_device& one) {
  const auto thread = io_thread_of(name, one);
  const auto id = "dev-" + backend_id_of(name, one);
  auto done = thread.empty()
                  ? ok()
                  : w.to.execute("object-add", {{"qom-type", "iothread"}, {"id", thread}});
  if (one.model().is_scsi_controller)
    done = w.to.execute("device_add", controller_device(name, one));
  MUSTER_TRY(done);
  done = w.to.execute("device_add", disk_device(name, one, w.base));
  if (done && one.place() == vm_place::usb)
    done = w.to.execute(
        "qom-set",
        {{"path", "/machine/peripheral/" + id}, {"property", "attached"}, {"value", true}});
  if (!done && one.model().is_scsi_controller)
    ignore_error(w.to.execute("device_del", {{"id", id}}),
                 "the caller gets the error of adding the disk");
  return done;
}

status plug_disk(const hotplug_context& w, const std::string& name, vm_device& one) {
  const auto opened = open_disk(
      w.c, name, one, one.kind() == "root" ? w.tree + root_name : cdrom_path(w.directory, name));
  MUSTER_TRY(opened);
  const storage::descriptor file(*opened);
  if (one.place() == vm_place::sata)
    return fail(errc::refused,
                "a SATA disk cannot be added while the VM runs: stop the VM, or set io.bus=usb");
  if (one.place() == vm_place::usb && w.base.is_basic)
    return fail(errc::refused, "the VM was started without support for USB disks: stop it first");
  one.io_engine = disk_io_engine();
  MUSTER_TRY(w.to.add_file(backend_id_of(name, one), file.fd, value_in(one.attributes, "cache"),
                           one.io_engine));
  auto added = add_drive(w, name, one);
  if (!added)
    ignore_error(drop_backing(w.to, name, one), "the caller gets the error of adding the disk");
  return added;
}

status apply_initial_rates(qmp& to, const std::string& name, const vm_device& one) {
  const bool has_rates = one.reads.rate != disk_rate{} || one.writes.rate != disk_rate{};
  return has_rates && one.slot != absent_slot ? apply_disk_rate_limits(to, name, one) : ok();
}

result<bool> has_device(qmp& to, const std::string& id) {
  const auto there =
      to.query("qom-get", {{"path", "/machine/peripheral/" + id}, {"property", "realized"}});
  if (!there && there.error().code == errc::unavailable) return there.error();
  return there.ok();
}

/// Asks the guest to release a device, and waits until the device is gone.
/// @errors errc::timed_out: the guest may still release the device later
status request_unplug(qmp& to, const std::string& id, std::chrono::seconds timeout) {
  const auto asked = to.execute("device_del", {{"id", id}});
  if (!asked && asked.error().detail.find("already in the process") == std::string::npos)
    return asked;
  const auto is_gone = [&]() -> result<bool> {
    const auto there = has_device(to, id);
    return there ? result<bool>(!*there) : there;
  };
  return wait_until(is_gone, timeout,
                    "the guest did not release the device: stop the instance first");
}

status add_memory(qmp& to, const base_hardware& has, std::size_t number, std::uint64_t mib) {
  const auto id = "memory" + std::to_string(number);
  auto added = to.execute("object-add", {{"qom-type", has.has_shared_memory ? "memory-backend-memfd"
                                                                            : "memory-backend-ram"},
                                         {"id", id},
                                         {"size", mib << 20}});
  MUSTER_TRY(added);
  added = to.execute("device_add", {{"driver", "pc-dimm"}, {"id", "dev-" + id}, {"memdev", id}});
  if (!added)
    ignore_error(to.execute("object-del", {{"id", id}}),
                 "the caller gets the error of adding the memory");
  return added;
}

}  // namespace

int open_host_disk(const disk& d, int flags) {
  if (d.below.empty() || d.below == "/") return ::open(d.host_path.c_str(), flags);
  const storage::descriptor above(::open(d.below.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  open_how how{static_cast<std::uint64_t>(flags), 0, RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
  const auto rest = "." + d.host_path.substr(d.below.size());
  return static_cast<int>(::syscall(SYS_openat2, above.fd, rest.c_str(), &how, sizeof how));
}

bool may_be_absent(const virtual_machine& c, const std::string& name, const failure& why) {
  const auto* d = find_device(c.disks, name);
  return why.code == errc::not_found && d && !d->is_required;
}

std::string disk_io_engine() { return has_io_uring() ? "io_uring" : "threads"; }

nic with_running_mtu(nic n, const vm_device& running) {
  if (n.type == nic_type::veth) nic_text::parse(value_in(running.attributes, "mtu"), n.mtu);
  return n;
}

result<int> open_disk(const virtual_machine& c, const std::string& name, const vm_device& one,
                      const std::string& own_file) {
  const int flags = (one.attributes.contains("readonly") ? O_RDONLY : O_RDWR) | O_CLOEXEC |
                    O_NONBLOCK | (value_in(one.attributes, "cache") == "none" ? O_DIRECT : 0);
  const auto* d = find_device(c.disks, name);
  const auto volume = value_in(one.attributes, "volume");
  if (d && volume.empty() && d->host_path.empty())
    return fail(errc::not_found, "the device's storage volume is not on this member");
  const auto path = !d ? own_file : d->host_path.empty() ? volume + "/files/disk" : d->host_path;
  storage::descriptor file(d && !d->host_path.empty() ? open_host_disk(*d, flags)
                                                      : ::open(path.c_str(), flags | O_NOFOLLOW));
  struct stat about{};
  if (file.fd < 0 || ::fstat(file.fd, &about) != 0)
    return fail(errno == ENOENT ? errc::not_found : errc::refused,
                errno_failure("open " + path).detail);
  if (!volume.empty() && d && d->host_path.empty() && !S_ISREG(about.st_mode))
    return fail(errc::refused,
                "The disk " + path + " is not a regular file: delete its storage volume");
  if (!S_ISREG(about.st_mode) && !S_ISBLK(about.st_mode))
    return fail(errc::refused, path + " is neither a file nor a block device");
  if ((!d || d->host_path.empty()) && ::flock(file.fd, LOCK_SH | LOCK_NB) != 0 &&
      errno == EWOULDBLOCK)
    return fail(errc::refused, "the disk is exported over NBD: disconnect the NBD client first");
  ::fcntl(file.fd, F_SETFL, flags & ~O_NONBLOCK);
  return std::exchange(file.fd, -1);
}

status plug_device(const hotplug_context& w, const std::string& name, vm_device& one) {
  if (one.is_host_device()) return plug_host_device(w, name, one);
  if (const auto* n = find_device(w.c.nics, name)) return plug_nic(w, *n, one);
  if (one.slot == absent_slot) return ok();
  const auto added = one.kind() == "share" ? plug_share(w, name, one) : plug_disk(w, name, one);
  if (!added && !may_be_absent(w.c, name, added.error()))
    return fail(errc::refused, added.error().detail);
  if (!added) one.slot = absent_slot;
  return apply_initial_rates(w.to, name, one);
}

status set_cpus(qmp& to, std::uint64_t& has, std::uint64_t wanted, std::chrono::seconds timeout) {
  for (; has > wanted; --has)
    MUSTER_TRY(request_unplug(to, "cpu" + std::to_string(has - 1), timeout));
  const auto places = to.query("query-hotpluggable-cpus");
  MUSTER_TRY(places);
  const auto all = places->objects("return").value_or(std::vector<json_object>{});
  if (wanted > all.size())
    return fail(errc::refused, "the running VM supports at most " + std::to_string(all.size()) +
                                   " vCPUs: stop it first");
  const std::uint64_t first = 0;
  for (; has < wanted; ++has)
    MUSTER_TRY(to.execute("device_add", {{"driver", all.front().text("type")},
                                         {"id", "cpu" + std::to_string(has)},
                                         {"socket-id", first},
                                         {"core-id", has},
                                         {"thread-id", first}}));
  return ok();
}

status set_memory(qmp& to, base_hardware& has, std::uint64_t mib) {
  if (has.has_huge_pages)
    return fail(errc::refused,
                "the memory of a running VM with huge pages cannot be changed: stop it first");
  const auto there = std::accumulate(has.added_mib.begin(), has.added_mib.end(), has.first_mib);
  if (mib > there) {
    const auto more = (mib - there + module_mib - 1) / module_mib * module_mib;
    if (there + more > has.most_mib && !has.memory_hotplug.empty())
      return fail(errc::refused, "the VM was started with limits.memory.hotplug=" +
                                     has.memory_hotplug + ": stop it first");
    if (there + more > has.most_mib || has.added_mib.size() == memory_slots)
      return fail(errc::refused, "the running VM has no free memory slot: stop it first");
    MUSTER_TRY(add_memory(to, has, has.added_mib.size(), more));
    has.added_mib.push_back(more);
  }
  // A new memory module may be larger than requested, and the balloon does not take the excess. If
  // the guest had not brought the module online yet, the balloon would take that amount from the
  // guest's other memory.
  auto set = to.execute("balloon", {{"value", (mib > there ? has.most_mib : mib) << 20}});
  if (set) has.mib = mib;
  return set;
}

std::map<std::string, failure> apply_forwards(const virtual_machine& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  const auto applied = directory + run_name + forwards_name;
  ::unlink(applied.c_str());
  remove_all_device_rules(directory, device_rules::kind::forward);
  std::map<std::string, failure> failed;
  for (const auto& p : c.proxies)
    if (const auto set = !p.is_nat ? fail(errc::refused, "a proxy device of a VM needs \"nat\"")
                                   : apply_forward(c, p);
        !set)
      failed.emplace(p.device, set.error());
  if (failed.empty())
    ignore_error(storage::write_passing_file(applied, forwards_of(c)),
                 "the next change applies the NAT rules again");
  return failed;
}

result<bool> is_plugged(qmp& to, const std::string& name, const vm_device& one) {
  return has_device(to, "dev-" + backend_id_of(name, one));
}

status unplug_device(const hotplug_context& w, const std::string& name, vm_device& one,
                     std::chrono::seconds timeout) {
  if (one.kind() == "root")
    return fail(errc::refused, "the root disk can only be changed while the instance is stopped");
  if (one.place() == vm_place::sata)
    return fail(errc::refused,
                "a SATA disk cannot be removed while the VM runs: stop the instance first");
  if (uses_9p(one))
    return fail(errc::refused,
                "a 9p directory cannot be removed while the VM runs: stop the instance first");
  // Refuse while the guest is paused: an unplug request cannot be withdrawn, so the guest would
  // still release the device when it resumes.
  if (one.place() == vm_place::pci && one.kind() != "usb" &&
      is_halted(container_directory(w.c.data_dir, w.c.id)))
    return fail(errc::refused,
                "a paused guest cannot release the device: resume the instance first");
  MUSTER_TRY(ask_guest_about_shares(w.directory, message_type::unmount, {{name, one}}));
  const auto out = request_unplug(w.to, "dev-" + backend_id_of(name, one), timeout);
  if (!out && out.error().code == errc::timed_out) one.is_leaving = true;
  return out ? release_backing(w, name, one) : out;
}

status release_backing(const hotplug_context& w, const std::string& name, const vm_device& one) {
  auto done = drop_backing(w.to, name, one);
  if (done && one.kind() == "nic") clean_up_taps(container_directory(w.c.data_dir, w.c.id), name);
  return done;
}

status apply_disk_settings(const hotplug_context& w, const std::string& name,
                           const vm_device& one) {
  struct stat about{};
  if (const auto size = root_disk_bytes(w.c.vm());
      one.kind() == "root" && ::stat((w.tree + root_name).c_str(), &about) == 0 &&
      static_cast<std::uint64_t>(about.st_size) < size)
    MUSTER_TRY(w.to.execute("block_resize", {{"node-name", root_node}, {"size", size}}));
  return apply_disk_rate_limits(w.to, name, one);
}

status set_link(qmp& to, const std::string& name, const vm_device& one, bool is_up) {
  return to.execute("set_link", {{"name", "dev-" + backend_id_of(name, one)}, {"up", is_up}});
}

status toggle_link(qmp& to, const std::string& name, const vm_device& one) {
  const auto down = set_link(to, name, one, false);
  std::this_thread::sleep_for(200ms);  // give the guest time to notice that the link is down
  return down ? set_link(to, name, one, true) : down;
}

status assemble(const hotplug_context& w, hardware& all) {
  std::uint64_t cpus = all.base.topology.empty() ? 1 : all.base.cpus;
  MUSTER_TRY(set_cpus(w.to, cpus, all.base.cpus, 0s));
  for (std::size_t n = 0; n < all.base.added_mib.size(); ++n)
    MUSTER_TRY(add_memory(w.to, all.base, n, all.base.added_mib[n]));
  for (auto& [name, one] : all.devices)
    if (auto in = one.place() == vm_place::sata ? apply_initial_rates(w.to, name, one)
                                                : plug_device(w, name, one);
        !in)
      return with_device_name(name, in);
  return ok();
}

status connect_all(const virtual_machine& c) {
  for (const auto& n : c.nics)
    if (auto connected = connect_tap(c, n); !connected)
      return with_device_name(n.device, connected);
  const auto failed = apply_forwards(c);
  return failed.empty() ? ok() : with_device_name(failed.begin()->first, failed.begin()->second);
}

}  // namespace muster::instances::vms
