#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/image_writer.hpp"
#include "tools/adopt/vma.hpp"

#include <deque>
#include <iostream>
#include <set>
#include <sstream>

/// Backups that vzdump has made, of containers and of virtual machines.
namespace muster::adopt {

namespace {

/// Lines "key: value", up to those of the first snapshot.
string_map read_guest_config(const std::string& text) {
  string_map all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line) && !line.starts_with('[');)
    if (const auto colon = line.find(':'); colon != std::string::npos && !line.starts_with('#')) {
      line.erase(line.find_last_not_of(" \r\t") + 1);
      all[line.substr(0, colon)] =
          line.substr(std::min(line.find_first_not_of(' ', colon + 1), line.size()));
    }
  return all;
}

/// "a=b,c=d"; a value without a name has the empty one.
string_map options_in(const std::string& value) {
  string_map all;
  for (const auto& one : units::words(value)) {
    const auto is = one.find('=');
    all[is == std::string::npos ? "" : one.substr(0, is)] = one.substr(is + 1);
  }
  return all;
}

std::string taken_from(string_map& config, const std::string& key,
                       const std::string& otherwise = {}) {
  auto value = config.extract(key);
  return value.empty() ? otherwise : value.mapped();
}

/// On the bridge that it was on, if this server has one of that name.
void add_interface(const wishes& with, newcomer& to, const std::string& key,
                   const std::string& value) {
  auto options = options_in(value);
  string_map nic{{"type", "nic"}};
  for (const char* model : {"hwaddr", "macaddr", "virtio", "e1000", "e1000e", "rtl8139", "vmxnet3"})
    if (const auto address = taken_from(options, model); !address.empty())
      nic["hwaddr"] = text_rules::lower(address);
  for (const auto& [theirs, ours] : {std::pair{"name", "name"}, {"tag", "vlan"}, {"mtu", "mtu"}})
    if (const auto set = taken_from(options, theirs);
        !set.empty() && (set != "1" || ours != std::string("mtu")))
      nic[ours] = set;
  const auto bridge = taken_from(options, "bridge");
  const auto there = with.here.show("/1.0/networks/" + text_rules::percent_encode(bridge));
  if (there && there->text("type") == "bridge" && !there->flag("managed"))
    nic.insert({{"nictype", "bridged"}, {"parent", bridge}});
  else
    nic["network"] = bridge;
  options.erase("type");
  for (const auto& [name, set] : options)
    to.left_out.push_back(
        "of " + key + ": " + name + "=" + set +
        (name.starts_with("ip") || name.starts_with("gw") ? ": its own files say that" : ""));
  to.devices["eth" + key.substr(3)] = nic;
}

/// What both kinds have; all else that is in `config` by then has no place.
void take_common(const wishes& with, string_map config, newcomer& to) {
  to.profiles = {"default"};
  to.name = to.name.substr(0, to.name.find('.'));
  to.config["limits.memory"] =
      value_in(options_in(taken_from(config, "memory", "512")), "") + "MiB";
  if (taken_from(config, "onboot") == "1") to.config["boot.autostart"] = "true";
  if (taken_from(config, "protection") == "1") to.config["security.protection.delete"] = "true";
  const std::set<std::string> means_nothing{"arch",   "digest", "meta",    "ostype",
                                            "parent", "scsihw", "vmgenid", "lock"};
  for (const auto& [key, value] : config)
    if (key.starts_with("net") && units::number(key.substr(3)))
      add_interface(with, to, key, value);
    else if (!means_nothing.contains(key))
      to.left_out.push_back(
          key + ": " + value +
          (key.starts_with("mp") ? " (what the archive has of it lies in the root disk)" : ""));
  settle_alone(with, to);
}

/// The first of the order of booting that the archive has, else its first disk.
unsigned boot_disk_of(const vma_header& in, string_map& config) {
  auto order = value_in(options_in(taken_from(config, "boot")), "order") + ";" +
               taken_from(config, "bootdisk");
  std::replace(order.begin(), order.end(), ';', ',');
  for (const auto& name : units::words(order))
    for (const auto& [number, disk] : in.disks)
      if (disk.name == "drive-" + name) return number;
  return in.disks.begin()->first;
}

status bring_volume(const wishes& with, const std::string& pool, const std::string& name,
                    const vma_disk& disk) {
  json_writer w;
  w.begin_object()
      .field("name", name)
      .field("type", "custom")
      .key("config")
      .begin_object()
      .key("volume")
      .begin_object();
  w.field("name", name)
      .field("content_type", "block")
      .field("config", string_map{{"size", std::to_string(disk.bytes)}});
  const auto index = w.end_object().end_object().end_object().take();
  return with.here.upload("/1.0/storage-pools/" + text_rules::percent_encode(pool) +
                              "/volumes/custom" + in_project(with.project),
                          [&](int to) {
                            auto out = storage::image_writer::begin(to, "lz4");
                            auto written =
                                out ? out->add_file("backup/index.yaml", index) : out.error();
                            if (written) written = out->add_disk("backup/volume/disk", disk.to);
                            return written ? out->finish() : written;
                          });
}

}  // namespace

status adopt_proxmox_container(const wishes& with) {
  const auto text = early_file(with.what, "etc/vzdump/pct.conf");
  if (!text) return text.error();
  auto config = read_guest_config(*text);
  newcomer one{taken_from(config, "hostname", "ct"), "container"};
  if (const auto cores = taken_from(config, "cores"); !cores.empty())
    one.config["limits.cpu"] = cores;
  if (taken_from(config, "unprivileged") != "1")
    one.left_out.emplace_back("its privileges: -c security.privileged=true gives them");
  auto features = options_in(taken_from(config, "features"));
  if (taken_from(features, "nesting") == "1") one.config["security.nesting"] = "true";
  for (const auto& [name, value] : features)
    one.left_out.push_back("of features: " + name + "=" + value);
  if (const auto size = value_in(options_in(taken_from(config, "rootfs")), "size"); !size.empty())
    one.devices["root"] = {{"type", "disk"}, {"path", "/"}, {"pool", ""}, {"size", size + "iB"}};
  take_common(with, config, one);
  print(one);
  if (auto free = check_free(with, one); !free || !with.does_it) return free;
  return bring_tarball(with, with.what, index_of(one), [](const std::string& name) {
    return (name + "/").starts_with("etc/vzdump/") ? "" : "backup/container/rootfs/" + name;
  });
}

status adopt_proxmox_machine(const wishes& with) {
  const auto from = open_archive(with.what, false);
  auto in = from ? read_vma_header(from->get()) : from.error();
  if (!in) return in.error();
  auto config = read_guest_config(value_in(in->texts, "qemu-server.conf"));
  newcomer one{taken_from(config, "name", "vm"), machine_type};
  auto disks = *in;
  std::erase_if(disks.disks, [](const auto& d) {
    const std::string& name = d.second.name;
    return !name.starts_with("drive-") || name.starts_with("drive-efidisk") ||
           name.starts_with("drive-tpmstate");
  });
  if (disks.disks.empty()) return fail(errc::bad_request, "the archive holds no disk");
  const auto root = boot_disk_of(disks, config);
  const auto count = [&](const char* key) {
    return units::number(taken_from(config, key), 4096).value_or(1);
  };
  one.config = {{"limits.cpu", std::to_string(count("cores") * count("sockets"))},
                {"security.secureboot", "false"}};
  const auto bios = taken_from(config, "bios");
  if (with.firmware.empty() ? bios != "ovmf" : with.firmware == "bios")
    one.config["security.csm"] = "true";
  const auto& first = disks.disks[root];
  one.devices["root"] = {
      {"type", "disk"}, {"path", "/"}, {"pool", ""}, {"size", std::to_string(first.bytes)}};
  const auto key_of = [](const vma_disk& d) { return d.name.substr(d.name.find('-') + 1); };
  if (key_of(first).starts_with("virtio")) one.devices["root"]["io.bus"] = "virtio-blk";
  if (!key_of(first).starts_with("virtio") && !key_of(first).starts_with("scsi"))
    one.left_out.push_back("the bus of " + key_of(first) +
                           ": without drivers for virtio it needs --bus nvme");
  for (const auto& [number, disk] : disks.disks) config.erase(key_of(disk));
  take_common(with, config, one);
  const auto pool = one.devices["root"]["pool"];
  for (const auto& [number, disk] : disks.disks)
    if (number != root)
      one.devices[key_of(disk)] = {
          {"type", "disk"}, {"pool", pool}, {"source", one.name + "-" + key_of(disk)}};
  print(one);
  if (auto free = check_free(with, one); !free || !with.does_it) return free;
  std::deque<storage::descriptor> files;
  for (auto& [number, disk] : disks.disks) {
    const auto file = scratch_file(with);
    if (!file) return file.error();
    in->disks[number].to = disk.to = files.emplace_back(*file).fd;
  }
  std::cout << "reading its disks" << std::endl;
  auto done = read_vma_disks(from->get(), *in);
  std::string made;
  for (const auto& [number, disk] : disks.disks)
    if (const auto name = one.name + "-" + key_of(disk); done && number != root) {
      done = bring_volume(with, pool, name, disk);
      if (!done) done = fail(done.error().code, "volume " + name + ": " + done.error().detail);
      if (done) made += "\n  incus storage volume delete " + pool + " " + name;
    }
  if (done) done = bring_machine(with, one, first.to);
  if (done || made.empty()) return done;
  return fail(done.error().code,
              done.error().detail + "; before another try, remove what has come:" + made);
}

}  // namespace muster::adopt
