#include "actors/host/limits/rates.hpp"

#include "schemas/basic/units.hpp"

namespace muster::instances {

std::optional<std::uint64_t> bit_rate(std::string_view text) {
  if (!text.ends_with("bit")) return std::nullopt;
  text.remove_suffix(3);
  // "100M" is as many bits as "100MB" is bytes.
  const auto n = units::bytes(std::string(text) + "B");
  return n && *n != 0 ? n : std::nullopt;
}

std::optional<std::uint64_t> copy_rate(std::string_view text) {
  if (text.empty() || text == "0") return 0;
  const auto unit = std::string_view("KMG").find(text.back());
  const bool is_bare = text.back() >= '0' && text.back() <= '9';
  const auto ending = is_bare ? "KiB" : unit != std::string_view::npos ? "iB" : "";
  return units::bytes(std::string(text) + ending);
}

std::optional<disk_rate> disk_rate_of(std::string_view text) {
  constexpr std::string_view operations = "iops";
  disk_rate r;
  for (const std::string& part : units::list(std::string(text))) {
    const bool is_operations = part.ends_with(operations);
    auto& limit = is_operations ? r.operations : r.bytes;
    if (limit != 0) return std::nullopt;
    limit = (is_operations ? units::number(part.substr(0, part.size() - operations.size()))
                           : units::bytes(part))
                .value_or(0);
    if (limit == 0) return std::nullopt;
  }
  return r.bytes + r.operations != 0 ? std::optional(r) : std::nullopt;
}

std::vector<group_limit> disk_limits(const std::string& device, disk_rate read, disk_rate write) {
  std::vector<group_limit> all;
  const auto add = [&](const char* v1, const char* v2, std::uint64_t most) {
    all.push_back({{std::string("blkio.throttle.") + v1, device + " " + std::to_string(most)},
                   {"io.max", device + " " + v2 + "=" + (most ? std::to_string(most) : "max")},
                   most != 0});
  };
  add("read_bps_device", "rbps", read.bytes);
  add("read_iops_device", "riops", read.operations);
  add("write_bps_device", "wbps", write.bytes);
  add("write_iops_device", "wiops", write.operations);
  return all;
}

std::optional<std::uint64_t> nic_limit(const string_map& device, const std::string& direction,
                                       const std::string& suffix) {
  const auto own = bit_rate(value_in(device, "limits." + direction + suffix));
  return own ? own : bit_rate(value_in(device, "limits.max" + suffix));
}

}  // namespace muster::instances
