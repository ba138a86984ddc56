#include "actors/workflows/images/remote/runtime_config.hpp"

#include "schemas/applications.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"

namespace muster::workflows {

namespace {

using config_strings = std::vector<std::string>;

/// Returns a signal such as "15", "TERM" or "SIGRTMIN+3" as a number or with the prefix "SIG".
/// Returns an empty string if the name is invalid.
std::string parse_signal(const std::string& name) {
  if (name.empty() ||
      name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-") != std::string::npos)
    return {};
  return units::number(name) || name.starts_with("SIG") ? name : "SIG" + name;
}

/// Returns the paths of the image's volumes. The runtime configuration lists them as mounts,
/// besides the mounts that every container has.
config_strings volumes_in(const json_object& all) {
  config_strings directories;
  for (const auto& mount : all.objects("mounts").value_or(std::vector<json_object>{}))
    if (mount.text("type") == "tmpfs" && mount.text("source") == "none")
      directories.push_back(mount.text("destination"));
  return directories;
}

}  // namespace

result<string_map> properties_in_runtime_config(const std::string& json) {
  const auto all = json_object::parse(json);
  if (!all) return fail(errc::bad_request, "the image's config.json: " + all.error().detail);
  const auto process = all->object("process");
  auto groups = json_at(json, "process.user.additionalGids").value_or("");
  std::erase_if(groups, [](char c) { return c != ',' && (c < '0' || c > '9'); });
  string_map said{
      {"type", "oci"},
      {"oci.entrypoint", join_command(process.list("args").value_or(config_strings{}))},
      {"oci.cwd", process.text("cwd")},
      {"oci.uid", std::to_string(process.object("user").number("uid"))},
      {"oci.gid", std::to_string(process.object("user").number("gid"))},
      {"oci.groups", groups},
      {"oci.signal", parse_signal(value_in(all->map("annotations").value_or(string_map{}),
                                           "org.opencontainers.image.stopSignal"))},
      {"oci.volumes", join_command(volumes_in(*all))}};
  // Lists the variables with empty values, because a key cannot have an empty value.
  auto& empty = said["oci.empty_variables"];
  for (const auto& one : process.list("env").value_or(config_strings{})) {
    const auto equals = one.find('=');
    if (equals == std::string::npos || equals == 0) continue;
    said["environment." + one.substr(0, equals)] = one.substr(equals + 1);
    if (equals + 1 == one.size()) empty += (empty.empty() ? "" : ",") + one.substr(0, equals);
  }
  std::erase_if(said, [](const auto& item) { return item.second.empty(); });
  const auto good = text_rules::check_config(said);
  if (!good) return fail(errc::bad_request, "the image cannot be run: " + good.error().detail);
  return said;
}

string_map home_directory_in(const std::string& json) {
  constexpr std::string_view prefix = "HOME=";
  const auto all = json_object::parse(json);
  if (!all) return {};
  string_map home;
  for (const auto& variable : all->object("config").list("Env").value_or(config_strings{}))
    if (variable.starts_with(prefix) && variable.size() > prefix.size())
      home["environment.HOME"] = variable.substr(prefix.size());
  return home;
}

string_map health_check_in(const std::string& json) {
  const auto all = json_object::parse(json);
  if (!all) return {};
  const auto check = all->object("config").object("Healthcheck");
  auto test = check.list("Test").value_or(config_strings{});
  if (test.size() < 2) return {};
  if (test.front() != "CMD" && test.front() != "CMD-SHELL") return {};
  auto shell = all->object("config").list("Shell").value_or(config_strings{});
  if (shell.empty()) shell = {"/bin/sh", "-c"};
  if (test.front() == "CMD-SHELL") test.insert(test.begin() + 1, shell.begin(), shell.end());
  string_map said{{"oci.healthcheck", join_command({test.begin() + 1, test.end()})}};
  constexpr std::int64_t day_s = 86'400;
  constexpr std::int64_t second_ns = 1'000'000'000;
  for (const auto& [field, key, unit] : {std::tuple{"Interval", "interval", second_ns},
                                         {"Timeout", "timeout", second_ns},
                                         {"StartPeriod", "start", second_ns},
                                         {"Retries", "retries", 1}})
    if (const auto n = check.number(field); n > 0)  // rounded up to whole seconds
      said[std::string("oci.healthcheck.") + key] =
          std::to_string(std::min<std::int64_t>((n - 1) / unit + 1, day_s));
  return text_rules::check_config(said) ? said : string_map{};
}

}  // namespace muster::workflows
