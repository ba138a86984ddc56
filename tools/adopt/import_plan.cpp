#include "tools/adopt/import_plan.hpp"

#include "http/config/device_keys.hpp"
#include "http/config/instance_keys.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/keys/vm_device_models.hpp"
#include "schemas/passthrough.hpp"
#include "storage/instances/vm_files.hpp"

#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <iostream>
#include <unistd.h>

namespace muster::adopt {

namespace {

/// Sanitizes text for the terminal, since archives are untrusted.
std::string sanitized(std::string text) {
  constexpr std::size_t line_max = 200;
  std::replace_if(
      text.begin(), text.end(), [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return text.size() > line_max ? text.substr(0, line_max) + "..." : text;
}

std::string device_line(const std::string& name, const string_map& device) {
  auto line = "device " + name + ":";
  for (const auto& [key, value] : device) line += " " + key + "=" + value;
  return line;
}

bool exists_locally(const adopt_context& with, const std::string& what, const std::string& name) {
  return with.local_server
      .show("/1.0/" + what + "/" + text_rules::percent_encode(name) + in_project(with.project))
      .ok();
}

/// Returns why the device cannot be imported, or an empty string if it can.
std::string device_obstacle(const import_plan& of, const std::string& name,
                            const string_map& device) {
  constexpr std::string_view before = "\": ";
  if (const auto good = http::check_devices({{name, device}}); !good) {
    const auto& why = good.error().detail;
    return why.find(before) == std::string::npos ? why
                                                 : why.substr(why.find(before) + before.size());
  }
  const auto type = value_in(device, "type");
  if (of.type != machine_type)
    return type == "tpm" && !of.type.empty() ? "containers have no TPM" : "";
  const auto how = value_in(device, "nictype");
  if (type == "tpm" && !of.files.contains(instances::vms::tpm_state_name))
    return "the state of its TPM cannot be imported: add a new device of type tpm";
  const bool is_other = type.starts_with("unix-") || how == "macvlan" || how == "physical";
  return is_other ? "virtual machines have no such device yet" : "";
}

void drop_unsupported_device(const adopt_context& with, import_plan& of, const std::string& name,
                             string_map& device) {
  const auto type = value_in(device, "type");
  if (device.contains("pool")) device["pool"] = pool_for(with, device["pool"]);
  if (type == "nic" && !with.network.empty()) {
    std::erase_if(device, [&](const auto& item) {
      const auto& key = item.first;
      if (key == "type" || key == "name" || key == "hwaddr" || key == "io.bus") return false;
      if (key != "network" && restricts_traffic(key, item.second)) return false;
      if (key != "network" && key != "nictype" && key != "parent")
        of.left_out.push_back("of device " + name + ": " + key + ", because of --network");
      return true;
    });
    device["network"] = with.network;
  }
  if (value_in(device, "path") == "/" && !with.bus.empty()) device["io.bus"] = with.bus;
  if (type == "nic" && of.type == machine_type && !with.nic_model.empty())
    device["io.bus"] = with.nic_model;
  // Members of earlier releases do not know this key of NICs, so omit the default.
  if (value_in(device, "io.bus") == "virtio" && !of.config.contains("image.os") &&
      !of.config.contains("hardware.devices") && !of.type.empty())
    device.erase("io.bus");
  // Without a key such as gputype, the device would select other hardware, so it is left out as a
  // whole.
  if (is_passthrough(device)) return;
  const auto& tables = http::device_keys();
  if (std::none_of(tables.begin(), tables.end(), [&](const auto& t) { return t.kind == type; }))
    return;
  std::vector<std::string> keys;
  device.erase("type");
  drop_unsupported_keys("devices", type, device, keys);
  device["type"] = type;
  for (const auto& key : keys) of.left_out.push_back("of device " + name + ": " + key);
}

}  // namespace

import_plan read_import_plan(const json_object& shown, const std::string& type) {
  import_plan one{shown.text("name"),
                  type,
                  shown.text("description"),
                  shown.map("config").value_or(string_map{}),
                  shown.devices("devices").value_or(device_map{}),
                  shown.list("profiles").value_or(std::vector<std::string>{})};
  one.architecture = shown.text("architecture");
  // Incus, which alone sets a vsock id, gives virtio devices to Windows too.
  if (type == machine_type && is_windows_system(value_in(one.config, "image.os")) &&
      one.config.contains("volatile.vsock_id"))
    one.config.try_emplace("hardware.devices", "virtio");
  for (auto [name, device] : shown.devices("expanded_devices").value_or(one.devices))
    if (const auto made_up = value_in(one.config, "volatile." + name + ".hwaddr");
        !made_up.empty() && value_in(device, "type") == "nic") {
      device.try_emplace("hwaddr", made_up);
      one.devices[name] = device;
    }
  return one;
}

void drop_unsupported_keys(const std::string& of, const std::string& kind, string_map& config,
                           std::vector<std::string>& left_out) {
  const auto& all = http::all_key_tables();
  std::erase_if(config, [&](const auto& item) {
    const std::string& key = item.first;
    if (key.starts_with("user.") || restricts_traffic(key, item.second)) return false;
    if (key.starts_with("volatile.")) return true;
    const bool is_known = std::any_of(all.begin(), all.end(), [&](const http::key_table& t) {
      const auto* known =
          t.of == of && (kind.empty() || t.kind == kind) ? http::find_key(t.keys, key) : nullptr;
      return known && known->does != effect::refused && known->takes.is_valid(item.second);
    });
    if (!is_known)
      left_out.push_back(key + "=" + item.second + ": muster does not support this key or value");
    return !is_known;
  });
}

bool restricts_traffic(const std::string& key, const std::string& value) {
  if (key == "network" || key == "security.acls") return !value.empty();
  if (key.starts_with("security.acls.")) return key.ends_with(".action") && !value.empty();
  return key.starts_with("security.") &&
         (key.ends_with("_filtering") || key.ends_with("isolation")) && units::is_true(value);
}

status check_stays_restricted(const std::string& name, const string_map& source,
                              const string_map& local) {
  std::string missing;
  if (value_in(source, "network") == "none" && value_in(local, "network") != "none")
    missing = "network=none";
  if (!value_in(source, "security.acls").empty() && value_in(local, "security.acls").empty())
    missing += (missing.empty() ? "" : " and ") + ("security.acls=" + source.at("security.acls"));
  if (missing.empty()) return ok();
  return fail(errc::conflict, "Cannot adopt network " + name +
                                  ": the network of that name in this cluster lacks " + missing +
                                  ". Set that here, or choose another network with --network");
}

std::string pool_for(const adopt_context& with, const std::string& name) {
  if (!with.pool.empty()) return with.pool;
  if (!name.empty() && exists_locally(with, "storage-pools", name)) return name;
  if (const auto usual = with.local_server.show("/1.0/profiles/default"))
    for (const auto& [called, device] : usual->devices("devices").value_or(device_map{}))
      if (value_in(device, "path") == "/") return value_in(device, "pool");
  return "default";
}

void drop_unsupported(const adopt_context& with, import_plan& one) {
  std::erase_if(one.config, [&](const auto& item) {
    if (item.first.starts_with("volatile.")) return true;
    auto good = http::check_instance_config({item});
    if (good && !one.type.empty())
      good = http::check_keys_of_kind({item}, one.type == machine_type);
    if (!good) one.left_out.push_back(item.first + "=" + item.second + ": " + good.error().detail);
    return !good;
  });
  if (!one.type.empty())
    for (const auto& [key, value] : with.config) one.config[key] = value;
  for (auto& [name, device] : one.devices) drop_unsupported_device(with, one, name, device);
  std::erase_if(one.devices, [&](const auto& item) {
    const auto why = device_obstacle(one, item.first, item.second);
    if (!why.empty()) one.left_out.push_back("device " + item.first + ": " + why);
    return !why.empty();
  });
}

void prepare_standalone(const adopt_context& with, import_plan& one) {
  if (!with.name.empty()) one.name = with.name;
  const auto uuid = value_in(one.config, "volatile.uuid");
  one.config[origin_key] = "file " + std::filesystem::path(with.what).filename().string() +
                           (uuid.empty() ? "" : " " + uuid);
  std::erase_if(one.profiles, [&](const std::string& name) {
    return !exists_locally(with, "profiles", name) &&
           (one.left_out.push_back("profile " + name + ": it does not exist in this cluster"),
            true);
  });
  const bool has_root = std::any_of(one.devices.begin(), one.devices.end(), [](const auto& d) {
    return value_in(d.second, "path") == "/";
  });
  if (!has_root) one.devices["root"] = {{"type", "disk"}, {"path", "/"}, {"pool", ""}};
  drop_unsupported(with, one);
  std::erase_if(one.devices, [&](const auto& item) {
    const auto network = value_in(item.second, "network");
    const auto source = value_in(item.second, "source");
    const auto pool = value_in(item.second, "pool");
    std::string why;
    if (!network.empty() && !exists_locally(with, "networks", network))
      why = "its network " + network +
            " does not exist in this cluster; choose another with --network";
    if (!pool.empty() && !source.empty())
      why = exists_locally(with,
                           "storage-pools/" + text_rules::percent_encode(pool) + "/volumes/custom",
                           source.substr(0, source.find('/')))
                ? "the volume " + source + " here may be another one; attach it if it is the same"
                : "its volume " + source + " is not here";
    if (!why.empty()) one.left_out.push_back("device " + item.first + ": " + why);
    return !why.empty();
  });
  for (const auto& profile : one.profiles)
    if (const auto shown = with.local_server.show(
            "/1.0/profiles/" + text_rules::percent_encode(profile) + in_project(with.project)))
      for (const auto& [name, device] : shown->devices("devices").value_or(device_map{}))
        if (!one.devices.contains(name) && value_in(device, "path") != "/")
          one.gained.push_back(device_line(name, device) + ", from the profile " + profile);
}

void print(const std::string& what, const std::vector<std::string>& left_out) {
  std::cout << sanitized(what) << "\n";
  for (const auto& line : left_out) std::cout << "    left out: " << sanitized(line) << "\n";
  std::cout << std::flush;
}

void print(const import_plan& one) {
  std::cout << (one.type.empty() ? "profile" : one.type) << " " << sanitized(one.name) << "\n";
  for (const auto& [key, value] : one.config)
    if (!key.starts_with("image.") ||
        (one.type == machine_type && (key == "image.os" || key == "image.release")))
      std::cout << "    " << sanitized(key + "=" + value) << "\n";
  for (const auto& [name, device] : one.devices)
    std::cout << "    " << sanitized(device_line(name, device)) << "\n";
  for (const auto& line : one.gained) std::cout << "    gains " << sanitized(line) << "\n";
  for (const auto& line : one.left_out) std::cout << "    left out: " << sanitized(line) << "\n";
  std::cout << std::flush;
}

void write_fields(json_writer& w, const import_plan& one) {
  w.field("name", one.name).field("description", one.description);
  w.field("config", one.config).field("devices", one.devices);
  if (!one.type.empty()) w.field("type", one.type).field("profiles", one.profiles);
  if (!one.architecture.empty()) w.field("architecture", one.architecture);
}

std::string index_of(const import_plan& one, const std::string& snapshots) {
  json_writer w;
  w.begin_object().field("name", one.name).field("type", one.type).key("config").begin_object();
  write_fields(w.key("container").begin_object(), one);
  return w.end_object().key("snapshots").raw(snapshots).end_object().end_object().take();
}

std::string in_project(const std::string& name) {
  return "?project=" + text_rules::percent_encode(name);
}

status check_import(const adopt_context& with, const import_plan& one) {
  if (exists_locally(with, "instances", one.name))
    return fail(errc::conflict,
                "an instance named " + one.name + " already exists: choose another --name");
  const auto server = with.local_server.show("/1.0");
  MUSTER_TRY(server);
  const auto about = server->object("environment");
  const auto known = about.list("architectures").value_or(std::vector<std::string>{});
  if (!one.architecture.empty() && std::ranges::count(known, one.architecture) == 0)
    return fail(errc::bad_request, "Cannot adopt " + one.name + ": its architecture is " +
                                       one.architecture + ", which this member cannot run");
  auto target = "/1.0/instances" + in_project(with.project) + "&explain=1";
  if (about.flag("server_clustered"))
    target += "&target=" + text_rules::percent_encode(about.text("server_name"));
  json_writer w;
  write_fields(w.begin_object(), one);
  const auto may = with.local_server.request(
      "POST", target, w.key("source").raw(R"({"type":"none"})").end_object().take());
  if (may) return ok();
  return fail(may.error().code, "Cannot adopt " + one.name + ": " + may.error().detail);
}

status check_options(const adopt_context& with) {
  if (!with.pool.empty() && !exists_locally(with, "storage-pools", with.pool))
    return fail(errc::not_found, "Storage pool " + with.pool +
                                     " does not exist: create it, or choose another --storage");
  if (!with.network.empty() && !exists_locally(with, "networks", with.network))
    return fail(errc::not_found, "Network " + with.network +
                                     " does not exist: create it, or choose another --network");
  return http::check_instance_config(with.config);
}

std::string path_of(int fd) {
  return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(fd);
}

bool has_extension(const std::string& file, std::string_view extension) {
  return text_rules::lower(file).ends_with(extension);
}

std::string extract_key(string_map& config, const std::string& key, const std::string& otherwise) {
  auto value = config.extract(key);
  return value.empty() ? otherwise : value.mapped();
}

result<int> scratch_file(const adopt_context& with) {
  // Opened without O_CLOEXEC, so that child processes inherit the descriptor.
  const int fd = ::open(with.work_dir.c_str(), O_TMPFILE | O_RDWR, 0600);
  if (fd >= 0) return fd;
  return fail(errc::refused, "cannot write to " + with.work_dir + ": " + std::strerror(errno) +
                                 "; choose another --work-dir");
}

}  // namespace muster::adopt
