#include "actors/host/volume_drivers/ceph/blocklist.hpp"

#include "storage/threads/waits.hpp"

#include <ctime>
#include <random>

namespace muster::ceph {

namespace {

using std::chrono::seconds;

constexpr seconds fence_duration = std::chrono::days(365);
/// The margin also covers a wrong clock.
constexpr seconds fence_duration_min = std::chrono::days(30);
/// Longer than the interval between two calls of `renew_short_fences`.
constexpr seconds imminent_end{40};
constexpr const char* short_fence_value = "short";
/// From the range that RFC 5737 reserves for documentation.
constexpr const char* trial_client_prefix = "192.0.2.1:0/";

std::string short_fences_object(const connection& ceph) {
  return "muster-" + ceph.scope + "-fences";
}

std::string blocklist_command(const char* operation, const std::string& client,
                              const std::string& more = {}) {
  return std::string(R"({"prefix": "osd blocklist", "blocklistop": ")") + operation +
         R"(", "addr": ")" + client + "\"" + more + "}";
}

bool is_access_denied(const failure& why) { return why.detail.contains(" with error 13:"); }

/// Returns when the client's entry ends. Each line has an address and a time. Only the port and the
/// random number are compared, because the kernel and Ceph may spell an IP address differently.
std::optional<std::time_t> end_of_entry(const std::string& listing, const std::string& client) {
  const auto suffix = client.substr(client.rfind(':') + 1);
  std::optional<std::time_t> earliest;
  std::istringstream lines(listing);
  for (std::string address, time; lines >> address >> time;) {
    std::tm parts{};
    std::tm zone{};
    const auto offset = time.find_last_of("+-");
    if (!address.ends_with(":" + suffix) || offset == std::string::npos ||
        !::strptime(time.c_str(), "%Y-%m-%dT%H:%M:%S", &parts) ||
        !::strptime(time.c_str() + offset, "%z", &zone))
      continue;
    const std::time_t end = ::timegm(&parts) - zone.tm_gmtoff;
    earliest = std::min(earliest.value_or(end), end);
  }
  return earliest;
}

/// Adds an entry, and returns how long the client's entry really lasts.
/// @param first a command to send before
result<seconds> add_entry(const connection& ceph, const std::string& client, seconds duration,
                          std::vector<std::string> first = {}) {
  first.push_back(blocklist_command("add", client,
                                    R"(, "expire": )" + std::to_string(duration.count()) + ".0"));
  first.emplace_back(R"({"prefix": "osd blocklist ls"})");
  const auto listing = ceph.ask_monitor(first);
  MUSTER_TRY(listing);
  if (const auto end = end_of_entry(*listing, client)) return seconds(*end - std::time(nullptr));
  return fail(errc::not_found, "Ceph has accepted the blocklist entry of " + client +
                                   ", but does not list it: run ceph osd blocklist ls");
}

/// Renews an entry that is about to end, with as short a gap as possible. Returns how long the
/// entry lasts afterwards.
result<seconds> renew_if_imminent(const connection& ceph, const std::string& client,
                                  result<seconds> left) {
  const auto is_settled = [&] { return left ? *left > imminent_end : true; };
  if (is_settled()) return left;
  ignore_error(storage::wait_until(std::chrono::steady_clock::now() + imminent_end + seconds(15),
                                   "the end of the blocklist entry of " + client,
                                   storage::every(std::chrono::milliseconds(200)),
                                   [&] {
                                     left = add_entry(ceph, client, fence_duration);
                                     // The entry may have ended between the two commands.
                                     if (!left) left = add_entry(ceph, client, fence_duration);
                                     return is_settled();
                                   }),
               "the fence stays short, which the caller reports");
  return left;
}

status forget_short_fence(const connection& ceph, const std::string& client) {
  return ceph.remove_key_if(short_fences_object(ceph), client, short_fence_value);
}

status check_client_address(const std::string& client) {
  // Without the number after the slash, Ceph would reject all clients of that host.
  if (!client.contains('/') || client.ends_with("/0") ||
      client.find_first_not_of("0123456789abcdef.:/[]") != std::string::npos)
    return fail(errc::corrupt, "the catalog has an invalid client address: " + client);
  return ok();
}

}  // namespace

status fence_client(const connection& ceph, const std::string& client) {
  MUSTER_TRY(check_client_address(client));
  auto left = add_entry(ceph, client, fence_duration);
  MUSTER_TRY(left);
  if (*left >= fence_duration_min) return ok();
  MUSTER_TRY(
      ceph.run({"rados", "setomapval", short_fences_object(ceph), client, short_fence_value}));
  // The capability "profile rbd" may add entries, but not remove them.
  if (auto replaced = add_entry(ceph, client, fence_duration, {blocklist_command("rm", client)});
      replaced || !is_access_denied(replaced.error()))
    left = std::move(replaced);
  left = renew_if_imminent(ceph, client, left);
  MUSTER_TRY(left);
  return *left >= fence_duration_min ? forget_short_fence(ceph, client) : ok();
}

status renew_short_fences(const connection& ceph) {
  const auto clients = ceph.output_of({"rados", "listomapkeys", short_fences_object(ceph)});
  if (!clients) return clients.error().code == errc::not_found ? ok() : clients.error();
  std::string still_short;
  std::istringstream lines(*clients);
  for (std::string client; lines >> client;) {
    MUSTER_TRY(check_client_address(client));
    const auto left = renew_if_imminent(ceph, client, add_entry(ceph, client, fence_duration));
    MUSTER_TRY(left);
    if (*left >= fence_duration_min)
      MUSTER_TRY(forget_short_fence(ceph, client));
    else
      still_short += (still_short.empty() ? "" : ", ") + client;
  }
  if (still_short.empty()) return ok();
  return fail(errc::refused,
              "The blocklist entry of the lost client " + still_short +
                  " ends early, because another program has added it first. muster adds the entry "
                  "again when it ends. Make sure that the client's server is off or has rebooted");
}

status try_blocklist(const connection& ceph) {
  const auto client = trial_client_prefix + std::to_string(std::random_device{}() | 1U);
  const auto left = add_entry(ceph, client, std::chrono::minutes(1));
  if (left) return ok();
  if (left.error().code == errc::not_found) return fail(errc::forbidden, left.error().detail);
  if (!is_access_denied(left.error())) return left.error();
  return fail(errc::forbidden,
              "The Ceph user client." + ceph.user +
                  " may not blocklist clients, which a failover and a start after a reboot need: "
                  "give the user the monitor capability \"profile rbd\"");
}

}  // namespace muster::ceph
