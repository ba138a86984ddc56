#include "actors/networks/logs/acl_log.hpp"

#include "actors/networks/logs/log_files.hpp"
#include "actors/networks/logs/packet_line.hpp"
#include "actors/networks/rules/nft_text.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "schemas/basic/log_lines.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <fcntl.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_log.h>
#include <linux/netlink.h>
#include <memory>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace muster::networks {

namespace {

/// Bytes copied from each logged packet: enough for the headers.
constexpr std::uint32_t packet_bytes = 96;

/// Sends an nflog configuration message with one attribute to the kernel. Returns the kernel's
/// error number, or 0.
template <class Value>
int send_log_config(int to, std::uint16_t attribute, const Value& value) {
  struct {
    nlmsghdr head;
    nfgenmsg about;
    alignas(4) std::array<char, 32> rest;
  } m{};
  nlattr a{};
  a.nla_type = attribute;
  a.nla_len = static_cast<std::uint16_t>(sizeof a + sizeof value);
  std::memcpy(m.rest.data(), &a, sizeof a);
  std::memcpy(m.rest.data() + sizeof a, &value, sizeof value);
  m.head.nlmsg_len =
      static_cast<std::uint32_t>(NLMSG_LENGTH(sizeof m.about) + NLA_ALIGN(a.nla_len));
  m.head.nlmsg_type = NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_CONFIG;
  m.head.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
  m.about.res_id = htons(nft::log_group);
  if (::send(to, &m, m.head.nlmsg_len, 0) < 0) return errno;
  // The kernel has queued its answer when `send` returns. Logged packets may precede the answer.
  struct {
    nlmsghdr head;
    nlmsgerr result;
  } answer{};
  while (::recv(to, &answer, sizeof answer, 0) >= 0)
    if (answer.head.nlmsg_type == NLMSG_ERROR) return -answer.result.error;
  return errno;
}

using log_socket = std::shared_ptr<const storage::descriptor>;

/// Opens the log socket in the calling thread's network namespace. Any thread can then use it.
result<log_socket> open_log_socket() {
  log_socket s = std::make_shared<storage::descriptor>(
      ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER));
  const nfulnl_msg_config_cmd bind{NFULNL_CFG_CMD_BIND};
  nfulnl_msg_config_mode mode{};
  mode.copy_mode = NFULNL_COPY_PACKET;
  mode.copy_range = htonl(packet_bytes);
  int error = s->fd < 0 ? errno : send_log_config(s->fd, NFULA_CFG_CMD, bind);
  if (error == 0) error = send_log_config(s->fd, NFULA_CFG_MODE, mode);
  if (error == 0) error = send_log_config(s->fd, NFULA_CFG_QTHRESH, htonl(1));
  if (error == 0) return s;
  return fail(errc::unavailable, std::string(std::strerror(error)) +
                                     "; check that no other program reads the nflog group " +
                                     std::to_string(nft::log_group));
}

/// Opens the log socket in a router's namespace, from a temporary thread.
result<log_socket> open_log_socket_in(const std::string& router) {
  const auto open = [&]() -> result<log_socket> {
    const storage::descriptor there(::open(router.c_str(), O_RDONLY | O_CLOEXEC));
    if (there.fd >= 0 && ::setns(there.fd, CLONE_NEWNET) == 0) return open_log_socket();
    return fail(errc::unavailable, std::strerror(errno));
  };
  return storage::start_task("opening an ACL log", open).get();
}

std::string time_now() {
  const auto now = std::time(nullptr);
  std::tm parts{};
  ::gmtime_r(&now, &parts);
  char text[32];
  (void)std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts);
  return text;
}

/// Writes the lines of the packet logs, and reports those that are lost.
class packet_log_writer {
public:
  explicit packet_log_writer(std::string data_dir) : data_dir_(std::move(data_dir)) {}

  void write(project_id home, const std::string& acl, const std::string& line) {
    const auto written = append_to_log(data_dir_, home, acl, line);
    const auto name = std::to_string(home.value) + "." + acl;
    const reconcile::job_name job{"log the packets of an ACL in " + name};
    if (written) {
      reconcile::record_job(job, ok());
      if (const auto lost = lost_.extract(name))
        log_line(
            log_part::server, log_level::warning,
            "The packet log " + name + " has lost " + std::to_string(lost.mapped()) + " lines");
      return;
    }
    const auto count = ++lost_[name];
    if (count == 1) log_line(log_part::server, log_level::warning, written.error().detail);
    reconcile::record_job(job, written.context(std::to_string(count) + " lines are lost"));
  }

private:
  std::string data_dir_;
  std::map<std::string, std::uint64_t> lost_;  ///< by file, since its last written line
};

/// Appends one logged packet to its ACL's log file, given the netlink attributes that follow the
/// message header.
void log_packet(packet_log_writer& logs, project_id home, std::string_view attributes) {
  std::string_view prefix;
  std::string_view packet;
  while (attributes.size() >= sizeof(nlattr)) {
    nlattr a{};
    std::memcpy(&a, attributes.data(), sizeof a);
    if (a.nla_len < sizeof a || a.nla_len > attributes.size()) break;
    const auto value = attributes.substr(sizeof a, a.nla_len - sizeof a);
    if ((a.nla_type & NLA_TYPE_MASK) == NFULA_PREFIX) prefix = value.substr(0, value.find('\0'));
    if ((a.nla_type & NLA_TYPE_MASK) == NFULA_PAYLOAD) packet = value;
    attributes.remove_prefix(std::min<std::size_t>(NLA_ALIGN(a.nla_len), attributes.size()));
  }
  if (const auto p = parse_logged(prefix, packet))
    logs.write(home, p->acl, line_of(*p, time_now()));
}

void read_log_messages(packet_log_writer& logs, project_id home, int from) {
  alignas(nlmsghdr) char buffer[65536];
  for (ssize_t got = 0; (got = ::recv(from, buffer, sizeof buffer, 0)) > 0;) {
    auto left = static_cast<std::size_t>(got);
    for (const char* at = buffer; left >= sizeof(nlmsghdr);) {
      nlmsghdr head{};
      std::memcpy(&head, at, sizeof head);
      constexpr std::size_t before = NLMSG_LENGTH(sizeof(nfgenmsg));
      if (head.nlmsg_len < sizeof head || head.nlmsg_len > left) break;
      if (head.nlmsg_type == (NFNL_SUBSYS_ULOG << 8 | NFULNL_MSG_PACKET) && head.nlmsg_len > before)
        log_packet(logs, home, {at + before, head.nlmsg_len - before});
      const auto step = std::min<std::size_t>(NLMSG_ALIGN(head.nlmsg_len), left);
      at += step;
      left -= step;
    }
  }
}

}  // namespace

acl_log::~acl_log() { stop(); }

void acl_log::stop() {
  if (stop_pipe_ >= 0) ::close(std::exchange(stop_pipe_, -1));
  reader_ = {};
}

status acl_log::listen_in(const std::map<log_namespace, std::uint64_t>& places) {
  status done = ok();
  decltype(sockets_) wanted;
  for (const auto& place : places) {
    const auto& router = place.first.router;
    if (const auto open = sockets_.find(place); open != sockets_.end())
      wanted.insert(*open);
    else if (auto s = router.empty() ? open_log_socket() : open_log_socket_in(router))
      wanted[place] = *std::move(s);
    else
      done = fail(errc::unavailable, "Failed to read the packets that ACLs log " +
                                         (router.empty() ? "on the host" : "in " + router) + ": " +
                                         s.error().detail);
  }
  if (wanted == sockets_) return done;
  stop();
  sockets_.clear();
  if (wanted.empty()) return done;
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0)
    return fail(errc::unavailable,
                std::string("Failed to read the packets that ACLs log: ") + std::strerror(errno));
  sockets_ = std::move(wanted);
  stop_pipe_ = ends[1];
  reader_ =
      storage::start_task("ACL log", [sockets = sockets_, data_dir = data_dir_, until = ends[0]] {
        const storage::descriptor closed(until);
        packet_log_writer logs(data_dir);
        std::vector<pollfd> all{{until, POLLIN, 0}};
        for (const auto& [place, s] : sockets) all.push_back({s->fd, POLLIN, 0});
        while ((::poll(all.data(), all.size(), -1) >= 0 || errno == EINTR) && all[0].revents == 0) {
          auto polled = all.begin();
          for (const auto& [place, s] : sockets)
            if ((++polled)->revents != 0) read_log_messages(logs, place.first.home, s->fd);
        }
      });
  return done;
}

}  // namespace muster::networks
