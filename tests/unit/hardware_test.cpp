#include "actors/host/hardware.hpp"

#include "actors/host/tree.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>
#include <stdlib.h>

using namespace muster::host;

namespace {

/// A tree like /proc and /sys of some machine.
struct made_tree {
  made_tree() {
    char name[] = "/tmp/hardware-XXXXXX";
    root = ::mkdtemp(name);
  }
  ~made_tree() { std::filesystem::remove_all(root); }
  void file(const std::string& path, const std::string& content) const {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << content << "\n";
  }
  std::string root;
};

}  // namespace

BOOST_AUTO_TEST_CASE(processors_are_ordered_by_socket_and_core) {
  const made_tree t;
  std::string told;
  for (int id = 0; id < 12; ++id) {
    const auto cpu = "/sys/devices/system/cpu/cpu" + std::to_string(id);
    t.file(cpu + "/topology/physical_package_id", std::to_string(id / 6));
    t.file(cpu + "/topology/core_id", std::to_string(id % 6 / 2));
    t.file(cpu + "/cache/index0/level", "1");
    t.file(cpu + "/cache/index0/type", "Data");
    t.file(cpu + "/cache/index0/size", "32K");
    t.file(cpu + "/node" + std::to_string(id / 6) + "/x", "");
    told += "processor\t: " + std::to_string(id) +
            "\nvendor_id\t: V\nmodel name\t: M 1\nflags\t\t: a b\n\n";
  }
  t.file("/sys/devices/system/cpu/cpu11/online", "0");
  t.file("/sys/devices/system/cpu/cpufreq/x", "");
  t.file("/sys/devices/system/cpu/isolated", "1-2,7");
  t.file("/proc/cpuinfo", told);
  const auto m = look_at_machine(t.root);
  BOOST_REQUIRE(m.sockets.size() == 2U);
  BOOST_CHECK(m.cpus() == 11U);
  const auto& second = m.sockets[1];
  BOOST_CHECK(second.name == "M 1" && second.vendor == "V");
  BOOST_REQUIRE(second.cores.size() == 3U);
  BOOST_REQUIRE(second.caches.size() == 1U);
  BOOST_CHECK(second.caches[0].size_bytes == 32768U);
  const auto& last = second.cores[2];
  BOOST_CHECK((last.flags == std::vector<std::string>{"a", "b"}));
  BOOST_REQUIRE(last.threads.size() == 2U);
  BOOST_CHECK(last.threads[1].id == 11U && last.threads[1].thread == 1U);
  BOOST_CHECK(last.threads[1].numa_node == 1U && !last.threads[1].is_online);
  BOOST_CHECK(second.cores[0].threads[1].is_isolated);
}

BOOST_AUTO_TEST_CASE(memory_in_use_can_not_be_taken_back) {
  const made_tree t;
  t.file("/proc/meminfo",
         "MemTotal:       1000 kB\nMemFree:    100 kB\nMemAvailable:    600 kB\n"
         "HugePages_Total:       4\nHugePages_Free:        1\nHugepagesize:       2048 kB");
  t.file("/sys/devices/system/node/node0/meminfo",
         "Node 0 MemTotal:  900 kB\nNode 0 MemFree:  300 kB\nNode 0 FilePages:  200 kB\n"
         "Node 0 HugePages_Total:     4\nNode 0 HugePages_Free:      1");
  t.file("/proc/loadavg", "0.50 1.25 2.00 3/112 4711");
  t.file("/proc/4711/stat", "");
  const auto m = look_at_machine(t.root);
  BOOST_CHECK(m.memory.total == 1000U * 1024 && m.memory.used == 400U * 1024);
  BOOST_CHECK(m.memory.hugepages_used == 3U * 2048 * 1024);
  BOOST_REQUIRE(m.nodes.size() == 1U);
  BOOST_CHECK(m.nodes[0].total == 900U * 1024 && m.nodes[0].used == 400U * 1024);
  BOOST_CHECK(m.nodes[0].hugepages_total == 4U * 2048 * 1024);
  BOOST_CHECK(m.load.average_5min == 1.25 && m.load.processes == 1U);
}

BOOST_AUTO_TEST_CASE(a_machine_that_tells_nothing_has_nothing) {
  const made_tree t;
  const auto m = look_at_machine(t.root);
  BOOST_CHECK(m.sockets.empty() && m.nodes.empty() && m.memory.total == 0U);
  const auto all = look_at_devices(t.root);
  BOOST_CHECK(all.pci.empty() && all.disks.empty() && all.usb.empty());
  BOOST_CHECK(numbers_of_list("0-2,x,7,4294967295-9").size() == 4U);
}

BOOST_AUTO_TEST_CASE(devices_have_names_where_there_is_a_list) {
  const made_tree t;
  const std::string card = "/sys/bus/pci/devices/0000:00:03.0";
  t.file(card + "/vendor", "0x1af4");
  t.file(card + "/device", "0x1041");
  t.file(card + "/class", "0x020000");
  t.file(card + "/numa_node", "-1");
  t.file(card + "/virtio1/net/eth0/address", "00:16:3e:00:00:01");
  t.file(card + "/virtio1/net/eth0/carrier", "1");
  t.file(card + "/virtio1/net/eth0/speed", "-1");
  t.file("/usr/share/misc/pci.ids",
         "# list\n1af4  Red Hat, Inc.\n\t1041  Virtio network\n\t\t1af4 1  other\nC 02  Network");
  t.file("/sys/block/sda/device/model", "Disk");
  t.file("/sys/block/sda/size", "2048");
  t.file("/sys/block/sda/sda1/partition", "1");
  t.file("/sys/block/loop0/size", "8");
  const auto all = look_at_devices(t.root);
  BOOST_REQUIRE(all.network.size() == 1U);
  BOOST_CHECK(all.network[0].device.vendor == "Red Hat, Inc.");
  BOOST_CHECK(all.network[0].device.product == "Virtio network");
  BOOST_CHECK(all.network[0].device.numa_node == 0U);
  BOOST_REQUIRE(all.network[0].ports.size() == 1U);
  BOOST_CHECK(all.network[0].ports[0].has_link && all.network[0].ports[0].mbit_per_s == 0U);
  BOOST_REQUIRE(all.disks.size() == 1U);
  BOOST_CHECK(all.disks[0].size_bytes == 1U << 20);
  BOOST_CHECK(all.disks[0].partitions.size() == 1U);
  for (const std::string name : {"nvme0c0n1", "nvme0n1", "rbd0", "sr0"})
    t.file("/sys/block/" + name + "/device/model", "Disk");
  t.file("/sys/block/nvme0c0n1/hidden", "1");
  t.file("/sys/block/nvme0n1/nvme0n1p1/partition", "1");
  t.file("/sys/block/nvme0n1/queue/physical_block_size", "4096");
  const auto disks = look_at_devices(t.root).disks;
  BOOST_REQUIRE(disks.size() == 3U);
  BOOST_TEST(disks[0].partitions.size() == 1U);
  BOOST_TEST(disks[0].block_bytes == 4096U);
  BOOST_TEST(disks[2].type == "cdrom");
  t.file("/sys/class/dmi/id/chassis_vendor", "V");
  t.file("/sys/class/dmi/id/chassis_type", "23");
  const auto about = look_at_system(t.root);
  BOOST_TEST(about.parts.at(1).second.at("type") == "Rack Mount Chassis");
}

BOOST_AUTO_TEST_CASE(cpu_clusters_and_address_sizes_are_reported) {
  const made_tree t;
  t.file("/sys/devices/system/cpu/cpu0/topology/cluster_id", "65535");
  t.file("/sys/devices/system/cpu/cpu2/online", "0");
  t.file("/sys/devices/system/cpu/cpu1/topology/cluster_id", "1");
  t.file("/proc/cpuinfo", "processor\t: 0\naddress sizes\t: 46 bits physical, 57 bits virtual");
  const auto socket = look_at_machine(t.root).sockets.at(0);
  BOOST_TEST(socket.cores.at(0).cluster == 0U);
  BOOST_TEST(socket.cores.at(0).threads.size() == 1U);
  BOOST_TEST(socket.cores.at(1).cluster == 1U);
  BOOST_TEST(socket.physical_address_bits == 46U);
  BOOST_TEST(socket.virtual_address_bits == 57U);
}

BOOST_AUTO_TEST_CASE(disks_and_serial_ports_have_their_stable_names) {
  const made_tree t;
  const auto link = [&](const std::string& path, const std::string& to) {
    std::filesystem::create_directories(std::filesystem::path(t.root + path).parent_path());
    std::filesystem::create_symlink(to, t.root + path);
  };
  t.file("/sys/block/sda/device/model", "Disk");
  link("/dev/disk/by-id/ata-A-part1", "../../sda1");
  link("/dev/disk/by-id/ata-B", "../../sda");
  t.file("/sys/devices/1-1/idVendor", "0403");
  t.file("/sys/devices/1-1/1-1:1.0/ttyUSB0/port_number", "0");
  link("/sys/class/tty/ttyUSB0/device", "../../../devices/1-1/1-1:1.0/ttyUSB0");
  link("/dev/serial/by-id/usb-FTDI", "../../ttyUSB0");
  const auto all = look_at_devices(t.root);
  BOOST_TEST(all.disks.at(0).id_link == "ata-B");
  BOOST_TEST(all.serial.at(0).adapter.vendor_id == "0403");
  BOOST_TEST(all.serial.at(0).id_link == "/dev/serial/by-id/usb-FTDI");
}

BOOST_AUTO_TEST_CASE(cards_and_disks_on_usb_have_the_address_of_their_own_device) {
  const made_tree t;
  for (const auto& [path, number] : {std::pair{"usb2", "1"}, {"usb2/2-1", "7"}}) {
    t.file(std::string("/sys/devices/") + path + "/busnum", "2");
    t.file(std::string("/sys/devices/") + path + "/devnum", number);
  }
  t.file("/sys/devices/usb2/2-1/2-1:1.0/bInterfaceNumber", "00");
  t.file("/sys/class/net/lo/mtu", "65536");
  for (const auto* entry :
       {"class/net/usb0", "class/drm/card0", "class/drm/card0-1", "block/sda"}) {
    std::filesystem::create_directories(t.root + "/sys/" + entry);
    std::filesystem::create_symlink(t.root + "/sys/devices/usb2/2-1/2-1:1.0",
                                    t.root + "/sys/" + entry + "/device");
  }
  const auto all = look_at_devices(t.root);
  BOOST_TEST(all.network.size() + all.usb_displays.size() == 2U);
  BOOST_TEST(all.network.at(0).device.usb_address == "2:7");
  BOOST_TEST(all.usb_displays.at(0).usb_address == "2:7");
  BOOST_TEST(all.disks.at(0).usb_address == "2:7");
}

BOOST_AUTO_TEST_CASE(sata_disk_has_the_properties_that_udev_found) {
  const made_tree t;
  t.file("/sys/block/sda/device/model", "Disk");
  t.file("/sys/block/sda/dev", "8:0");
  t.file(
      "/run/udev/data/b8:0",
      "E:ID_ATA_SATA=1\nE:ID_ATA_ROTATION_RATE_RPM=7200\nE:ID_SERIAL_SHORT=S1\nE:ID_REVISION=F2");
  const auto found = look_at_devices(t.root).disks.at(0);
  BOOST_TEST(found.type + " " + found.serial + " " + found.firmware == "sata S1 F2");
  BOOST_TEST(found.rpm == 7200U);
  t.file("/run/udev/data/b8:0",
         "E:ID_USB_DRIVER=usb-storage\nE:ID_ATA_SATA=1\nE:ID_SERIAL_SHORT=W\nE:ID_SCSI_SERIAL=S2");
  const auto external = look_at_devices(t.root).disks.at(0);
  BOOST_TEST(external.type + " " + external.serial == "usb S2");
}

BOOST_AUTO_TEST_CASE(pci_device_has_its_product_data_and_iommu_group) {
  using namespace std::string_literals;
  const made_tree t;
  const auto card = "/sys/bus/pci/devices/0000:01:00.0"s;
  t.file(card + "/vpd", "\202\5\0Card \220\11\0PN\2X7RV\1\377\221\377\0truncated"s);
  std::filesystem::create_symlink("../../iommu_groups/12", t.root + card + "/iommu_group");
  const auto found = look_at_devices(t.root).pci.at(0);
  BOOST_TEST(found.vpd_name == "Card");
  BOOST_TEST((found.vpd_entries == std::map<std::string, std::string>{{"PN", "X7"}}));
  BOOST_TEST(found.iommu_group == 12U);
}

BOOST_AUTO_TEST_CASE(gpu_has_its_virtual_functions_and_nvidia_details) {
  const made_tree t;
  const std::string card = "/sys/bus/pci/devices/0000:01:00.";
  t.file(card + "0/sriov_totalvfs", "7");
  t.file(card + "0/sriov_numvfs", "1");
  t.file(card + "1/class", "0x030000");
  std::filesystem::create_symlink("../0000:01:00.0", t.root + card + "1/physfn");
  t.file("/proc/driver/nvidia/gpus/0000:01:00.0/information",
         "Model: \t\t Tesla T4\nGPU UUID: \t GPU-1\nDevice Minor: \t 2\n");
  const auto all = look_at_devices(t.root).pci;
  BOOST_TEST((all.at(0).virtual_functions == 1 && all.at(0).virtual_functions_max == 7));
  BOOST_TEST(all.at(1).physical_function == "0000:01:00.0");
  const auto& nvidia = all.at(0).nvidia;
  BOOST_TEST(nvidia.model + "," + nvidia.uuid + "," + nvidia.minor == "Tesla T4,GPU-1,2");
}

BOOST_AUTO_TEST_CASE(usb_device_has_its_interfaces) {
  const made_tree t;
  t.file("/usr/share/misc/usb.ids", "046d  Logitech\nC 0e  Video\n\t02  Video Streaming\n");
  const std::string device = "/sys/bus/usb/devices/2-1";
  t.file(device + "/idVendor", "046d");
  t.file(device + "/2-1:1.1/bInterfaceNumber", "01");
  t.file(device + "/2-1:1.1/bInterfaceClass", "0e");
  t.file(device + "/2-1:1.1/bInterfaceSubClass", "02");
  const auto found = look_at_devices(t.root).usb.at(0);
  BOOST_TEST(found.vendor == "Logitech");
  const auto& video = found.interfaces.at(0);
  BOOST_TEST((video.number == 1 && video.class_id == 14 && video.subclass_id == 2));
  BOOST_TEST(video.class_name + "," + video.subclass_name == "Video,Video Streaming");
}
