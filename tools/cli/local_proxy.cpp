#include "tools/cli/local_proxy.hpp"

#include "actors/node/secrets.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/threads/tasks.hpp"

#include <arpa/inet.h>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace muster::tools {

namespace {

constexpr std::size_t head_bytes_max = 64u << 10;
constexpr int head_time_max_ms = 10'000;
constexpr int connections_max = 256;
constexpr std::chrono::minutes key_time_max{10};
constexpr std::string_view key_in = "/ui/?key=";

struct keys {
  /// The one-time key in the URL that `muster page` prints.
  std::string once = node::random_hex(16);
  std::chrono::steady_clock::time_point until = std::chrono::steady_clock::now() + key_time_max;
  /// The session key in the cookie of the browser that has used the one-time key.
  std::string browser = node::random_hex(16);
  std::atomic<bool> is_used = false;
};

void each_line(std::string_view head, const std::function<void(std::string_view)>& take) {
  for (std::size_t at = 0; at < head.size();) {
    const auto end = std::min(head.find("\r\n", at), head.size());
    if (end > at) take(head.substr(at, end - at));
    at = end + 2;
  }
}

std::pair<std::string, std::string_view> parts_of(std::string_view line) {
  const auto colon = std::min(line.find(':'), line.size());
  auto value = line.substr(std::min(colon + 1, line.size()));
  while (value.starts_with(' ')) value.remove_prefix(1);
  return {text_rules::lower(line.substr(0, colon)), value};
}

/// Reads the request's headers and any bytes that came with them. Returns an empty string on
/// timeout.
std::string read_head(int from) {
  std::string all;
  char part[8192];
  while (all.find("\r\n\r\n") == std::string::npos) {
    pollfd ready{from, POLLIN, 0};
    if (all.size() > head_bytes_max || ::poll(&ready, 1, head_time_max_ms) <= 0) return {};
    const auto n = ::read(from, part, sizeof part);
    if (n <= 0) return {};
    all.append(part, static_cast<std::size_t>(n));
  }
  return all;
}

/// Connects to the local member's socket. Returns a negative value if no server listens.
int dial(const std::string& data_dir) {
  sockaddr_un where{};
  where.sun_family = AF_UNIX;
  const auto path = data_dir + paths::unix_socket;
  if (path.size() >= sizeof where.sun_path) return -1;
  std::memcpy(where.sun_path, path.c_str(), path.size() + 1);
  const int to = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (to < 0 || ::connect(to, reinterpret_cast<const sockaddr*>(&where), sizeof where) == 0)
    return to;
  ::close(to);
  return -1;
}

/// Relays data in both directions until the member closes the connection.
void relay(int browser, int member) {
  std::string part(64u << 10, '\0');
  pollfd both[2] = {{browser, POLLIN, 0}, {member, POLLIN, 0}};
  while (::poll(both, 2, -1) > 0 || errno == EINTR)
    for (const int at : {0, 1}) {
      if (both[at].revents == 0) continue;
      const auto n = ::read(both[at].fd, part.data(), part.size());
      if (n <= 0 ||
          !storage::write_all(both[1 - at].fd, {part.data(), static_cast<std::size_t>(n)}))
        return;
    }
}

std::string answer(const std::string& status, const std::string& headers, const std::string& text) {
  return "HTTP/1.1 " + status + "\r\nContent-Type: text/plain\r\nConnection: close\r\n" + headers +
         "Content-Length: " + std::to_string(text.size()) + "\r\n\r\n" + text;
}

/// Returns the response that the proxy sends itself: a refusal, or the redirect that sets the
/// session cookie. Returns an empty string if the request may be forwarded.
std::string refusal(const browser_request& k, keys& of) {
  if (!is_this_computer(k.host))
    return answer("403 Forbidden", "",
                  "The web UI accepts only the host names 127.0.0.1 and localhost.\n");
  // Check the origin, because browsers also send the cookie for pages on other local ports.
  if (!k.origin.empty() && k.origin != "http://" + k.host)
    return answer("403 Forbidden", "", "Requests from other web sites are refused.\n");
  // The cookie's name includes the port, or a second proxy would overwrite the first one's cookie.
  const auto cookie = "muster-page-" + k.host.substr(k.host.rfind(':') + 1) + "=" + of.browser;
  if (k.target == std::string(key_in) + of.once && std::chrono::steady_clock::now() < of.until &&
      !of.is_used.exchange(true))
    return answer(
        "303 See Other",
        "Location: /ui/\r\nSet-Cookie: " + cookie + "; Path=/; HttpOnly; SameSite=Strict\r\n", "");
  if (k.cookies.find(cookie) != std::string::npos) return {};
  return answer(
      "403 Forbidden", "",
      "This link has expired or was already used. Run \"muster page\" again for a new link.\n");
}

void serve(int browser, const std::string& data_dir, keys& of) {
  const auto head = read_head(browser);
  if (head.empty()) return;
  const auto end = head.find("\r\n\r\n") + 4;
  const auto k = parse_browser_request(std::string_view(head).substr(0, end));
  if (const auto no = refusal(k, of); !no.empty()) {
    (void)storage::write_all(browser, no);
    return;
  }
  const storage::descriptor member(dial(data_dir));
  if (member.fd < 0) {
    (void)storage::write_all(browser, answer("503 Service Unavailable", "Retry-After: 1\r\n",
                                             "musterd does not answer at " + data_dir + ".\n"));
    return;
  }
  if (storage::write_all(
          member.fd, forwarded_head(std::string_view(head).substr(0, end), k) + head.substr(end)))
    relay(browser, member.fd);
}

}  // namespace

bool is_this_computer(std::string_view host) {
  host = host.substr(0, host.rfind(':'));
  return host == "127.0.0.1" || host == "localhost";
}

browser_request parse_browser_request(std::string_view head) {
  browser_request k;
  const auto first = head.substr(0, head.find("\r\n"));
  const auto from = std::min(first.find(' '), first.size() - 1) + 1;
  k.target = first.substr(from, first.rfind(' ') - from);
  each_line(head.substr(std::min(first.size() + 2, head.size())), [&](std::string_view line) {
    const auto [name, value] = parts_of(line);
    if (name == "host") k.host = value;
    if (name == "cookie") k.cookies = value;
    if (name == "origin") k.origin = value;
    if (name == "upgrade") k.is_upgrade = true;
  });
  return k;
}

std::string forwarded_head(std::string_view head, const browser_request& of) {
  std::string out;
  each_line(head, [&](std::string_view line) {
    const auto name = parts_of(line).first;
    if (name == "cookie" || name == "origin" || name == "keep-alive") return;
    if (name == "connection" && !of.is_upgrade) return;
    out += std::string(line) + "\r\n";
  });
  return out + (of.is_upgrade ? "\r\n" : "Connection: close\r\n\r\n");
}

status run_local_proxy(const std::string& data_dir, std::uint16_t port,
                       const std::function<void(const std::string&)>& report) {
  const storage::descriptor listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in here{};
  here.sin_family = AF_INET;
  here.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  here.sin_port = htons(port);
  socklen_t size = sizeof here;
  auto* const place = reinterpret_cast<sockaddr*>(&here);
  const int again = 1;  // SO_REUSEADDR allows binding a port that was just released
  (void)::setsockopt(listener.fd, SOL_SOCKET, SO_REUSEADDR, &again, sizeof again);
  if (::bind(listener.fd, place, size) != 0 || ::listen(listener.fd, SOMAXCONN) != 0 ||
      ::getsockname(listener.fd, place, &size) != 0)
    return fail(errc::unavailable, "cannot listen on 127.0.0.1, port " + std::to_string(port) +
                                       ": " + std::strerror(errno));
  static keys all;  // static, because the connection threads may outlive this call
  static std::atomic<int> open{0};
  report("http://127.0.0.1:" + std::to_string(ntohs(here.sin_port)) + std::string(key_in) +
         all.once);
  for (;;) {
    const int browser = ::accept4(listener.fd, nullptr, nullptr, SOCK_CLOEXEC);
    if (browser < 0 && errno != EINTR && errno != ECONNABORTED)
      return fail(errc::unavailable, std::string("cannot accept: ") + std::strerror(errno));
    if (browser < 0) continue;
    if (open >= connections_max) {
      ::close(browser);
      continue;
    }
    ++open;
    storage::start_task("connection of a browser", [browser, data_dir] {
      const storage::descriptor held(browser);
      serve(browser, data_dir, all);
      --open;
    }).detach();
  }
}

}  // namespace muster::tools
