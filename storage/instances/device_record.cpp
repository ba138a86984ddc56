#include "storage/instances/device_record.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/box/device_text.hpp"
#include "schemas/box/nic_text.hpp"
#include "storage/identity.hpp"

#include <cstring>

namespace muster::instances {

namespace {

/// Writes words, each preceded by its length, so that a word may contain any byte.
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
    std::string word(is_cut_ ? std::string_view{} : left_.substr(sizeof size, size));
    left_.remove_prefix(is_cut_ ? left_.size() : sizeof size + size);
    return word;
  }

private:
  std::string_view left_;
  bool is_cut_ = false;
};

/// The first texts of a NIC follow the word "nic". Each of the others is a separate entry, which is
/// written only if the text is not empty.
constexpr std::size_t first_nic_texts = 10;
constexpr std::size_t later_nic_texts = std::tuple_size_v<nic_text::record> - first_nic_texts;

struct stored_nic {
  nic_text::record texts;
  bool has_gvrp = false;
  bool is_connected = true;
};

constexpr std::string disk::* disk_texts[]{&disk::device, &disk::directory, &disk::path,
                                           &disk::host_path, &disk::below};
constexpr bool disk::* disk_flags[]{&disk::is_read_only, &disk::is_recursive, &disk::is_shifted,
                                    &disk::is_required};

void put_proxy(word_writer& to, const proxy& p) {
  using device_text::format_id;
  to.put({"proxy", p.device, p.listen, p.connect, p.listens_inside ? "instance" : "",
          format_id(p.uid), format_id(p.gid), device_text::format_mode(p.mode), format_id(p.as_uid),
          format_id(p.as_gid), p.sends_proxy_header ? "true" : "", p.is_nat ? "true" : ""});
}

proxy next_proxy(word_reader& from) {
  proxy p;
  for (auto* text : {&p.device, &p.listen, &p.connect}) *text = from.next();
  p.listens_inside = device_text::binds_inside(from.next());
  for (auto* id : {&p.uid, &p.gid}) *id = device_text::parse_id(from.next());
  p.mode = device_text::parse_mode(from.next());
  for (auto* id : {&p.as_uid, &p.as_gid}) *id = device_text::parse_id(from.next());
  for (auto* flag : {&p.sends_proxy_header, &p.is_nat}) *flag = !from.next().empty();
  return p;
}

stored_nic next_nic(word_reader& from) {
  stored_nic n;
  for (std::size_t i = 0; i < first_nic_texts; ++i) n.texts[i] = from.next();
  return n;
}

nic parse_stored_nic(const stored_nic& stored) {
  auto n = nic_text::from_record(stored.texts);
  n.has_gvrp = stored.has_gvrp;
  n.is_connected = stored.is_connected;
  return n;
}

disk next_disk(word_reader& from) {
  disk d;
  for (const auto text : disk_texts) d.*text = from.next();
  d.node = device_text::parse_node(from.next());
  for (const auto flag : disk_flags) d.*flag = !from.next().empty();
  return d;
}

}  // namespace

status store_device_record(const std::string& path, const device_record& record) {
  word_writer to;
  const auto& c = record.has;
  to.put({"field", "data_dir", c.data_dir});
  to.put({"field", "id", std::to_string(c.id.value)});
  if (!c.uuid.empty()) to.put({"field", "uuid", c.uuid});
  for (const auto& n : c.nics) {
    to.put({"nic"});
    const auto texts = nic_text::to_record(n);
    for (std::size_t i = 0; i < first_nic_texts; ++i) to.put({texts[i]});
    for (std::size_t i = 0; i < later_nic_texts; ++i)
      if (const auto& text = texts[first_nic_texts + i]; !text.empty())
        to.put({"of nic", std::to_string(i), text});
    if (n.has_gvrp) to.put({"gvrp", "", ""});
    if (!n.is_connected) to.put({"disconnected", "", ""});
  }
  for (const auto& d : c.disks) {
    to.put({"disk"});
    for (const auto text : disk_texts) to.put({d.*text});
    to.put({device_text::format_node(d.node)});
    for (const auto flag : disk_flags) to.put({d.*flag ? "yes" : ""});
    if (!d.owners.empty()) to.put({"owners", "", d.owners});
    if (d.propagation.kind != propagation_kind::unset)
      to.put({"propagation", "", device_text::format_propagation(d.propagation)});
    if (!d.options.empty()) to.put({"mount", "", d.options});
  }
  for (const auto& p : c.proxies) put_proxy(to, p);
  for (const auto& [key, value] : c.config) to.put({"config", key, value});
  for (const auto& [key, value] : record.notes) to.put({"option", key, value});
  return storage::write_passing_file(path, to.take());
}

result<device_record> load_device_record(const std::string& path) {
  const auto text = storage::read_file(path);
  MUSTER_TRY(text);
  device_record record;
  auto& c = record.has;
  word_reader from(*text);
  std::vector<stored_nic> nics;
  while (!from.is_at_end()) {
    const auto kind = from.next();
    if (kind == "nic") nics.push_back(next_nic(from));
    if (kind == "disk") c.disks.push_back(next_disk(from));
    if (kind == "proxy") c.proxies.push_back(next_proxy(from));
    if (kind == "nic" || kind == "disk" || kind == "proxy") continue;
    const auto key = from.next();
    const auto value = from.next();
    if (kind == "field" && key == "data_dir") c.data_dir = value;
    if (kind == "field" && key == "uuid") c.uuid = value;
    if (kind == "field" && key == "id") c.id = {units::number(value).value_or(0)};
    if (kind == "owners" && !c.disks.empty()) c.disks.back().owners = value;
    if (kind == "propagation" && !c.disks.empty())
      c.disks.back().propagation = device_text::parse_propagation(value);
    if (kind == "mount" && !c.disks.empty()) c.disks.back().options = value;
    if (const auto i = units::number(key, later_nic_texts - 1);
        kind == "of nic" && i && !nics.empty())
      nics.back().texts[first_nic_texts + *i] = value;
    if (kind == "gvrp" && !nics.empty()) nics.back().has_gvrp = true;
    if (kind == "disconnected" && !nics.empty()) nics.back().is_connected = false;
    if (kind == "config") c.config[key] = value;
    if (kind == "option") record.notes[key] = value;
  }
  if (from.is_cut()) return fail(errc::corrupt, "The file " + path + " is truncated");
  for (const auto& n : nics) c.nics.push_back(parse_stored_nic(n));
  return record;
}

}  // namespace muster::instances
