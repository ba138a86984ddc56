#include "actors/host/hardware.hpp"
#include "actors/host/tree.hpp"
#include "schemas/basic/units.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <map>
#include <sstream>

namespace muster::host {

namespace {

using fields = std::map<std::string, std::string>;

/// "NAME<spaces>: VALUE" lines.
fields fields_of(const std::string& text) {
  fields all;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    const auto colon = line.find(':');
    if (colon == std::string::npos) continue;
    const auto name_end = line.find_last_not_of(" \t", colon - 1);
    const auto value = line.find_first_not_of(" \t", colon + 1);
    all[line.substr(0, name_end + 1)] = value == std::string::npos ? "" : line.substr(value);
  }
  return all;
}

/// /proc/cpuinfo, by processor.
std::map<std::uint64_t, fields> processors_of(const std::string& text) {
  std::map<std::uint64_t, fields> all;
  for (std::size_t from = 0; from < text.size();) {
    const auto end = std::min(text.find("\n\n", from), text.size());
    auto one = fields_of(text.substr(from, end - from));
    if (one.contains("processor")) all[std::stoull("0" + one["processor"])] = std::move(one);
    from = end + 2;
  }
  return all;
}

std::uint64_t mhz_in(const std::string& khz_file) { return number_in(khz_file) / 1000; }

std::vector<cpu_cache> caches_of(const std::string& cpu) {
  std::vector<cpu_cache> all;
  for (const auto& name : names_in(cpu + "/cache", "index")) {
    const auto at = cpu + "/cache/" + name;
    all.push_back(
        {number_in(at + "/level"), text_in(at + "/type"), number_in(at + "/size") * 1024});
  }
  return all;
}

/// The one with this number, made if it is new.
template <class T>
T& one_of(std::vector<T>& all, std::uint64_t T::* number, std::uint64_t wanted) {
  const auto at =
      std::find_if(all.begin(), all.end(), [&](const T& one) { return one.*number == wanted; });
  if (at != all.end()) return *at;
  all.emplace_back().*number = wanted;
  return all.back();
}

cpu_core& core_of(cpu_socket& in, std::uint64_t die, std::uint64_t cluster, std::uint64_t core) {
  for (auto& c : in.cores)
    if (c.die == die && c.cluster == cluster && c.core == core) return c;
  in.cores.push_back({core, die, 0, {}, {}, cluster});
  return in.cores.back();
}

std::uint64_t cpu_cluster_of(const std::string& cpu) {
  constexpr std::uint64_t unknown_on_x86 = 0xffff;
  const auto id = number_in(cpu + "/topology/cluster_id");
  return id == unknown_on_x86 ? 0 : id;
}

std::uint64_t numa_node_of(const std::string& cpu) {
  const auto nodes = names_in(cpu, "node");
  return nodes.empty() ? 0 : std::stoull(nodes.front().substr(4));
}

std::vector<std::string> words_of(const std::string& text) {
  std::istringstream in(text);
  std::vector<std::string> all;
  for (std::string word; in >> word;) all.push_back(word);
  return all;
}

std::vector<cpu_socket> sockets_in(const std::string& root) {
  const auto folder = root + "/sys/devices/system/cpu";
  auto told = processors_of(text_in(root + "/proc/cpuinfo"));
  const auto isolated = numbers_of_list(text_in(folder + "/isolated"));
  std::vector<cpu_socket> all;
  for (const auto& name : names_in(folder, "cpu")) {
    const auto at = folder + "/" + name;
    // The kernel removes the topology of an offline thread, so its core is unknown.
    if (text_in(at + "/online") == "0" && names_in(at + "/topology").empty()) continue;
    const auto id = std::stoull(name.substr(3));
    auto& about = told[id];
    auto& socket =
        one_of(all, &cpu_socket::socket, number_in(at + "/topology/physical_package_id"));
    if (socket.cores.empty()) {
      socket.name = about["model name"];
      socket.vendor = about["vendor_id"];
      socket.mhz = mhz_in(at + "/cpufreq/scaling_cur_freq");
      socket.mhz_min = mhz_in(at + "/cpufreq/cpuinfo_min_freq");
      socket.mhz_max = mhz_in(at + "/cpufreq/cpuinfo_max_freq");
      socket.caches = caches_of(at);
      std::string word;  // "46 bits physical, 48 bits virtual"
      std::istringstream(about["address sizes"]) >> socket.physical_address_bits >> word >> word >>
          socket.virtual_address_bits;
    }
    auto& core = core_of(socket, number_in(at + "/topology/die_id"), cpu_cluster_of(at),
                         number_in(at + "/topology/core_id"));
    if (core.threads.empty()) {
      core.mhz = mhz_in(at + "/cpufreq/scaling_cur_freq");
      core.flags = words_of(about.contains("flags") ? about["flags"] : about["Features"]);
    }
    core.threads.push_back({id, numa_node_of(at), core.threads.size(),
                            text_in(at + "/online") != "0",
                            std::find(isolated.begin(), isolated.end(), id) != isolated.end()});
  }
  return all;
}

/// @param text of /proc/meminfo, or of a node, whose lines begin with its name
memory_use memory_in(const std::string& text) {
  const auto told = fields_of(text);
  const auto number = [&](const std::string& name) -> std::uint64_t {
    for (const auto& [key, value] : told)
      if (key == name || key.ends_with(" " + name)) return std::stoull("0" + value);
    return 0;
  };
  memory_use m;
  m.total = number("MemTotal") * 1024;
  const auto available = number("MemAvailable");
  m.used = m.total - (available != 0 ? available : number("MemFree") + number("FilePages")) * 1024;
  m.hugepage = number("Hugepagesize") * 1024;
  m.hugepages_total = number("HugePages_Total");
  m.hugepages_used = m.hugepages_total - number("HugePages_Free");
  return m;
}

void count_hugepages_in_bytes(memory_use& m, std::uint64_t size_bytes) {
  m.hugepages_total *= size_bytes;
  m.hugepages_used *= size_bytes;
}

load_now load_in(const std::string& proc) {
  load_now l;
  std::istringstream(text_in(proc + "/loadavg")) >> l.average_1min >> l.average_5min >>
      l.average_15min;
  // The count in loadavg includes threads.
  for (const auto& name : names_in(proc))
    if (name.find_first_not_of("0123456789") == name.npos) ++l.processes;
  return l;
}

/// Returns the name that SMBIOS gives to a chassis type, or the number if it has none.
std::string chassis_type_name(const std::string& number) {
  const auto names = units::list(
      "Other,Unknown,Desktop,Low Profile Desktop,Pizza Box,Mini Tower,Tower,Portable,Laptop,"
      "Notebook,Hand Held,Docking Station,All in One,Sub Notebook,Space-saving,Lunch Box,"
      "Main Server Chassis,Expansion Chassis,SubChassis,Bus Expansion Chassis,Peripheral Chassis,"
      "RAID Chassis,Rack Mount Chassis,Sealed-case PC,Multi-system chassis,Compact PCI,"
      "Advanced TCA,Blade,Blade Enclosure,Tablet,Convertible,Detachable,IoT Gateway,Embedded PC,"
      "Mini PC,Stick PC");
  const auto type = units::number(number, names.size()).value_or(0);
  return type == 0 ? number : names[type - 1];
}

}  // namespace

std::uint64_t machine::cpus() const {
  std::uint64_t count = 0;
  for (const auto& s : sockets)
    for (const auto& c : s.cores)
      for (const auto& t : c.threads) count += t.is_online ? 1 : 0;
  return count;
}

system_about look_at_system(const std::string& root) {
  const auto told = [&](const char* name) { return text_in(root + "/sys/class/dmi/id/" + name); };
  system_about s;
  for (const auto& [name, file] :
       std::initializer_list<std::pair<const char*, const char*>>{{"uuid", "product_uuid"},
                                                                  {"vendor", "sys_vendor"},
                                                                  {"product", "product_name"},
                                                                  {"family", "product_family"},
                                                                  {"version", "product_version"},
                                                                  {"sku", "product_sku"},
                                                                  {"serial", "product_serial"}})
    s.fields.emplace_back(name, told(file));
  const auto flags = words_of(fields_of(text_in(root + "/proc/cpuinfo"))["flags"]);
  const bool is_virtual = std::find(flags.begin(), flags.end(), "hypervisor") != flags.end();
  s.fields.emplace_back("type", is_virtual ? "virtual-machine" : "physical");
  const auto add_part = [&](const char* name, const std::string& prefix,
                            std::initializer_list<const char*> fields) {
    std::map<std::string, std::string> part;
    for (const char* field : fields) part[field] = told((prefix + field).c_str());
    if (part["vendor"].empty()) part.clear();
    s.parts.emplace_back(name, std::move(part));
  };
  add_part("firmware", "bios_", {"vendor", "date", "version"});
  add_part("chassis", "chassis_", {"vendor", "type", "serial", "version"});
  if (auto& chassis = s.parts.back().second; !chassis.empty())
    chassis["type"] = chassis_type_name(chassis["type"]);
  add_part("motherboard", "board_", {"vendor", "name", "serial", "version"});
  if (auto& board = s.parts.back().second; !board.empty()) {
    board["product"] = board["name"];
    board.erase("name");
  }
  return s;
}

memory_use look_at_memory(const std::string& root) {
  auto m = memory_in(text_in(root + "/proc/meminfo"));
  count_hugepages_in_bytes(m, m.hugepage);
  return m;
}

machine look_at_machine(const std::string& root) {
  machine m;
  m.sockets = sockets_in(root);
  m.memory = look_at_memory(root);
  const auto nodes = root + "/sys/devices/system/node";
  for (const auto& name : names_in(nodes, "node")) {
    auto node = memory_in(text_in(nodes + "/" + name + "/meminfo"));
    node.numa_node = std::stoull(name.substr(4));
    count_hugepages_in_bytes(node, m.memory.hugepage);
    m.nodes.push_back(node);
  }
  m.load = load_in(root + "/proc");
  return m;
}

std::string os_release_field(const char* field) {
  auto content = storage::read_file("/etc/os-release");
  if (!content) return "";
  const auto at = ("\n" + *content).find("\n" + std::string(field) + "=");
  if (at == std::string::npos) return "";
  auto value = content->substr(at + std::string(field).size() + 1);
  value = value.substr(0, value.find('\n'));
  if (value.size() >= 2 && value.front() == '"') value = value.substr(1, value.size() - 2);
  return value;
}

}  // namespace muster::host
