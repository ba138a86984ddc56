#include "tools/adopt/export_profiles.hpp"

#include "schemas/basic/text_rules.hpp"

#include <algorithm>
#include <set>

namespace muster::adopt {

namespace {

/// The settings of a list of profiles, each with the name of the last profile that sets it.
struct profile_settings {
  std::map<std::string, std::pair<std::string, std::string>> config;
  std::map<std::string, std::pair<string_map, std::string>> devices;

  void add(const json_object& profile) {
    const auto name = profile.text("name");
    for (const auto& [key, value] : profile.map("config").value_or(string_map{}))
      config[key] = {value, name};
    for (const auto& [key, device] : profile.devices("devices").value_or(device_map{}))
      devices[key] = {device, name};
  }
};

bool is_root_device(const string_map& device) {
  return value_in(device, "type") == "disk" && value_in(device, "path") == "/";
}

}  // namespace

void inherit_from_profiles(const adopt_context& with, const std::vector<json_object>& exported,
                           import_plan& one) {
  profile_settings source;
  profile_settings local;
  std::set<std::string> missing;
  for (const auto& name : one.profiles) {
    const auto theirs =
        std::ranges::find_if(exported, [&](const auto& p) { return p.text("name") == name; });
    if (theirs != exported.end()) source.add(*theirs);
    if (const auto ours = with.local_server.show(
            "/1.0/profiles/" + text_rules::percent_encode(name) + in_project(with.project)))
      local.add(*ours);
    else if (theirs != exported.end())
      missing.insert(name);
  }
  std::erase_if(one.profiles, [&](const auto& name) { return missing.contains(name); });
  const auto leave_out = [&](const std::string& what, const std::string& profile) {
    one.left_out.push_back(what + ": the profile " + profile + " differs in this cluster");
  };
  for (const auto& [key, setting] : source.config)
    if (const auto& [value, profile] = setting; missing.contains(profile))
      one.config.try_emplace(key, value);
    else if (!one.config.contains(key) && local.config[key].first != value)
      leave_out(key + "=" + value, profile);
  const bool has_root =
      std::ranges::any_of(one.devices, [](const auto& d) { return is_root_device(d.second); });
  for (const auto& [name, setting] : source.devices) {
    const auto& [device, profile] = setting;
    if (one.devices.contains(name) || (has_root && is_root_device(device))) continue;
    if (missing.contains(profile) || is_root_device(device))
      one.devices[name] = device;
    else if (local.devices[name].first != device)
      leave_out("device " + name, profile);
  }
}

}  // namespace muster::adopt
