#include "actors/host/qemu/command_line.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

using std::to_string;

struct option_list {
  std::vector<std::string> words{"-S", "-nodefaults", "-no-user-config"};
  void add(const char* option, const std::string& value) {
    words.insert(words.end(), {option, value});
  }
  void device(const std::string& value) { add("-device", value); }
};

/// Without a topology, QEMU starts with one vCPU and the others are plugged in.
std::string smp_option(const base_hardware& of) {
  if (of.topology.empty())
    return "1,sockets=1,threads=1,cores=" + to_string(of.cpus_max) +
           ",maxcpus=" + to_string(of.cpus_max);
  auto option = to_string(of.cpus);
  for (const auto& field : units::list(of.topology))
    option +=
        "," + field.substr(0, field.find('=') + 1) + to_string(units::cpu_count(field).value_or(1));
  return option;
}

void add_processors(option_list& to, const base_hardware& of) {
  // Only enlightenments that every supported kernel has, and that allow a live migration.
  constexpr const char* hyper_v =
      ",hv-relaxed=on,hv-vapic=on,hv-spinlocks=0x1fff,hv-vpindex=on,"
      "hv-runtime=on,hv-time=on,hv-synic=on,hv-stimer=on,hv-reset=on,"
      "hv-ipi=on,hv-frequencies=on";
  // Emulation uses a single thread: with one thread per vCPU, QEMU 7.2 aborts if a vCPU is added
  // while its translation cache is nearly full.
  to.add("-accel", of.has_kvm ? "kvm" : "tcg,tb-size=128,thread=single");
  // Windows does not expect this register of Intel on an AMD CPU.
  const bool hides_register =
      of.is_windows && of.processor == "host" && of.cpu_vendor == "AuthenticAMD";
  to.add("-cpu", of.processor + (hides_register ? ",arch-capabilities=off" : "") +
                     (of.hides_virtualization ? ",-vmx,-svm" : "") +
                     (of.is_windows && of.has_kvm ? hyper_v : ""));
  to.add("-smp", smp_option(of));
  if (!of.is_windows) return;
  to.add("-rtc", "base=localtime,driftfix=slew");
  to.add("-machine", "hpet=off");
  if (of.has_kvm) to.add("-global", "kvm-pit.lost_tick_policy=discard");
}

void add_boot_memory(option_list& to, const base_hardware& of) {
  // An emulated VM gets 8 KiB of extra memory, because QEMU 7.2 misses writes during a live
  // migration if the memory size is a multiple of 256 KiB. A configured hotplug limit leaves room
  // for them.
  const auto size =
      to_string((of.first_mib << 10) + (of.has_kvm || of.has_huge_pages ? 0 : 8)) + "K";
  to.add("-m", of.most_mib == of.first_mib
                   ? size
                   : size + ",slots=" + to_string(memory_slots) + ",maxmem=" +
                         to_string(of.most_mib + (of.memory_hotplug.empty() ? 0 : 1)) + "M");
  if (!of.has_shared_memory && !of.has_huge_pages) return;
  to.add("-object", "memory-backend-memfd,id=ram,share=on,size=" + size +
                        (of.has_huge_pages ? ",hugetlb=on,hugetlbsize=2M,prealloc=on" : ""));
  to.add("-machine", "memory-backend=ram");
}

void add_controllers(option_list& to, const base_hardware& of) {
  if (of.has_iommu)
    to.device(of.is_windows ? "intel-iommu,intremap=off,caching-mode=on"
                            : "virtio-iommu-pci,bus=pcie.0,addr=1c.0");
  for (std::uint64_t n = 0; n < of.ports; ++n)
    to.device("pcie-root-port,id=port" + to_string(n + 1) + ",chassis=" + to_string(n + 1) +
              ",addr=" + to_string(1 + n / 8) + "." + to_string(n % 8) +
              (n % 8 == 0 ? ",multifunction=on" : ""));
  // A huge page that the guest gave back could be taken by another process.
  to.device(std::string("virtio-balloon-pci,free-page-reporting=") +
            (of.has_huge_pages ? "off" : "on") + ",bus=port1,addr=0.0,multifunction=on");
  to.device("virtio-rng-pci,bus=port1,addr=0.1");
  to.device("virtio-serial-pci,id=serial,max_ports=" + to_string(of.is_basic ? 2 : 3) +
            ",bus=port1,addr=0.2");
  to.device("virtserialport,bus=serial.0,id=agent,chardev=agent,name=org.linuxcontainers.incus");
  to.add("-object", std::string("iothread,id=") + scsi_thread);
  to.device("virtio-scsi-pci,id=scsi,num_queues=" + to_string(scsi_queues(of)) +
            ",bus=port2,iothread=" + scsi_thread);
  if (of.has_tpm) to.device("tpm-tis,tpmdev=tpm");
  if (of.has_watchdog) to.device("i6300esb,bus=pcie.0,addr=1e.0");
  if (of.is_basic) return;
  to.device("virtserialport,bus=serial.0,id=qga,chardev=qga,name=org.qemu.guest_agent.0");
  to.device("qemu-xhci,id=usb,bus=port4,p2=" + to_string(usb_ports) +
            ",p3=" + to_string(usb_ports));
  if (of.lacks_virtio || of.is_windows) to.device("usb-tablet,bus=usb.0,port=1");
  if (!of.is_windows) to.device("virtio-9p-pci,fsdev=config,mount_tag=config,bus=port1,addr=0.4");
  if (!of.generation_id.empty()) to.device("vmgenid,guid=" + of.generation_id);
}

/// The ISA variant of pvpanic has no migration state. A VM therefore moves live and resumes from
/// saved memory between builds with and without the device. QEMU refuses a second such device.
void add_panic_device(option_list& to, const base_hardware& of, const virtual_machine& c) {
  const auto names_device = [](const std::string& text) { return text.contains("pvpanic"); };
  if (std::ranges::none_of(of.raw, names_device) &&
      !names_device(value_in(c.config, "raw.qemu.conf") + value_in(c.config, "raw.qemu.scriptlet")))
    to.device("pvpanic,events=3");
}

void add_screen(option_list& to, const base_hardware& of) {
  if (!of.has_screen) return;
  if (!of.lacks_virtio && !of.is_windows) to.device("virtio-tablet-pci,bus=port1,addr=0.3");
  to.device(of.lacks_virtio ? "VGA,bus=pcie.0,addr=1d.0" : "virtio-vga,bus=port3");
  // No TCP port: clients are passed to QEMU as descriptors.
  to.add("-spice", "port=0,disable-ticketing=on");
}

}  // namespace

std::uint64_t scsi_queues(const base_hardware& of) {
  return std::max(of.queues, std::min<std::uint64_t>(of.cpus_max, 4));
}

std::vector<std::string> arguments_for(const base_hardware& of, const virtual_machine& c) {
  option_list all;
  all.add("-name", c.host_name);
  all.add("-name", "debug-threads=on");  // CPU pinning finds the vCPU threads by their names
  all.add("-uuid", c.uuid);
  // Announce the NoCloud data source by SMBIOS, because the guest may not have loaded its CD-ROM
  // driver yet when cloud-init decides whether to run.
  if (wants_cloud_init(c)) all.add("-smbios", "type=1,serial=ds=nocloud");
  all.add("-display", "none");
  all.add("-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny");
  all.add("-machine", of.machine + ",smm=" + (of.firmware == "secure" ? "on" : "off") +
                          (of.firmware == "bios" ? "" : ",pflash0=code,pflash1=variables"));
  if (of.firmware == "secure") all.add("-global", "driver=cfi.pflash01,property=secure,value=on");
  all.add("-global", "ICH9-LPC.disable_s3=1");
  all.add("-global", "ICH9-LPC.disable_s4=1");
  // After a panic the guest keeps running, so that it can write a dump or reboot by itself.
  all.add("-action", "panic=none,watchdog=reset");
  add_processors(all, of);
  add_boot_memory(all, of);
  add_controllers(all, of);
  add_screen(all, of);
  add_panic_device(all, of, c);
  all.words.insert(all.words.end(), of.raw.begin(), of.raw.end());
  return all.words;
}

}  // namespace muster::instances::vms
