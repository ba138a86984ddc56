#include "actors/link/tls/resolver.hpp"

#include "actors/link/tls/tls_stream.hpp"

#include <algorithm>
#include <future>
#include <map>
#include <mutex>
#include <system_error>
#include <thread>

namespace muster::tls {

namespace {

using clock = std::chrono::steady_clock;
using lookup_result = result<address_list>;
/// How long to wait for the name server if an earlier answer is cached.
constexpr auto timeout = std::chrono::milliseconds(500);
constexpr std::size_t known_max = 4096;

struct lookup_cache {
  std::mutex lock;
  std::map<std::string, address_list> known;  ///< the last answer for each name
  std::map<std::string, std::shared_future<lookup_result>> asking;  ///< one lookup thread per name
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

/// Starts a lookup, or returns the one in progress. The caller holds the lock.
std::shared_future<lookup_result> start_lookup(lookup_cache& all, const std::string& host_port) {
  if (const auto in_progress = all.asking.find(host_port); in_progress != all.asking.end())
    return in_progress->second;
  const auto said = std::make_shared<std::promise<lookup_result>>();
  auto future = said->get_future().share();
  all.asking[host_port] = future;
  const auto ask = [host_port, said] {
    auto found = look_up(host_port, 0);
    auto& to = shared_cache();
    const std::lock_guard guard(to.lock);
    to.asking.erase(host_port);
    if (found && (to.known.size() < known_max || to.known.contains(host_port)))
      to.known[host_port] = *found;
    said->set_value(std::move(found));
  };
  try {
    std::thread(ask).detach();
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
  address_list before;
  std::shared_future<lookup_result> said;
  {
    const std::lock_guard guard(all.lock);
    if (const auto at = all.known.find(host_port); at != all.known.end()) before = at->second;
    said = start_lookup(all, host_port);
  }
  const auto until = before ? std::min(deadline, clock::now() + timeout) : deadline;
  if (said.wait_until(until) == std::future_status::ready) {
    auto found = said.get();
    if (found || !before) return found;
  }
  if (before) return before;
  return fail(errc::unavailable, "cannot resolve " + host_port + ": the DNS lookup timed out");
}

}  // namespace muster::tls
