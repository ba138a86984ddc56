#include "actors/networks/health/health_watch.hpp"

#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/threads/tasks.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <sstream>
#include <sys/socket.h>
#include <unistd.h>

namespace muster::networks {

namespace {

using namespace std::chrono_literals;
constexpr auto looked_at_every = 50ms;
/// A UDP backend counts as healthy if no ICMP error arrives within this time. The probe is an empty
/// datagram, which gets no reply.
constexpr auto silence_of_udp = 1s;

const char* health_text(backend_health is) {
  return is == backend_health::online    ? "online"
         : is == backend_health::offline ? "offline"
                                         : "unknown";
}

/// Starts a connection to the backend and returns the socket, or -1 on failure.
int start_connection(const backend_check& to) {
  const bool is_tcp = to.protocol == "tcp";
  const bool is_v4 = to.address.find(':') == std::string::npos;
  sockaddr_storage where{};
  socklen_t size = 0;
  if (is_v4) {
    auto* at = reinterpret_cast<sockaddr_in*>(&where);
    at->sin_family = AF_INET;
    at->sin_port = htons(static_cast<std::uint16_t>(to.port));
    ::inet_pton(AF_INET, to.address.c_str(), &at->sin_addr);
    size = sizeof *at;
  } else {
    auto* at = reinterpret_cast<sockaddr_in6*>(&where);
    at->sin6_family = AF_INET6;
    at->sin6_port = htons(static_cast<std::uint16_t>(to.port));
    ::inet_pton(AF_INET6, to.address.c_str(), &at->sin6_addr);
    size = sizeof *at;
  }
  const int s = ::socket(is_v4 ? AF_INET : AF_INET6,
                         (is_tcp ? SOCK_STREAM : SOCK_DGRAM) | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (s < 0) return s;
  const bool has_begun =
      ::connect(s, reinterpret_cast<const sockaddr*>(&where), size) == 0 || errno == EINPROGRESS;
  if (has_begun && !is_tcp) (void)!::send(s, "", 0, 0);
  if (has_begun) return s;
  ::close(s);
  return -1;
}

/// Moves this thread into the router's network namespace.
bool enter(const std::string& router) {
  const int file = ::open(router.c_str(), O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  const bool is_there = ::setns(file, CLONE_NEWNET) == 0;
  ::close(file);
  return is_there;
}

}  // namespace

health_watch::~health_watch() {
  new_checks_.close();
  checker_ = {};
  for (auto& [k, w] : all_)
    if (w.socket >= 0) ::close(w.socket);
}

void health_watch::watch(const std::map<std::string, std::vector<backend_check>>& all) {
  if (!checker_.valid() &&
      std::ranges::all_of(all, [](const auto& of) { return of.second.empty(); }))
    return (void)::unlink(file_.c_str());
  new_checks_.push(all);
  if (!checker_.valid()) checker_ = storage::start_task("backend checks", [this] { run(); });
}

void health_watch::replace_checks(const checks_by_router& all) {
  std::map<key, watched> next;
  for (const auto& [router, checks] : all)
    for (const auto& how : checks) {
      const key k{router, text_of(how)};
      const auto old = all_.find(k);
      auto& w = next[k];
      if (old != all_.end()) w = std::exchange(old->second, {});
      w.how = how;
    }
  has_news_ = has_news_ || !std::ranges::equal(next, all_, [](const auto& a, const auto& b) {
                return a.first == b.first;
              });
  for (auto& [k, w] : all_)
    if (w.socket >= 0) ::close(w.socket);
  all_ = std::move(next);
}

std::set<std::string> health_watch::offline_backends(
    const std::string& router, const std::vector<backend_check>& among) const {
  const auto results = results_.load();
  const auto found = [&](const backend_check& c) {
    const auto at = results->find({router, text_of(c)});
    return at == results->end() ? backend_health::unknown : at->second;
  };
  std::set<std::string> served;
  for (const auto& c : among)
    if (found(c) == backend_health::online) served.insert(c.among);
  std::set<std::string> all;
  for (const auto& c : among)
    if (c.among.empty() ? found(c) == backend_health::offline
                        : found(c) != backend_health::online && served.contains(c.among))
      all.insert(text_of(c));
  return all;
}

void health_watch::run() {
  while (new_checks_.wait_until(std::chrono::steady_clock::now() +
                                (all_.empty() ? 1h : looked_at_every))) {
    for (const auto& checks : new_checks_.take()) replace_checks(checks);
    start_due_checks();
    poll_results();
    if (!std::exchange(has_news_, false)) continue;
    publish_results();
    on_news_();
  }
}

void health_watch::start_due_checks() {
  const auto now = std::chrono::steady_clock::now();
  std::string in;
  for (auto& [k, w] : all_) {
    if (w.socket >= 0 || now < w.due) continue;
    w.due = now + w.how.every;
    if (in != k.first && !enter(k.first)) continue;  // the router is being created
    in = k.first;
    w.socket = start_connection(w.how);
    if (w.socket < 0) conclude(w, false);
  }
}

void health_watch::poll_results() {
  const auto now = std::chrono::steady_clock::now();
  for (auto& [k, w] : all_) {
    if (w.socket < 0) continue;
    const bool is_tcp = w.how.protocol == "tcp";
    pollfd one{w.socket, static_cast<short>(is_tcp ? POLLOUT : POLLIN), 0};
    const bool has_answer = ::poll(&one, 1, 0) > 0;
    int wrong = 0;
    socklen_t size = sizeof wrong;
    ::getsockopt(w.socket, SOL_SOCKET, SO_ERROR, &wrong, &size);
    const auto began = w.due - w.how.every;
    if (has_answer || wrong != 0)
      conclude(w, wrong == 0);
    else if (!is_tcp && now - began > silence_of_udp)
      conclude(w, true);
    else if (now - began > w.how.timeout)
      conclude(w, false);
  }
}

void health_watch::conclude(watched& w, bool is_good) {
  if (w.socket >= 0) ::close(std::exchange(w.socket, -1));
  const auto before = w.streak.is;
  record_result(w.streak, w.how, is_good);
  has_news_ = has_news_ || before != w.streak.is;
}

void health_watch::publish_results() {
  std::map<key, backend_health> results;
  std::string text;
  for (const auto& [k, w] : all_) {
    results[k] = w.streak.is;
    text += std::string(health_text(w.streak.is)) + " " + k.second + " " + k.first + "\n";
  }
  results_.publish(std::move(results));
  if (all_.empty())
    ::unlink(file_.c_str());
  else
    warn_on_error(storage::write_passing_file(file_, text),
                  "Failed to store the health of the load balancers' backends");
}

std::map<std::pair<std::string, std::string>, std::string> read_health_results(
    const std::string& file) {
  std::map<std::pair<std::string, std::string>, std::string> all;
  const auto text = storage::read_file(file);
  std::istringstream lines(text ? *text : std::string{});
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string is;
    std::string protocol;
    std::string address;
    std::string router;
    if (words >> is >> protocol >> address && std::getline(words >> std::ws, router))
      all[{router, protocol + " " + address}] = is;
  }
  return all;
}

std::string health_file(const std::string& data_dir) { return data_dir + paths::backend_health; }

}  // namespace muster::networks
