#include "tools/box/devices/ceph_disks.hpp"

#include "actors/host/process/process.hpp"
#include "actors/host/volume_drivers/ceph/commands.hpp"
#include "actors/host/volume_drivers/ceph/rbd_storage.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/container_files.hpp"

#include <filesystem>
#include <fstream>
#include <thread>

namespace muster::instances {

namespace {

/// Returns the directory that has a link NUMBER for each device /dev/rbdNUMBER of the container.
/// The link's target is the device's client address, because the kernel reuses numbers.
std::string mapped_images_of(const container& c) {
  return container_directory(c.data_dir, c.id) + "/rbd";
}

status run_mount(const std::vector<std::string>& command) {
  const auto done = host::run_program(command, ceph::command_timeout, ceph::package);
  return done ? ok() : done.error();
}

status mount_rbd_image(const container& c, const disk& d, const ceph::connection& cluster,
                       const std::string& image, const std::string& place) {
  unmap_unused_images(c, false);
  // Two writers would destroy the file system.
  const auto users = cluster.output_of({"rbd", "status", image});
  MUSTER_TRY(users);
  if (users->find("watcher=") != std::string::npos)
    return fail(errc::busy, "the RBD image " + image + " is in use: run rbd status " + image);
  const auto device = cluster.output_of(
      {"rbd", "map", d.is_read_only ? "--options=noshare,noudev,ro" : "--options=noshare,noudev",
       image});
  MUSTER_TRY(device);
  const ceph::mapping mapped{device->substr(device->find_last_not_of("0123456789") + 1)};
  std::error_code failed;
  std::filesystem::create_directory(mapped_images_of(c), failed);
  std::filesystem::create_symlink(mapped.attribute("client_addr"),
                                  mapped_images_of(c) + "/" + mapped.number, failed);
  auto done = failed
                  ? fail(errc::refused, "cannot record " + *device + ": " + failed.message())
                  : run_mount({"mount", "-o", d.is_read_only ? "ro" : "rw", "--", *device, place});
  if (!done)
    ignore_error(cluster.run({"rbd", "unmap", "--options=noudev", *device}),
                 "the caller gets the error of the mount");
  return done;
}

/// Fails while the device is mounted or open.
bool try_unmap(const ceph::mapping& mapped) {
  std::error_code missing;
  const char* usual = "/sys/bus/rbd/remove_single_major";
  std::ofstream control(std::filesystem::exists(usual, missing) ? usual : "/sys/bus/rbd/remove");
  return (control << mapped.number << std::flush).good();
}

}  // namespace

status mount_ceph_disk(const container& c, const disk& d, const std::string& place) {
  const auto comma = d.options.find(',');
  const ceph::connection cluster(
      (comma == 0 ? "ceph" : d.options.substr(0, comma)) + " " +
      (d.options.ends_with(',') ? "admin" : d.options.substr(comma + 1)));
  const auto name = d.host_path.substr(d.host_path.find(':') + 1);
  const auto slash = std::min(name.find('/'), name.size());
  const auto done = d.host_path.starts_with("ceph:")
                        ? mount_rbd_image(c, d, cluster, name, place)
                        : run_mount({"mount.ceph", ":" + name.substr(slash), place, "-o",
                                     "name=" + cluster.user + ",conf=/etc/ceph/" + cluster.cluster +
                                         ".conf,mds_namespace=" + name.substr(0, slash) +
                                         ",mount_timeout=20" + (d.is_read_only ? ",ro" : "")});
  return done ? done
              : fail(errc::refused,
                     "Failed to start device \"" + d.device + "\": " + done.error().detail);
}

void unmap_unused_images(const container& c, bool has_stopped) {
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::seconds(has_stopped ? 10 : 0);
  std::error_code failed;
  for (const auto& entry : std::filesystem::directory_iterator(mapped_images_of(c), failed)) {
    const ceph::mapping mapped{entry.path().filename()};
    const auto client = std::filesystem::read_symlink(entry, failed).string();
    const auto is_mapped = [&] { return mapped.attribute("client_addr") == client; };
    while (is_mapped() && !try_unmap(mapped) && std::chrono::steady_clock::now() < deadline)
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    if (!is_mapped()) std::filesystem::remove(entry, failed);
  }
  std::filesystem::remove(mapped_images_of(c), failed);  // only if it is empty
}

}  // namespace muster::instances
