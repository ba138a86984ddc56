#include "actors/instances/container.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <filesystem>

namespace muster::instances {

namespace {

std::uint64_t number_in(const std::string& text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

}  // namespace

std::string router_of(const std::string& data_dir, const std::string& network) {
  return data_dir + "/networks/" + network + "/router";
}

std::string container_name(object_id id) { return "i" + std::to_string(id.value); }

int shutdown_patience_s(const string_map& config) {
  constexpr std::uint64_t usual_s = 30;
  constexpr std::uint64_t most_s = 3600;
  const auto set = units::number(value_in(config, "boot.host_shutdown_timeout"));
  return static_cast<int>(std::min(set.value_or(usual_s), most_s));
}

object_id container_of_name(const std::string& name) {
  const object_id id{name.empty() ? 0 : number_in(name.substr(1))};
  return container_name(id) == name ? id : object_id{};
}

bool is_unpacked_name(std::string_view name) {
  if (name.starts_with('.')) name.remove_prefix(1);
  return name == no_image || (name.size() == 64 &&
                              name.find_first_not_of("0123456789abcdef") == std::string_view::npos);
}

std::string containers_directory(const std::string& data_dir) { return data_dir + "/containers"; }

std::vector<std::string> own_containers(const std::string& data_dir) {
  std::vector<std::string> all{containers_directory(data_dir)};
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator(data_dir, none))
    if (entry.path().filename().string().starts_with("before-reset"))
      all.push_back(containers_directory(entry.path()));
  return all;
}

bool has_containers_aside(const std::string& data_dir) {
  const auto all = own_containers(data_dir);
  return std::any_of(all.begin() + 1, all.end(), [](const std::string& containers) {
    std::error_code none;
    return std::filesystem::exists(containers, none) &&
           !std::filesystem::is_empty(containers, none);
  });
}

std::string container_directory(const std::string& data_dir, object_id id) {
  return containers_directory(data_dir) + "/" + container_name(id);
}

std::string pool_directory(const std::string& data_dir, const std::string& pool, object_id id) {
  return data_dir + "/storage-pools/" + pool + "/containers/" + container_name(id);
}

std::string link_to_pool(const std::string& pool, object_id id) {
  return "../storage-pools/" + pool + "/containers/" + container_name(id);
}

std::string pool_of(const std::string& data_dir, object_id id) {
  std::error_code none;
  const auto to = std::filesystem::read_symlink(container_directory(data_dir, id), none);
  return none ? "default" : to.parent_path().parent_path().filename().string();
}

std::string unpacked_directory(const std::string& data_dir, const std::string& pool,
                               const std::string& image) {
  return data_dir + "/storage-pools/" + pool + "/images/" + image;
}

namespace {

/// Words one after the other, each behind its length: any byte may stand in one.
class word_writer {
public:
  void put(std::initializer_list<std::string_view> words) {
    for (const auto& w : words) {
      const auto size = static_cast<std::uint32_t>(w.size());
      all_.append(reinterpret_cast<const char*>(&size), sizeof size).append(w);
    }
  }
  std::string take() { return std::move(all_); }

private:
  std::string all_;
};

class word_reader {
public:
  explicit word_reader(std::string_view all) : left_(all) {}
  [[nodiscard]] bool is_at_end() const { return left_.empty(); }
  [[nodiscard]] bool is_cut() const { return is_cut_; }
  std::string next() {
    std::uint32_t size = 0;
    if (left_.size() >= sizeof size) std::memcpy(&size, left_.data(), sizeof size);
    is_cut_ = is_cut_ || left_.size() < sizeof size || left_.size() - sizeof size < size;
    const std::string word(is_cut_ ? std::string_view{} : left_.substr(sizeof size, size));
    left_.remove_prefix(is_cut_ ? left_.size() : sizeof size + size);
    return word;
  }

private:
  std::string_view left_;
  bool is_cut_ = false;
};

void set_field(container& c, const std::string& key, const std::string& value) {
  if (key == "data_dir") c.data_dir = value;
  if (key == "id") c.id = {number_in(value)};
  if (key == "generation") c.generation = number_in(value);
  if (key == "cluster") c.cluster = value;
  if (key == "uuid") c.uuid = value;
  if (key == "host_name") c.host_name = value;
  if (key == "shown_name") c.shown_name = value;
  if (key == "architecture") c.architecture = value;
  if (key == "ephemeral") c.is_ephemeral = value == "true";
  if (key == "machine") c.is_machine = value == "true";
  if (key == "image") c.image = value;
  if (key == "tree") c.tree = value;
  if (key == "disk_size") c.disk_size = number_in(value);
}

constexpr std::string nic::* nic_texts[]{&nic::device,  &nic::name,      &nic::type, &nic::link,
                                         &nic::hwaddr,  &nic::host_name, &nic::mtu,  &nic::queue,
                                         &nic::ingress, &nic::egress};
/// Each comes by itself if it is set: an earlier build has not written it.
constexpr std::string nic::* later_nic_texts[]{
    &nic::filter, &nic::filter_label, &nic::ipv4, &nic::ipv6,    &nic::gate,
    &nic::routes, &nic::vlan,         &nic::own,  &nic::gateway, &nic::bridge_mtu};
constexpr std::string disk::* disk_texts[]{&disk::device,    &disk::directory, &disk::path,
                                           &disk::host_path, &disk::below,     &disk::node};
constexpr bool disk::* disk_flags[]{&disk::is_read_only, &disk::is_recursive, &disk::is_shifted,
                                    &disk::is_required};

constexpr std::string proxy::* proxy_texts[]{
    &proxy::device, &proxy::listen, &proxy::connect, &proxy::bind,  &proxy::uid, &proxy::gid,
    &proxy::mode,   &proxy::as_uid, &proxy::as_gid,  &proxy::tells, &proxy::nat};

proxy next_proxy(word_reader& from) {
  proxy p;
  for (const auto text : proxy_texts) p.*text = from.next();
  return p;
}

nic next_nic(word_reader& from) {
  nic n;
  for (const auto text : nic_texts) n.*text = from.next();
  return n;
}

disk next_disk(word_reader& from) {
  disk d;
  for (const auto text : disk_texts) d.*text = from.next();
  for (const auto flag : disk_flags) d.*flag = !from.next().empty();
  return d;
}

}  // namespace

std::string encode(const helper_wish& w) {
  word_writer to;
  const auto& c = w.what;
  to.put({"field", "data_dir", c.data_dir});
  to.put({"field", "id", std::to_string(c.id.value)});
  to.put({"field", "cluster", c.cluster});
  to.put({"field", "uuid", c.uuid});
  to.put({"field", "generation", std::to_string(c.generation)});
  to.put({"field", "host_name", c.host_name});
  to.put({"field", "shown_name", c.shown_name});
  to.put({"field", "architecture", c.architecture});
  to.put({"field", "ephemeral", c.is_ephemeral ? "true" : "false"});
  to.put({"field", "image", c.image});
  to.put({"field", "tree", c.tree});
  to.put({"field", "disk_size", std::to_string(c.disk_size)});
  if (c.is_machine) to.put({"field", "machine", "true"});
  for (const auto& [name, value] : c.boot_priorities) to.put({"boot", name, value});
  for (const auto& [name, device] : c.drives)
    for (const auto& [key, value] : device) to.put({"drive", name, key, value});
  for (const auto& n : c.nics) {
    to.put({"nic"});
    for (const auto text : nic_texts) to.put({n.*text});
    for (std::size_t i = 0; i < std::size(later_nic_texts); ++i)
      if (const auto& text = n.*later_nic_texts[i]; !text.empty())
        to.put({"of nic", std::to_string(i), text});
  }
  for (const auto& d : c.disks) {
    to.put({"disk"});
    for (const auto text : disk_texts) to.put({d.*text});
    for (const auto flag : disk_flags) to.put({d.*flag ? "yes" : ""});
    if (!d.owners.empty()) to.put({"owners", "", d.owners});
    if (!d.propagation.empty()) to.put({"propagation", "", d.propagation});
    if (!d.options.empty()) to.put({"mount", "", d.options});
  }
  for (const auto& p : c.proxies) {
    to.put({"proxy"});
    for (const auto text : proxy_texts) to.put({p.*text});
  }
  for (const auto& b : c.bounds) to.put({"bound", b.path, b.read, b.write});
  for (const auto& [key, value] : c.config) to.put({"config", key, value});
  for (const auto& [key, value] : w.options) to.put({"option", key, value});
  for (const auto& [key, value] : w.environment) to.put({"environment", key, value});
  for (const auto& word : w.command) to.put({"command", word});
  return to.take();
}

result<helper_wish> decode_wish(std::string_view message) {
  helper_wish w;
  word_reader from(message);
  while (!from.is_at_end()) {
    const auto kind = from.next();
    if (kind == "nic") w.what.nics.push_back(next_nic(from));
    if (kind == "disk") w.what.disks.push_back(next_disk(from));
    if (kind == "proxy") w.what.proxies.push_back(next_proxy(from));
    if (kind == "nic" || kind == "disk" || kind == "proxy") continue;
    auto first = from.next();
    if (kind == "command") {
      w.command.push_back(std::move(first));
      continue;
    }
    auto second = from.next();
    if (kind == "field") set_field(w.what, first, second);
    if (kind == "owners" && !w.what.disks.empty()) w.what.disks.back().owners = second;
    if (kind == "propagation" && !w.what.disks.empty()) w.what.disks.back().propagation = second;
    if (kind == "mount" && !w.what.disks.empty()) w.what.disks.back().options = second;
    if (const auto i = number_in(first);
        kind == "of nic" && !w.what.nics.empty() && i < std::size(later_nic_texts))
      w.what.nics.back().*later_nic_texts[i] = second;
    if (kind == "config") w.what.config[first] = std::move(second);
    if (kind == "option") w.options[first] = std::move(second);
    if (kind == "environment") w.environment[first] = std::move(second);
    if (kind == "boot") w.what.boot_priorities[first] = second;
    if (kind == "drive") w.what.drives[first][second] = from.next();
    if (kind == "bound") w.what.bounds.push_back({first, second, from.next()});
  }
  if (from.is_cut()) return fail(errc::corrupt, "the message to the container helper is truncated");
  return w;
}

container from_arguments(const std::vector<std::string>& arguments) {
  container c;
  for (const auto& a : arguments)
    if (const auto equals = a.find('='); equals != std::string::npos)
      set_field(c, a.substr(0, equals), a.substr(equals + 1));
  return c;
}

}  // namespace muster::instances
