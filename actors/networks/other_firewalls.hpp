#pragma once
#include "storage/disk/descriptor.hpp"

#include <thread>
#include <vector>

namespace muster::networks {

/// Firewalls of others that drop what they do not know get rules in the chain that drops: no other
/// place helps. Each reload of theirs takes these away, so a thread hears of changes from the
/// kernel and puts them back. The rules outlive this object.
class other_firewalls {
public:
  /// The rules are there when it returns. @param ports UDP, of tunnels
  explicit other_firewalls(std::vector<unsigned> ports);
  other_firewalls(const other_firewalls&) = delete;
  other_firewalls& operator=(const other_firewalls&) = delete;
  ~other_firewalls();

  [[nodiscard]] const std::vector<unsigned>& ports() const { return ports_; }
  /// Removes the rules, also those of an earlier run.
  /// @param with only rules that say this
  static void take_back(const std::string& with = {});

private:
  void listen() const;

  std::vector<unsigned> ports_;
  storage::descriptor changes_;
  storage::descriptor end_;
  std::thread listener_;
};

}  // namespace muster::networks
