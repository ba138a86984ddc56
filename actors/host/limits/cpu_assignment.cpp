#include "actors/host/limits/cpu_assignment.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <vector>

namespace muster::instances {

namespace {

cpu_list cpu_intersection(const cpu_list& a, const cpu_list& b) {
  cpu_list both;
  std::set_intersection(a.begin(), a.end(), b.begin(), b.end(), std::inserter(both, both.end()));
  return both;
}

int usage_count(const processors& server, std::uint64_t cpu) {
  const auto at = server.taken.find(cpu);
  return at == server.taken.end() ? 0 : at->second;
}

/// Returns the CPUs of the NUMA node with the fewest containers per CPU. If the container's current
/// CPUs (`now`) are all on one node, that node is kept.
cpu_list least_busy_node(const processors& server, const cpu_list& now) {
  cpu_list best;
  double least = 0;
  for (const auto& [node, all] : server.nodes) {
    const auto cpus = cpu_intersection(all, server.online);
    if (cpus.empty()) continue;
    if (!now.empty() && now != server.online && cpu_intersection(now, cpus) == now) return cpus;
    int taken = 0;
    for (const auto cpu : cpus) taken += usage_count(server, cpu);
    const auto each = static_cast<double>(taken) / static_cast<double>(cpus.size());
    if (best.empty() || each < least) best = cpus, least = each;
  }
  return best;
}

cpu_list cpus_of_nodes(const cpu_limits& limits, const processors& server, const cpu_list& now) {
  cpu_list all;
  if (limits.is_node_balanced) all = least_busy_node(server, now);
  for (const auto node : limits.nodes)
    if (const auto at = server.nodes.find(node); at != server.nodes.end())
      all.merge(cpu_intersection(at->second, server.online));
  return all.empty() ? server.online : all;
}

}  // namespace

cpu_list parse_cpu_list(const std::string& text) {
  const auto line = text.substr(0, text.find('\n'));
  if (const auto one = units::number(line)) return {*one};
  return units::cpu_set(line).value_or(cpu_list{});
}

std::string cpu_text(const cpu_list& cpus) {
  std::string text;
  for (auto at = cpus.begin(); at != cpus.end();) {
    const auto first = *at;
    auto last = first;
    while (++at != cpus.end() && *at == last + 1) last = *at;
    text += (text.empty() ? "" : ",") + std::to_string(first);
    if (last != first) text += "-" + std::to_string(last);
  }
  return text;
}

bool has_automatic_cpus(const cpu_limits& limits) {
  return limits.count || limits.is_node_balanced;
}

cpu_list choose_cpus(const cpu_limits& limits, const processors& server, const cpu_list& now) {
  if (!limits.pinned.empty()) {
    const auto there =
        cpu_intersection(cpu_list(limits.pinned.begin(), limits.pinned.end()), server.online);
    return there.empty() ? server.online : there;
  }
  const auto among = cpus_of_nodes(limits, server, now);
  const auto count = limits.count.value_or(0);
  if (count == 0 || count >= among.size()) return among;
  // Sorting puts the least used CPUs first, and among those the container's current CPUs.
  std::vector<std::tuple<int, bool, std::uint64_t>> all;
  for (const auto cpu : among) all.emplace_back(usage_count(server, cpu), !now.contains(cpu), cpu);
  std::sort(all.begin(), all.end());
  cpu_list chosen;
  for (std::size_t i = 0; i < count; ++i) chosen.insert(std::get<2>(all[i]));
  return chosen;
}

}  // namespace muster::instances
