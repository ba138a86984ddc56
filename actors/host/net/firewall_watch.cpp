#include "actors/host/net/firewall_watch.hpp"

#include "storage/threads/tasks.hpp"

#include <array>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

namespace muster::host_net {

namespace {

constexpr int report_interval_ms = 50;

}  // namespace

/// Subscribes to nftables changes and starts the listening thread. If the subscription fails, the
/// periodic check finds the same changes later.
firewall_watch::firewall_watch(std::function<void()> on_change)
    : on_change_(std::move(on_change)),
      changes_(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER)),
      stop_(::eventfd(0, EFD_CLOEXEC)) {
  sockaddr_nl group{};
  group.nl_family = AF_NETLINK;
  group.nl_groups = 1U << (NFNLGRP_NFTABLES - 1);
  if (stop_.fd >= 0 &&
      ::bind(changes_.fd, reinterpret_cast<const sockaddr*>(&group), sizeof group) == 0)
    listener_ = storage::start_task("firewall watch", [this] { listen(); });
}

firewall_watch::~firewall_watch() {
  if (!listener_.valid()) return;
  ::eventfd_write(stop_.fd, 1);
  listener_ = {};
}

void firewall_watch::listen() const {
  std::array<pollfd, 2> events{{{stop_.fd, POLLIN, 0}, {changes_.fd, POLLIN, 0}}};
  while (::poll(events.data(), 1, report_interval_ms) <= 0) {
    ::poll(events.data(), events.size(), -1);
    if (events[0].revents != 0) return;
    for (char any = 0; ::recv(changes_.fd, &any, 1, 0) > 0 || errno == ENOBUFS;) continue;
    on_change_();
  }
}

}  // namespace muster::host_net
