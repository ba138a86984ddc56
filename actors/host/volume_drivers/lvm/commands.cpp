#include "actors/host/volume_drivers/lvm/commands.hpp"

#include "actors/host/process/process.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <unistd.h>

namespace muster::lvm {

result<std::string> output_of(std::vector<std::string> command) {
  // Each replica sync changes the volume group, and would add files to /etc/lvm/archive.
  command.insert(command.begin() + 1, {"--config", "backup/archive=0"});
  command.insert(command.begin(), "lvm");
  return host::program_output(command, command_timeout, package);
}

status run(std::vector<std::string> command) {
  const auto output = output_of(std::move(command));
  return output ? ok() : output.error();
}

bool is_missing(const failure& error) {
  return error.detail.find("Failed to find logical volume") != std::string::npos;
}

result<listing> parse_listing(const std::string& text) {
  const auto percent = [](std::string field) {
    std::ranges::replace(field, ',', '.');  // lvs follows the locale
    return std::strtod(field.c_str(), nullptr);
  };
  const auto number = [](const std::string& field) { return units::number(field).value_or(0); };
  listing all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines >> std::ws, line);) {
    std::array<std::string, 9> f;
    std::istringstream fields(line + "|");
    for (auto& field : f) std::getline(fields, field, '|');
    if (!fields || f[1].size() < 10)
      return fail(errc::corrupt, "lvs printed an unexpected line: " + line);
    all.push_back({f[0], f[1], f[2], units::list(f[3]), number(f[4]), number(f[5]), number(f[6]),
                   percent(f[7]), percent(f[8])});
  }
  std::ranges::sort(all, {}, &logical_volume::thin_id);
  return all;
}

result<listing> list(const std::string& what) {
  const auto text = output_of(
      {"lvs", "--noheadings", "--nosuffix", "--units=b", "--separator=|", "-o",
       "lv_name,lv_attr,pool_lv,lv_tags,thin_id,lv_size,chunk_size,data_percent,metadata_percent",
       what});
  return text ? parse_listing(*text) : text.error();
}

thin_pool::thin_pool(const std::string& location)
    : group(location.substr(0, location.find('/'))),
      name(location.substr(location.find('/') + 1)) {}

std::string thin_pool::device(const std::string& volume) const {
  const auto escaped = [](const std::string& text) {
    std::string doubled;
    for (const char c : text) doubled.append(c == '-' ? 2 : 1, c);
    return doubled;
  };
  return "/dev/mapper/" + escaped(group) + "-" + escaped(volume);
}

status thin_pool::activate(const std::string& volume) const {
  if (::access(device(volume).c_str(), F_OK) == 0) return ok();
  return run({"lvchange", "--activate=y", "--ignoreactivationskip", path(volume)});
}

status thin_pool::create(const std::string& volume, std::uint64_t bytes) const {
  return run({"lvcreate", "--wipesignatures=n", "--thinpool", name, "--virtualsize",
              std::to_string(bytes) + "b", "--name", volume, group});
}

status thin_pool::remove(const std::string& volume) const {
  const auto removed = run({"lvremove", "--yes", path(volume)});
  return removed || is_missing(removed.error()) ? ok() : removed;
}

result<logical_volume> thin_pool::describe(const std::string& volume) const {
  const auto all = list(path(volume));
  MUSTER_TRY(all);
  if (all->size() != 1) return fail(errc::corrupt, "lvs did not describe " + path(volume));
  return all->front();
}

}  // namespace muster::lvm
