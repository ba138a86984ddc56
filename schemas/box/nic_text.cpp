#include "schemas/box/nic_text.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>

namespace muster::instances::nic_text {

namespace {

constexpr std::array<std::string_view, 7> type_names{"",     "veth", "macvlan", "ipvlan",
                                                     "phys", "wire", "routed"};
constexpr std::array<std::string_view, 8> mode_names{"",         "bridge", "vepa", "private",
                                                     "passthru", "l2",     "l3s",  "isolated"};
static_assert(type_names.size() == static_cast<std::size_t>(nic_type::last) + 1);
static_assert(mode_names.size() == static_cast<std::size_t>(nic_mode::last) + 1);
constexpr std::string_view vrf_prefix = "vrf:";

void append(std::string& list, const std::string& item) {
  list += (list.empty() ? "" : ",") + item;
}

template <class Value>
std::string format_list(const std::vector<Value>& values) {
  std::string list;
  for (const auto& one : values) append(list, one.text());
  return list;
}

std::optional<unsigned> parse_decimal(std::string_view text) {
  return net::parse_number(text, UINT32_MAX, net::number_syntax::lenient);
}

template <class Enum>
std::string parse_name(std::string_view text, const auto& names, Enum& to) {
  const auto at = std::ranges::find(names, text);
  to = at == names.end() ? Enum{} : static_cast<Enum>(at - names.begin());
  return std::string(at == names.end() ? text : "");
}

template <class Value>
std::string store(std::string_view text, const std::optional<Value>& parsed,
                  std::optional<Value>& to) {
  to = parsed;
  return std::string(parsed ? "" : text);
}

template <class Value>
std::string parse_items(std::string_view text, std::optional<Value> (*parse_item)(std::string_view),
                        std::vector<Value>& to) {
  std::string invalid;
  to.clear();
  for (const auto& item : units::words(text)) {
    if (const auto value = parse_item(item))
      to.push_back(*value);
    else
      invalid = item;
  }
  return invalid;
}

// `write` and `read` convert each type of field.
template <class Value>
  requires requires(Value value) { nic_text::format(value); }
std::string write(const Value& value) {
  return nic_text::format(value);
}
template <class Value>
  requires requires(Value value) { nic_text::parse("", value); }
void read(std::string_view text, Value& to) {
  nic_text::parse(text, to);
}

std::string write(const std::string& text) { return text; }
void read(std::string_view text, std::string& to) { to = text; }

std::string write(const std::uint64_t& bits) { return format_bits(bits); }
void read(std::string_view text, std::uint64_t& to) { to = units::number(text).value_or(0); }

void read(std::string_view text, nic_type& to) { parse_name(text, type_names, to); }

std::string write(const std::optional<net::mac_address>& one) { return one ? one->text() : ""; }
std::string write(const std::vector<net::prefix>& all) { return format_list(all); }

std::string write(const std::vector<net::port_range>& all) { return format_list(all); }
void read(std::string_view text, std::vector<net::port_range>& to) {
  const auto all = net::parse_ports(text);
  to = all ? *all : std::vector<net::port_range>{};
}

std::string write(const std::optional<nic_vlan>& vlan) {
  return vlan ? vlan->parent + "." + (vlan->id ? std::to_string(*vlan->id) : "none") : "";
}
void read(std::string_view text, std::optional<nic_vlan>& to) {
  to.reset();
  if (const auto dot = text.rfind('.'); dot != std::string_view::npos)
    to = nic_vlan{std::string(text.substr(0, dot)), parse_decimal(text.substr(dot + 1))};
}

std::string write(const family_set& families) {
  std::string list;
  for (const int family : {4, 6})
    if (families.contains(family)) append(list, std::to_string(family));
  return list;
}
void read(std::string_view text, family_set& to) {
  to = {text.find('4') != std::string_view::npos, text.find('6') != std::string_view::npos};
}

std::string write(const host_tables& tables) {
  std::string list;
  for (const auto id : tables.ids) append(list, std::to_string(id));
  if (!tables.vrf.empty()) append(list, std::string(vrf_prefix) + tables.vrf);
  return list;
}

template <class Value>
std::string write(const automatic_or<Value>& setting) {
  return setting.is_off() ? "none" : nic_text::format(setting.value);
}
template <class Value>
void read(std::string_view text, automatic_or<Value>& to) {
  to = {text.empty(), Value::parse(text)};
}

/// Calls `visit` with the fields of a `record`, in their stored order.
void with_record_fields(auto& n, const auto& visit) {
  visit(n.device, n.name, n.type, n.link, n.hwaddr, n.host_name, n.mtu, n.queue, n.ingress.rate,
        n.egress.rate, n.filter, n.filter_label, n.ipv4, n.ipv6, n.gate, n.routes, n.vlan, n.own,
        n.gateway, n.bridge_mtu, n.mode, n.host_addresses, n.without_gateway, n.ipv4_tables,
        n.ipv6_tables, n.unprobed, n.tagged_vlans, n.priority, n.qdisc, n.qdisc_attachment, n.own6,
        n.gateway6, n.ipvlan_addresses, n.ingress.bucket, n.ingress.burst, n.egress.bucket,
        n.egress.burst);
}

/// Removes the last `separator` and the text after it from `text`, and returns the latter.
std::string_view take_last(std::string_view& text, std::string_view separator) {
  const auto at = text.rfind(separator);
  if (at == std::string_view::npos) return {};
  const auto taken = text.substr(at + separator.size());
  text = text.substr(0, at);
  return taken;
}

std::string_view take_first_word(std::string_view& text) {
  const auto word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(text.size(), word.size() + 1));
  return word;
}

}  // namespace

std::string format(nic_type type) {
  return std::string(type_names.at(static_cast<std::size_t>(type)));
}
std::string format(nic_mode mode) {
  return std::string(mode_names.at(static_cast<std::size_t>(mode)));
}
std::string format(const std::optional<unsigned>& number) {
  return number ? std::to_string(*number) : "";
}
std::string format(const std::optional<net::address>& address) {
  return address ? address->text() : "";
}
std::string format(const std::optional<net::prefix>& address) {
  return address ? address->text() : "";
}
std::string format(const std::vector<net::address>& addresses) { return format_list(addresses); }
std::string format_bits(std::uint64_t bits) { return bits == 0 ? "" : std::to_string(bits); }

std::string parse(std::string_view text, nic_mode& to) { return parse_name(text, mode_names, to); }
std::string parse(std::string_view text, std::optional<unsigned>& to) {
  return store(text, parse_decimal(text), to);
}
std::string parse(std::string_view text, std::optional<net::address>& to) {
  return store(text, net::address::parse(net::without_leading_zeros(text)), to);
}
std::string parse(std::string_view text, std::optional<net::prefix>& to) {
  return store(text, net::prefix::parse(net::without_leading_zeros(text)), to);
}
std::string parse(std::string_view text, std::optional<net::mac_address>& to) {
  return store(text, net::mac_address::parse(text), to);
}
std::string parse(std::string_view text, std::vector<net::address>& to) {
  return parse_items(text, net::address::parse, to);
}
std::string parse(std::string_view text, std::vector<net::prefix>& to) {
  return parse_items(text, net::prefix::parse_route, to);
}
std::string parse(std::string_view text, host_tables& to) {
  to.vrf = take_last(text, vrf_prefix);
  return parse_items(text, parse_decimal, to.ids);
}

record to_record(const nic& n) {
  record texts;
  with_record_fields(n, [&](const auto&... field) {
    static_assert(sizeof...(field) == std::tuple_size_v<record>);
    texts = {write(field)...};
  });
  return texts;
}

nic from_record(const record& texts) {
  nic n;
  std::size_t next = 0;
  with_record_fields(n, [&](auto&... field) { (read(texts.at(next++), field), ...); });
  return n;
}

std::string to_connection(const nic& n) {
  auto text = write(n.type) + " " + n.link + " " + write(n.vlan) + " " + write(n.ipv4) + " " +
              write(n.ipv6) + " " + write(n.gate) + " " +
              (n.type == nic_type::veth ? "" : write(n.routes));
  for (const auto& [label, value] : {std::pair{" mode=", write(n.mode)},
                                     {" via=", write(n.host_addresses)},
                                     {" tagged=", write(n.tagged_vlans)},
                                     {" gvrp=", n.has_gvrp ? "on" : ""},
                                     {" tables4=", write(n.ipv4_tables)},
                                     {" tables6=", write(n.ipv6_tables)}})
    if (!value.empty()) text += label + value;
  return text;
}

nic from_connection(std::string_view text) {
  nic n;
  read(take_first_word(text), n.type);
  n.link = take_first_word(text);
  read(take_first_word(text), n.vlan);
  read(take_last(text, " tables6="), n.ipv6_tables);
  read(take_last(text, " tables4="), n.ipv4_tables);
  n.has_gvrp = !take_last(text, " gvrp=").empty();
  read(take_last(text, " tagged="), n.tagged_vlans);
  read(take_last(text, " via="), n.host_addresses);
  read(take_last(text, " mode="), n.mode);
  read(take_last(text, " "), n.routes);
  read(take_last(text, " "), n.gate);
  // The two address lists remain. They may contain spaces, so only the family tells them apart.
  std::string lists(text);
  std::ranges::replace(lists, ' ', ',');
  std::vector<net::address> addresses;
  read(lists, addresses);
  for (const auto& one : addresses) (one.is_v4() ? n.ipv4 : n.ipv6).push_back(one);
  return n;
}

}  // namespace muster::instances::nic_text
