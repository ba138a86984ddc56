#include "actors/link/tls/resolver.hpp"

#include "actors/link/tls/tls_stream.hpp"
#include "storage/threads/activity.hpp"
#include "storage/threads/shared_map.hpp"
#include "storage/threads/tasks.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <system_error>

namespace muster::tls {

namespace {

using clock = std::chrono::steady_clock;
using lookup_result = result<address_list>;
/// How long to wait for the name server if an earlier answer is cached.
constexpr auto timeout = std::chrono::milliseconds(500);
constexpr std::size_t known_max = 4096;

struct lookup_cache {
  storage::shared_map<std::string, address_list> known;  ///< the last answer for each name
  std::atomic<std::size_t> known_count = 0;
  storage::shared_map<std::string, std::shared_future<lookup_result>>
      asking;  ///< one lookup thread per name
};

/// Returns the cache. It is never destroyed, because threads may still wait for a name server.
lookup_cache& shared_cache() {
  static auto* all = new lookup_cache;
  return *all;
}

lookup_result look_up(const std::string& host_port, int flags) {
  const auto [host, port] = split_address(host_port);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = flags;
  addrinfo* found = nullptr;
  if (const int r = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found); r != 0)
    return fail(errc::unavailable, "cannot resolve " + host + ": " + ::gai_strerror(r));
  return address_list(found, [](const addrinfo* a) { ::freeaddrinfo(const_cast<addrinfo*>(a)); });
}

/// Starts a lookup, or returns the one in progress.
std::shared_future<lookup_result> start_lookup(lookup_cache& all, const std::string& host_port) {
  const auto said = std::make_shared<std::promise<lookup_result>>();
  bool is_new = false;
  auto future = all.asking.update(host_port, [&](auto& in_progress) {
    is_new = !in_progress.valid();
    if (is_new) in_progress = said->get_future().share();
    return in_progress;
  });
  if (!is_new) return future;
  const auto ask = [&all, host_port, said] {
    auto found = look_up(host_port, 0);
    if (found && (all.known.find(host_port) || ++all.known_count <= known_max))
      all.known.put(host_port, *found);
    all.asking.erase(host_port);
    said->set_value(std::move(found));
  };
  try {
    storage::start_task("lookup of " + host_port, ask).detach();
  } catch (const std::system_error&) {
    all.asking.erase(host_port);
    said->set_value(fail(errc::busy, "failed to start a thread to resolve " + host_port));
  }
  return future;
}

}  // namespace

result<address_list> addresses_of(const std::string& host_port, clock::time_point deadline) {
  if (auto number = look_up(host_port, AI_NUMERICHOST)) return number;
  auto& all = shared_cache();
  auto before = all.known.get(host_port);
  const auto said = start_lookup(all, host_port);
  const auto until = before ? std::min(deadline, clock::now() + timeout) : deadline;
  const storage::awaiting waits("the name server");
  if (said.wait_until(until) == std::future_status::ready) {
    auto found = said.get();
    if (found || !before) return found;
  }
  if (before) return before;
  return fail(errc::unavailable, "cannot resolve " + host_port + ": the DNS lookup timed out");
}

}  // namespace muster::tls
