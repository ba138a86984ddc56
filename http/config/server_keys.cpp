#include "http/config/server_keys.hpp"

#include "actors/fence/watchdog_settings.hpp"
#include "actors/host/limits/rates.hpp"
#include "actors/workflows/images/remote/web_proxy.hpp"
#include "http/config/service_keys.hpp"
#include "http/extensions/extensions.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/net/address.hpp"
#include "schemas/net/names.hpp"
#include "schemas/relations/mac_patterns.hpp"
#include "storage/images/image_writer.hpp"
#include "storage/instances/schedule.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <charconv>

namespace muster::http {

namespace {

using verdict = std::optional<std::string>;  ///< why a value is wrong

/// Gives the value as it is stored, or says what is wrong.
using type = verdict (*)(std::string& value);

struct required_text : std::string_view {
  constexpr required_text(const char* text) : std::string_view(text) {}  // NOLINT: from literals
};

/// A row of the server's table. `about` has no default, so the columns before it are mandatory.
struct server_key {
  std::string_view name;
  type check;
  std::string_view takes;
  effect does;
  secrecy value_is;
  tenant_access in_restricted_projects;
  required_text about;
  std::string_view by_default{};
  bool is_own = false;  ///< of one member
};

std::optional<std::int64_t> number(std::string_view text) {
  std::int64_t n = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), n);
  if (text.empty() || read.ec != std::errc{} || read.ptr != text.data() + text.size())
    return std::nullopt;
  return n;
}

verdict text(std::string&) { return std::nullopt; }

template <std::int64_t least, std::int64_t most>
verdict integer(std::string& value) {
  const auto n = number(value);
  if (!n) return "Invalid value for an integer \"" + value + "\"";
  if (*n < least || *n > most)
    return "Value must be between " + std::to_string(least) + " and " + std::to_string(most);
  return std::nullopt;
}

constexpr std::int64_t any = 1LL << 31;

verdict boolean(std::string& value) {
  std::string low = value;
  for (auto& c : low)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  const bool yes = low == "true" || low == "1" || low == "yes" || low == "on";
  const bool no = low == "false" || low == "0" || low == "no" || low == "off";
  if (!yes && !no) return "Invalid value for a boolean \"" + value + "\"";
  value = yes ? "true" : "false";
  return std::nullopt;
}

verdict one_of(const std::string& value, std::initializer_list<const char*> all) {
  std::string list;
  for (const auto* one : all) {
    if (value == one) return std::nullopt;
    list += (list.empty() ? "" : " ") + std::string(one);
  }
  return "Invalid value \"" + value + "\" (not one of [" + list + "])";
}

verdict drill_schedule(std::string& v) {
  constexpr std::size_t bytes_max = 256;
  if (v.size() <= bytes_max && instances::is_schedule(v) && !instances::names_start(v))
    return std::nullopt;
  return "Use five fields as in crontab(5), or @daily, @weekly or @monthly";
}

verdict watchdog_device(std::string& v) {
  if (fence::parse_watchdog_device(v)) return std::nullopt;
  return "Use /dev/watchdog or /dev/watchdogN";
}

verdict client_route(std::string& v) {
  if (v == "openfga")
    return "muster does not support OpenFGA: grant roles with muster access, or use a scriptlet";
  return one_of(v, {"allow", "deny", "scriptlet"});
}

verdict restricted_client_route(std::string& v) {
  return v == "tls" ? std::nullopt : client_route(v);
}

verdict mac_pattern(std::string& v) {
  if (is_mac_pattern(v)) return std::nullopt;
  return "Use a unicast MAC address in which x stands for each random digit, such as "
         "10:66:6a:xx:xx:xx";
}

verdict shutdown_action(std::string& v) { return one_of(v, {"shutdown", "evacuate"}); }
verdict pem_block(const std::string& v, const std::string& label) {
  if (v.find("-----BEGIN ") != v.npos && v.find(label + "-----") != v.npos) return std::nullopt;
  return "The value must be a PEM block of type " + label;
}
verdict tpm_certificate(std::string& v) { return pem_block(v, "CERTIFICATE"); }
verdict tpm_key(std::string& v) { return pem_block(v, "PRIVATE KEY"); }
verdict host_name(std::string& v) { return one_of(v, {"random", "mac"}); }
verdict compression(std::string& v) {
  auto name = v.substr(0, v.find(' '));
  if (auto wrong = one_of(name, {"bzip2", "gzip", "lz4", "lzma", "squashfs", "xz", "zstd", "none"}))
    return wrong;
  if (!v.ends_with(' ') && storage::is_compression(v)) return std::nullopt;
  return "Invalid value \"" + v + "\": " + name + " takes a level, as in \"" + name + " -3\"";
}
verdict architecture(std::string& v) {
  return one_of(v, {"i686", "x86_64", "armv6l", "armv7l", "armv8l", "aarch64", "ppc", "ppc64",
                    "ppc64le", "s390x", "mips", "mips64", "riscv32", "riscv64", "loongarch64"});
}

verdict tie_break(std::string& v) { return one_of(v, {"first", "random"}); }
verdict rank(std::string& v) { return one_of(v, {"instances", "resources"}); }

verdict threshold(std::string& value) {
  const auto n = number(value);
  if (!n) return "Offline threshold is not a number";
  if (*n < 10 || *n > 86400) return "Value must be between 10 and 86400 seconds";
  return std::nullopt;
}

verdict healing(std::string& value) {
  const auto n = number(value);
  if (!n) return "Value is not a number";
  if (*n < 0 || *n == 1 || *n == 2) return "Value must be 0 (never) or at least 3 seconds";
  return std::nullopt;
}

verdict healing_grace(std::string& value) {
  const auto n = number(value);
  if (value == "never" || (n && *n >= 3 && *n <= INT32_MAX)) return std::nullopt;
  return "Value must be \"never\", or a number of seconds that is at least 3";
}

verdict voters(std::string& value) {
  const auto n = number(value);
  if (!n) return "Value is not a number";
  if (*n < 3 || *n > 99 || *n % 2 == 0)
    return "Value must be an odd number equal to or higher than 3";
  return std::nullopt;
}

verdict standbys(std::string& value) {
  const auto n = number(value);
  if (!n) return "Value is not a number";
  if (*n < 0 || *n > 5) return "Value must be between 0 and 5";
  return std::nullopt;
}

verdict replicas(std::string& value) {
  const auto n = number(value);
  if (!n) return "Minimal image replica count is not a number";
  if (*n != -1 && (*n < 1 || *n > static_cast<std::int64_t>(limits::members_max)))
    return "Invalid value for image replica count";
  return std::nullopt;
}

verdict expiry(std::string& value) {
  if (!units::span_ms(value)) return "Invalid expiry expression";
  return std::nullopt;
}

/// Enough for listeners to come back, and a state that can still be sent.
verdict event_bytes(std::string& value) {
  const auto n = units::bytes(value);
  if (!n) return "Invalid size \"" + value + "\"";
  if (*n < (1u << 20) || *n > (1u << 30)) return "Value must be between 1MiB and 1GiB";
  return std::nullopt;
}

/// Each is kept in the form in which the address of a connection is told.
verdict ip_addresses(std::string& value) {
  if (value.find_first_of("\t\r\n") != std::string::npos)
    return "The value must be one line, without tabs";
  std::string all;
  for (const auto& one : units::words(value)) {
    const int family = one.find(':') == std::string::npos ? AF_INET : AF_INET6;
    in6_addr bytes{};
    std::array<char, INET6_ADDRSTRLEN> shown{};
    if (::inet_pton(family, one.c_str(), &bytes) != 1 ||
        !::inet_ntop(family, &bytes, shown.data(), shown.size()))
      return "\"" + one + "\" is not an IP address: list single addresses, separated by commas";
    all += (all.empty() ? "" : ",") + std::string(shown.data());
  }
  value = all;
  return std::nullopt;
}

/// Empty, a name, or an IP address with optional brackets and interface: [fe80::1%eth0].
bool is_listen_host(std::string_view host) {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (const auto mark = host.find('%'); mark != std::string_view::npos)
    return net::address::parse(host.substr(0, mark)) &&
           net::interface_name::parse(host.substr(mark + 1));
  return host.empty() || net::address::parse(host) || net::dns_name::parse(host);
}

/// HOST[:PORT], [HOST]:PORT, :PORT.
verdict address(std::string& value) {
  const auto colon = value.rfind(':');
  const bool has_port = colon != std::string::npos && value.find(']', colon) == std::string::npos &&
                        (value.starts_with('[') || value.find(':') == colon);
  if (!is_listen_host(std::string_view(value).substr(0, has_port ? colon : value.size())) ||
      value.size() > limits::address_bytes_max)
    return "Not an address: \"" + value + "\"";
  if (!has_port) return std::nullopt;
  const auto port = number(std::string_view(value).substr(colon + 1));
  if (!port || *port < 1 || *port > 65535) return "Not a port: \"" + value.substr(colon + 1) + "\"";
  return std::nullopt;
}

verdict bandwidth(std::string& value) {
  constexpr std::uint64_t bits_min = 1'000'000;
  if (instances::bit_rate(value).value_or(0) >= bits_min) return std::nullopt;
  return "Value must be a rate of at least 1Mbit, such as 200Mbit or 1Gbit";
}

verdict proxy(std::string& value) {
  if (!workflows::read_proxy(value)) return "Not a proxy: http://[USER:PASSWORD@]HOST[:PORT]";
  return std::nullopt;
}

verdict ipv4(std::string& value) {
  if (!values::is_ipv4(value)) return "Not an IPv4 address \"" + value + "\"";
  return std::nullopt;
}

verdict volume(std::string& value) {
  const auto slash = value.find('/');
  if (slash == 0 || slash == std::string::npos || slash + 1 == value.size() ||
      value.find('/', slash + 1) != std::string::npos)
    return "Invalid syntax for volume, must be <pool>/<volume>";
  return std::nullopt;
}

using namespace key_columns;
constexpr server_key server_table[] = {
    {"authorization.client.default", client_route, "string", acts, harmless, denied,
     "How the clients without a route for their class are authorized: allow, deny or scriptlet"},
    {"authorization.client.oidc", client_route, "string", acts, harmless, denied,
     "How OIDC users are authorized; unset: by their grants"},
    {"authorization.client.tls", client_route, "string", acts, harmless, denied,
     "How unrestricted certificates are authorized"},
    {"authorization.client.tls-restricted", restricted_client_route, "string", acts, harmless,
     denied, "How restricted certificates are authorized; tls: by their projects and grants"},
    {"authorization.client.unix", client_route, "string", acts, harmless, denied,
     "How local users other than root are authorized"},
    {"authorization.scriptlet", text, "string", acts, secret, denied,
     "Starlark program that authorizes the clients whose route is scriptlet"},
    {"backups.compression_algorithm", compression, "string", acts, harmless, denied,
     "Compression of backups", "gzip"},
    {"cluster.drill.schedule", drill_schedule, "string", acts, harmless, denied,
     "When the failover of all protected instances is rehearsed, in UTC: as in crontab(5), or "
     "@weekly and the like"},
    {"cluster.drill.vault_schedule", drill_schedule, "string", acts, harmless, denied,
     "When the restore of all running instances from their vaults is rehearsed, in the same "
     "format"},
    {"cluster.election_timeout", integer<100, 10'000>, "integer", acts, harmless, denied,
     "Milliseconds without contact with the leader before the members start an election", "300"},
    {"cluster.events_expiry", expiry, "string", acts, harmless, denied,
     "How long lifecycle events are kept; empty: until the history reaches its size limit"},
    {"cluster.events_kept", event_bytes, "string", acts, harmless, denied,
     "Size of the history of lifecycle events", "16MiB"},
    {"cluster.healing_failback", boolean, "bool", acts, harmless, denied,
     "Whether instances that have failed over move back when their member returns to service",
     "false"},
    {"cluster.healing_grace", healing_grace, "string", acts, harmless, denied,
     "Seconds after a planned stop of a member until its protected instances fail over, or never. "
     "If unset, 900 seconds apply, and instances with cluster.healing=recreate do not take part"},
    {"cluster.healing_suspended", boolean, "bool", acts, harmless, denied,
     "Whether fencing and failover are suspended; muster failover sets this key", "false"},
    {"cluster.healing_suspended_until", integer<0, INT64_MAX>, "integer", acts, harmless, denied,
     "End of the suspension, in seconds since the epoch; only muster failover sets this key"},
    {"cluster.healing_threshold", healing, "integer", acts, harmless, denied,
     "Seconds without a heartbeat from a member after which its instances with cluster.healing or "
     "in a ceph pool fail over to other members: 0 (never), or at least 3",
     "0"},
    {"cluster.healing_watchdog", watchdog_device, "string", acts, harmless, denied,
     "Watchdog device that resets the server if it cannot fence its instances, such as "
     "/dev/watchdog",
     "", true},
    {"cluster.healing_watchdog_timeout", integer<5, 600>, "integer", acts, harmless, denied,
     "Timeout of the watchdog, from 5 to 600 seconds; a failover waits that much longer", "10",
     true},
    {"cluster.hold_format", boolean, "bool", acts, harmless, denied,
     "Whether the data format stays at its level after an upgrade, so that the upgrade can be "
     "undone",
     "false"},
    {"cluster.images_minimal_replica", replicas, "integer", acts, harmless, denied,
     "Number of members that store each image, -1 for all", "3"},
    {"cluster.join_token_expiry", expiry, "string", acts, harmless, denied,
     "How long a join token is valid", "3H"},
    {"cluster.max_standby", standbys, "integer", acts, harmless, denied,
     "Number of stand-by members", "2"},
    {"cluster.max_voters", voters, "integer", acts, harmless, denied, "Number of voting members",
     "3"},
    {"cluster.move_bandwidth", bandwidth, "string", acts, harmless, denied,
     "Bandwidth limit for the moves and copies that each member sends, such as 500Mbit"},
    {"cluster.offline_threshold", threshold, "integer", acts, harmless, denied,
     "Seconds without a heartbeat after which a member is shown as Offline", "20"},
    {"cluster.rebalance.batch", integer<1, any>, "integer", acts, harmless, denied,
     "Maximum number of instances that one rebalancing run moves", "1"},
    {"cluster.rebalance.cooldown", expiry, "string", acts, harmless, denied,
     "Minimum time before a moved instance is moved again", "6H"},
    {"cluster.rebalance.interval", integer<0, any>, "integer", acts, harmless, denied,
     "Minutes between rebalancing runs, 0 for never", "0"},
    {"cluster.rebalance.threshold", integer<10, 100>, "integer", acts, harmless, denied,
     "Load difference between the most and the least loaded member, in percent, at which instances "
     "are moved",
     "20"},
    {"cluster.sync_bandwidth", bandwidth, "string", acts, harmless, denied,
     "Bandwidth limit for the replica syncs that each member sends, such as 200Mbit"},
    {"cluster.transfer_address", address, "string", acts, harmless, denied,
     "Address on a separate network at which this member receives replica syncs and moves", "",
     true},
    {"core.bgp_address", address, "string", acts, harmless, denied,
     "IP address and port at which this member speaks BGP", "", true},
    {"core.bgp_asn", integer<0, 4'294'967'294>, "string", acts, harmless, denied,
     "AS number of the cluster for BGP", "0"},
    {"core.bgp_routerid", ipv4, "string", acts, harmless, denied, "BGP router id of this member",
     "", true},
    {"core.debug_address", address, "string", none, harmless, denied, "Address of the debug server",
     "", true},
    {"core.dns_address", address, "string", acts, harmless, denied,
     "Address on which this member serves DNS for network zones", "", true},
    {"core.https_allowed_credentials", boolean, "bool", acts, harmless, denied,
     "Whether cross-origin requests may use credentials", "false"},
    {"core.https_allowed_headers", text, "string", acts, harmless, denied,
     "Headers allowed in cross-origin requests", ""},
    {"core.https_allowed_methods", text, "string", acts, harmless, denied,
     "Methods allowed in cross-origin requests", ""},
    {"core.https_allowed_origin", text, "string", acts, harmless, denied,
     "Origin that may send cross-origin requests", ""},
    {"core.https_allowed_websocket_origin", text, "string", acts, harmless, denied,
     "Comma-separated origins or hosts that may open WebSockets, or *", ""},
    {"core.https_trusted_proxy", ip_addresses, "string", acts, harmless, denied,
     "Addresses of trusted proxies that identify their clients by the PROXY protocol", ""},
    {"core.metrics_address", address, "string", acts, harmless, denied,
     "Address that serves metrics and nothing else", "", true},
    {"core.metrics_authentication", boolean, "bool", acts, harmless, denied,
     "Whether metrics need a certificate", "true"},
    {"core.proxy_http", text, "string", acts, harmless, denied,
     "Proxy for plain HTTP requests, such as those to logging targets", ""},
    {"core.proxy_https", proxy, "string", acts, harmless, denied,
     "Proxy for HTTPS requests to image servers and other outside services", ""},
    {"core.proxy_ignore_hosts", text, "string", acts, harmless, denied,
     "Hosts that are contacted without a proxy", ""},
    {"core.remote_token_expiry", expiry, "string", acts, harmless, denied,
     "How long a client's trust token is valid", ""},
    {"core.shutdown_action", shutdown_action, "string", acts, harmless, denied,
     "What happens to instances when the server shuts down: shutdown (they stop) or evacuate",
     "shutdown"},
    {"core.shutdown_timeout", integer<0, any>, "integer", acts, harmless, denied,
     "Minutes for which incus admin shutdown waits for running tasks; exports and migrations are "
     "not awaited",
     "5"},
    {"core.storage_buckets_address", address, "string", none, harmless, denied,
     "Address of the storage bucket server", "", true},
    {"core.syslog_socket", boolean, "bool", acts, harmless, denied,
     "Whether syslog messages are accepted at syslog.socket in the data directory, and published "
     "as events",
     "false", true},
    {"core.trust_ca_certificates", boolean, "bool", acts, harmless, denied,
     "Whether all client certificates of the CA in server.ca are trusted", "false"},
    {"images.auto_update_cached", boolean, "bool", acts, harmless, denied,
     "Whether cached images are updated", "true"},
    {"images.auto_update_interval", integer<0, any>, "integer", acts, harmless, denied,
     "Hours between checks for image updates", "6"},
    {"images.compression_algorithm", compression, "string", acts, harmless, denied,
     "Compression of new images", "gzip"},
    {"images.default_architecture", architecture, "string", acts, harmless, denied,
     "Architecture of images when none is named", ""},
    {"images.registries", text, "string", acts, harmless, denied,
     "OCI registries that restricted clients may pull from", "docker.io,ghcr.io,quay.io"},
    {"images.remote_cache_expiry", integer<0, any>, "integer", acts, harmless, denied,
     "Days after which an unused cached image is deleted", "10"},
    {"instances.lxcfs.per_instance", boolean, "bool", acts, harmless, denied,
     "Whether each container has its own LXCFS process, from its next start", "false"},
    {"instances.nic.host_name", host_name, "string", acts, harmless, denied,
     "Names of the instances' host-side interfaces, from their next start: random, or mac (derived "
     "from the MAC address)",
     "random"},
    {"instances.placement.scriptlet", text, "string", acts, secret, denied,
     "Starlark script that chooses members for instances", ""},
    {"instances.placement.tie_break", tie_break, "string", acts, harmless, denied,
     "Which of several equally suitable members gets an instance: first (the member that joined "
     "first) or random",
     "first"},
    {"instances.tpm.platform_cert", tpm_certificate, "string", acts, harmless, denied,
     "Certificate of the CA that signs the endorsement keys of new TPMs, as PEM", ""},
    {"instances.tpm.platform_key", tpm_key, "string", acts, secret, denied,
     "Private key of that CA, as PEM", ""},
    {"network.firewall_rules", boolean, "bool", acts, harmless, denied,
     "Whether members append rules for networks of type ovn to other firewalls' chains that drop "
     "by default",
     "true"},
    {"network.hwaddr_pattern", mac_pattern, "string", acts, harmless, denied,
     "Pattern for the MAC addresses of new instances", "10:66:6a:xx:xx:xx"},
    {"network.ovn.integration_bridge", text, "string", none, harmless, denied,
     "Name of the OVN integration bridge; overlay networks need no OVN", "br-int"},
    {"network.ovn.northbound_connection", text, "string", none, harmless, denied,
     "Address of the OVN database; overlay networks need no OVN", ""},
    {"network.ovs.connection", text, "string", none, harmless, denied,
     "Address of the Open vSwitch database", "unix:/run/openvswitch/db.sock", true},
    {"storage.backups_volume", volume, "string", acts, harmless, denied,
     "Volume that holds backups", "", true},
    {"storage.images_volume", volume, "string", acts, harmless, denied, "Volume that holds images",
     "", true},
    {"storage.linstor.satellite.name", text, "string", none, harmless, denied,
     "Name of the LINSTOR satellite", "", true},
    {"storage.logs_volume", volume, "string", none, harmless, denied, "Volume that holds logs", "",
     true},
    {"user.placement.rank", rank, "string", acts, harmless, denied,
     "How new instances are placed: on the member with the fewest instances, or by resources on "
     "the least loaded member",
     "instances"}};

const std::vector<server_key>& all_keys() {
  static const std::vector<server_key> all(std::begin(server_table), std::end(server_table));
  return all;
}

std::string wrong(const std::string& key, const std::string& value, const std::string& why) {
  return "cannot set '" + key + "' to '" + value.substr(0, 200) + "': " + why;
}

/// Puts one key into the change, or says what is wrong.
verdict take(const std::string& key, std::string value, const string_map& now,
             config_change& into) {
  if (value.size() > limits::config_value_bytes_max)
    return wrong(key, "…",
                 "the value is too long: more than " +
                     std::to_string(limits::config_value_bytes_max) + " bytes");
  if (!std::all_of(key.begin(), key.end(), [](char c) { return c > ' ' && c <= '~'; }))
    return wrong(key, value, "key names may contain only ASCII letters, digits and punctuation");
  if (const auto* row = find_key(service_keys(), key)) {
    if (!value.empty() && !row->takes.is_valid(value))
      return wrong(
          key, row->value_is == secret ? "…" : value,
          "invalid " + std::string(row->takes.type) + " (" + std::string(row->about) + ")");
    into.global[key] = std::move(value);
    return std::nullopt;
  }
  const auto known = std::find_if(all_keys().begin(), all_keys().end(),
                                  [&](const server_key& k) { return k.name == key; });
  if (known == all_keys().end() && key.starts_with("user.")) {
    into.global[key] = std::move(value);
    return std::nullopt;
  }
  if (known == all_keys().end())
    return wrong(key, value, explain_unsupported("server", key, "unknown key"));
  const auto& k = *known;
  if (const auto old = now.find(key); !value.empty() && (old == now.end() || old->second != value))
    if (auto why = k.check(value)) return wrong(key, value, *why);
  if (value == k.by_default) value.clear();
  (k.is_own ? into.own : into.global)[key] = std::move(value);
  return std::nullopt;
}

}  // namespace

const std::vector<config_key>& server_keys() {
  static const auto all = [] {
    std::vector<config_key> made;
    for (const auto& k : all_keys())
      made.push_back({k.name,
                      {k.takes, values::is_any},
                      k.does,
                      k.value_is,
                      k.in_restricted_projects,
                      k.about,
                      k.by_default,
                      k.is_own});
    made.insert(made.end(), service_keys().begin(), service_keys().end());
    made.push_back({"user.", values::any, effect::acts, secrecy::secret, tenant_access::denied,
                    "Free-form user keys"});
    return made;
  }();
  return all;
}

bool is_address_key(const std::string& key) {
  return key == "core.https_address" || key == "cluster.https_address";
}

result<config_change> checked_config(const string_map& sent, const string_map& now) {
  config_change change;
  std::string first;
  std::size_t more = 0;
  for (const auto& [key, value] : sent) {
    if (is_address_key(key)) continue;
    auto why = take(key, value, now, change);
    if (!why) continue;
    if (first.empty())
      first = *std::move(why);
    else
      ++more;
  }
  if (first.empty()) return change;
  if (more) first += " (and " + std::to_string(more) + " more errors)";
  return fail(errc::bad_request, first);
}

}  // namespace muster::http
