#include "actors/instances/machines/fitting.hpp"

#include "actors/instances/devices/device_rules.hpp"
#include "actors/instances/limits/cgroups.hpp"
#include "actors/instances/limits/rates.hpp"
#include "actors/instances/machines/agent_calls.hpp"
#include "actors/instances/machines/cdroms.hpp"
#include "actors/instances/machines/copying.hpp"
#include "actors/instances/machines/hardware_file.hpp"
#include "actors/instances/machines/machine_files.hpp"
#include "actors/instances/machines/taps.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <fcntl.h>
#include <linux/openat2.h>
#include <numeric>
#include <sys/stat.h>
#include <sys/syscall.h>

namespace muster::instances::machines {

namespace {

using namespace std::chrono_literals;
constexpr std::uint64_t left_out = 999;  ///< slot of a device that is not required, and not there
constexpr const char* forwards_name = "/forwards";

template <class Device>
const Device* device_called(const std::vector<Device>& all, const std::string& name) {
  const auto at =
      std::find_if(all.begin(), all.end(), [&](const Device& d) { return d.device == name; });
  return at == all.end() ? nullptr : &*at;
}

/// Of its node or its tap; that of its device has "dev-" before it.
std::string id_of(const std::string& name, const part& one) {
  return one.kind() == "root" ? root_node : "p" + sha256_hex(name).substr(0, 16);
}

status about_device(const std::string& name, const status& how) {
  return how ? how : fail(how.error().code, "device \"" + name + "\": " + how.error().detail);
}

/// Links lead nowhere out of the folder that a project may see.
int open_of_server(const disk& d, int flags) {
  if (d.below.empty() || d.below == "/") return ::open(d.host_path.c_str(), flags);
  const storage::descriptor above(::open(d.below.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  open_how how{static_cast<std::uint64_t>(flags), 0, RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS};
  const auto rest = "." + d.host_path.substr(d.below.size());
  return static_cast<int>(::syscall(SYS_openat2, above.fd, rest.c_str(), &how, sizeof how));
}

result<int> open_disk(const workshop& w, const std::string& name, const part& one) {
  const int flags = (one.fixed.contains("readonly") ? O_RDONLY : O_RDWR) | O_CLOEXEC | O_NONBLOCK |
                    (value_in(one.fixed, "cache") == "none" ? O_DIRECT : 0);
  const auto* d = device_called(w.c.disks, name);
  if (d && d->directory.empty() && d->host_path.empty())
    return fail(errc::not_found, "its volume is not on this member");
  const auto path = !d ? (one.kind() == "root" ? w.tree + root_name : cdrom_in(w.folder, name))
                    : d->host_path.empty() ? d->directory + "/files/disk"
                                           : d->host_path;
  storage::descriptor file(d && !d->host_path.empty() ? open_of_server(*d, flags)
                                                      : ::open(path.c_str(), flags | O_NOFOLLOW));
  struct stat about{};
  if (file.fd < 0 || ::fstat(file.fd, &about) != 0)
    return fail(errno == ENOENT ? errc::not_found : errc::refused, cannot("open " + path).detail);
  if (!S_ISREG(about.st_mode) && !S_ISBLK(about.st_mode))
    return fail(errc::refused, path + " is neither a file nor a block device");
  ::fcntl(file.fd, F_SETFL, flags & ~O_NONBLOCK);
  return std::exchange(file.fd, -1);
}

status hold_disk_to_rates(qmp& to, const std::string& name, const part& one) {
  const auto read = disk_rate_of(value_in(one.loose, "read")).value_or(disk_rate{});
  const auto write = disk_rate_of(value_in(one.loose, "write")).value_or(disk_rate{});
  const std::uint64_t none = 0;
  const bool is_virtio = value_in(one.fixed, "bus") == "virtio-blk";
  return to.tell("block_set_io_throttle",
                 {{"id", "dev-" + id_of(name, one) + (is_virtio ? "/virtio-backend" : "")},
                  {"bps", none},
                  {"iops", none},
                  {"bps_rd", read.bytes},
                  {"bps_wr", write.bytes},
                  {"iops_rd", read.operations},
                  {"iops_wr", write.operations}});
}

/// Guests find it as /dev/disk/by-id/…incus_NAME.
arguments disk_device(const std::string& name, const part& one) {
  constexpr std::size_t serial_max = 20;
  const auto bus = value_in(one.fixed, "bus");
  const auto known_as = "incus_" + name.substr(name.starts_with('/') ? 1 : 0);
  if (bus != "virtio-scsi")
    return {{"driver", bus == "nvme" ? "nvme" : "virtio-blk-pci"},
            {"bus", "port" + std::to_string(one.slot)},
            {"serial", known_as.substr(0, serial_max)}};
  return {{"driver", one.kind() == "cdrom" ? "scsi-cd" : "scsi-hd"},
          {"bus", "scsi.0"},
          {"scsi-id", one.slot},
          {"device_id", known_as}};
}

/// Gives the arguments of its device.
result<arguments> add_backing(const workshop& w, const std::string& name, const part& one) {
  const auto id = id_of(name, one);
  const auto* n = device_called(w.c.nics, name);
  const auto opened = n ? open_tap(w.c, *n) : open_disk(w, name, one);
  if (!opened) return opened.error();
  const storage::descriptor file(*opened);
  auto added =
      n ? w.to.hand(id, file.fd) : w.to.add_file(id, file.fd, value_in(one.fixed, "cache"));
  if (added && n) added = w.to.tell("netdev_add", {{"type", "tap"}, {"id", id}, {"fd", id}});
  if (!added) return added.error();
  auto all = n ? arguments{{"driver", "virtio-net-pci"},
                           {"bus", "port" + std::to_string(one.slot)},
                           {"mac", n->hwaddr}}
               : disk_device(name, one);
  all.emplace_back(n ? "netdev" : "drive", id);
  if (n && one.boot == 0) all.emplace_back("romfile", "");
  if (const auto mtu = n ? units::number(n->mtu) : std::nullopt) all.emplace_back("host_mtu", *mtu);
  return all;
}

status drop_backing(qmp& to, const std::string& name, const part& one) {
  if (one.kind() == "nic") return to.tell("netdev_del", {{"id", id_of(name, one)}});
  // A device lets go of it a moment after it has gone itself.
  return wait_until(
      [&]() -> result<bool> {
        return to.tell("blockdev-del", {{"node-name", id_of(name, one)}}).ok();
      },
      5s, "QEMU keeps its disk");
}

status plug_part(const workshop& w, const std::string& name, part& one) {
  auto device = one.slot == left_out ? fail(errc::not_found, "") : add_backing(w, name, one);
  const auto* d = device_called(w.c.disks, name);
  if (!device && device.error().code == errc::not_found && d && !d->is_required)
    return one.slot = left_out, ok();
  if (!device) return fail(errc::refused, device.error().detail);
  device->emplace_back("id", "dev-" + id_of(name, one));
  if (one.boot != 0) device->emplace_back("bootindex", one.boot);
  if (auto added = w.to.tell("device_add", *device); !added) {
    (void)drop_backing(w.to, name, one).ok();
    return added;
  }
  const bool has_rates = !(value_in(one.loose, "read") + value_in(one.loose, "write")).empty();
  return has_rates ? hold_disk_to_rates(w.to, name, one) : ok();
}

/// The guest has to let go of it.
status take_out(qmp& to, const std::string& id) {
  const auto is_gone = [&]() -> result<bool> {
    const auto there =
        to.ask("qom-get", {{"path", "/machine/peripheral/" + id}, {"property", "realized"}});
    if (!there && there.error().code == errc::unavailable) return there.error();
    return !there;
  };
  if (const auto gone = is_gone(); gone && *gone) return ok();  // after the last try had given up
  const auto asked = to.tell("device_del", {{"id", id}});
  return asked
             ? wait_until(is_gone, 20s, "the guest does not let go of it: stop the instance first")
             : asked;
}

status unplug_part(const workshop& w, const std::string& name, const part& one) {
  if (one.slot == left_out) return ok();
  if (one.kind() == "root")
    return fail(errc::refused, "the root disk changes while the instance is stopped only");
  auto out = take_out(w.to, "dev-" + id_of(name, one));
  if (out) out = drop_backing(w.to, name, one);
  if (out && one.kind() == "nic") forget_taps(container_directory(w.c.data_dir, w.c.id), name);
  return out;
}

status tune_part(const workshop& w, const std::string& name, const part& one) {
  if (const auto* n = device_called(w.c.nics, name)) return tune_tap(w.c, *n);
  if (one.slot == left_out) return ok();
  struct stat about{};
  if (const auto size = root_bytes_of(w.c.drives);
      one.kind() == "root" && ::stat((w.tree + root_name).c_str(), &about) == 0 &&
      static_cast<std::uint64_t>(about.st_size) < size)
    if (auto grown = w.to.tell("block_resize", {{"node-name", root_node}, {"size", size}}); !grown)
      return grown;
  return hold_disk_to_rates(w.to, name, one);
}

/// @param has counts those that have come or gone
status set_cpus(qmp& to, std::uint64_t& has, std::uint64_t wanted) {
  for (; has > wanted; --has)
    if (auto out = take_out(to, "cpu" + std::to_string(has - 1)); !out) return out;
  const auto places = to.ask("query-hotpluggable-cpus");
  if (!places) return places.error();
  const auto all = places->objects("return").value_or(std::vector<json_object>{});
  if (wanted > all.size())
    return fail(errc::refused,
                "it has room for " + std::to_string(all.size()) + " processors: stop it first");
  const std::uint64_t first = 0;
  for (; has < wanted; ++has)
    if (auto added = to.tell("device_add", {{"driver", all.front().text("type")},
                                            {"id", "cpu" + std::to_string(has)},
                                            {"socket-id", first},
                                            {"core-id", has},
                                            {"thread-id", first}});
        !added)
      return added;
  return ok();
}

status add_memory(qmp& to, std::size_t number, std::uint64_t mib) {
  const auto id = "memory" + std::to_string(number);
  auto added =
      to.tell("object-add", {{"qom-type", "memory-backend-ram"}, {"id", id}, {"size", mib << 20}});
  if (!added) return added;
  added = to.tell("device_add", {{"driver", "pc-dimm"}, {"id", "dev-" + id}, {"memdev", id}});
  if (!added) (void)to.tell("object-del", {{"id", id}}).ok();
  return added;
}

/// More comes in modules; less is what the guest's balloon leaves.
status set_memory(qmp& to, board& has, std::uint64_t mib) {
  constexpr std::uint64_t module_mib = 128;  // what Linux takes at once
  const auto there = std::accumulate(has.added_mib.begin(), has.added_mib.end(), has.first_mib);
  if (mib > there) {
    const auto more = (mib - there + module_mib - 1) / module_mib * module_mib;
    if (there + more > has.most_mib || has.added_mib.size() == memory_slots)
      return fail(errc::refused, "it has no room for more memory: stop it first");
    if (auto added = add_memory(to, has.added_mib.size(), more); !added) return added;
    has.added_mib.push_back(more);
  }
  // What a module has too much stays: a guest that does not use it yet would miss that elsewhere.
  auto set = to.tell("balloon", {{"value", (mib > there ? has.most_mib : mib) << 20}});
  if (set) has.mib = mib;
  return set;
}

std::string forwards_of(const container& c) {
  std::string all;
  for (const auto& p : c.proxies) all += p.device + " " + p.listen + " " + p.connect + "\n";
  return all;
}

bool has_forwards(const container& c) {
  const auto noted =
      storage::read_file(container_directory(c.data_dir, c.id) + run_name + forwards_name);
  return noted && *noted == forwards_of(c);
}

status set_forwards(const container& c) {
  const auto directory = container_directory(c.data_dir, c.id);
  remove_all_device_rules(directory, device_rules::kind::forward);
  for (const auto& p : c.proxies)
    if (auto set = about_device(p.device, p.nat.empty() ? fail(errc::refused, "it needs \"nat\"")
                                                        : apply_forward(c, p));
        !set)
      return set;
  return storage::write_passing_file(directory + run_name + forwards_name, forwards_of(c));
}

status refit_parts(const workshop& w, hardware& has) {
  auto wanted = parts_of(w.c);
  for (const auto& [name, one] : part_map(has.parts)) {
    const auto next = wanted.find(name);
    if (name.starts_with('/') || (next != wanted.end() && next->second.fixed == one.fixed))
      continue;
    if (auto out = unplug_part(w, name, one); !out) return about_device(name, out);
    has.parts.erase(name);
  }
  for (auto& [name, one] : wanted) {
    if (const auto there = has.parts.find(name); there != has.parts.end()) {
      if (there->second.loose == one.loose) continue;
      one.slot = there->second.slot;
      if (auto tuned = tune_part(w, name, one); !tuned) return about_device(name, tuned);
      there->second.loose = one.loose;
      continue;
    }
    auto in = find_slot(has, one);
    if (in) in = plug_part(w, name, one);
    if (in) has.parts[name] = one;
    if (const auto* n = device_called(w.c.nics, name); in && n) in = connect_tap(w.c, *n);
    if (!in) return about_device(name, in);
  }
  return ok();
}

}  // namespace

status assemble(const workshop& w, hardware& all) {
  std::uint64_t cpus = 1;
  if (auto set = set_cpus(w.to, cpus, all.base.cpus); !set) return set;
  for (std::size_t n = 0; n < all.base.added_mib.size(); ++n)
    if (auto added = add_memory(w.to, n, all.base.added_mib[n]); !added) return added;
  for (auto& [name, one] : all.parts)
    if (auto in = plug_part(w, name, one); !in) return about_device(name, in);
  return ok();
}

status connect_all(const container& c) {
  for (const auto& n : c.nics)
    if (auto connected = connect_tap(c, n); !connected) return about_device(n.device, connected);
  return set_forwards(c);
}

status refit(const workshop& w, hardware& has) {
  if (auto set = refit_parts(w, has); !set) return set;
  if (auto set = has_forwards(w.c) ? ok() : set_forwards(w.c); !set) return set;
  auto& base = has.base;
  const auto cpus = cpus_of(w.c.config);
  const auto mib = mib_of(w.c.config, memory_total_bytes());
  const bool grows = cpus > base.cpus || mib > base.mib;
  if (cpus < base.cpus && !base.has_kvm)  // QEMU 7.2 may hang then
    return fail(errc::refused,
                "an emulated machine gives no processor back while it runs: stop it first");
  // Its firmware greets a new processor in SMM, and waits for ever if QEMU 7.2 emulates that.
  if (cpus > base.cpus && !base.has_kvm && base.firmware == "secure")
    return fail(errc::refused,
                "an emulated machine with secure boot takes no further processor "
                "while it runs: stop it first");
  auto set = cpus == base.cpus ? ok() : set_cpus(w.to, base.cpus, cpus);
  if (set && mib != base.mib) set = set_memory(w.to, base, mib);
  if (grows) (void)ask_agent(w.c, said::wake, 5);  // else the guest's own rules do, or its admin
  return set;
}

bool fits(const container& c) {
  const auto has = load_hardware(container_directory(c.data_dir, c.id) + run_name);
  return !has || (is_fit(*has, c, memory_total_bytes()) && has_forwards(c));
}

}  // namespace muster::instances::machines
