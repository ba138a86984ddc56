#pragma once
#include "storage/disk/descriptor.hpp"
#include "storage/threads/tasks.hpp"

#include <functional>

namespace muster::host_net {

/// Reports every change of the host's nftables ruleset, from a thread of its own. Changes in quick
/// succession are reported together.
class firewall_watch {
public:
  /// Starts watching the ruleset.
  /// @param on_change called after each change; must not block
  explicit firewall_watch(std::function<void()> on_change);
  firewall_watch(const firewall_watch&) = delete;
  firewall_watch& operator=(const firewall_watch&) = delete;
  ~firewall_watch();

private:
  void listen() const;

  std::function<void()> on_change_;
  storage::descriptor changes_;
  storage::descriptor stop_;
  storage::task<> listener_;
};

}  // namespace muster::host_net
