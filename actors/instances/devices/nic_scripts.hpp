#pragma once
#include "actors/instances/container.hpp"
#include "actors/instances/limits/lxc_lines.hpp"

#include <sys/types.h>

/// Interfaces that liblxc does not know: shell scripts make them, each a pair of which one end is
/// the container's. For the helper process.
namespace muster::instances {

/// What is done once the pair is there.
struct nic_script {
  std::string
      network{};  ///< where the other end is, by the file that enters it; empty: on the server
  std::string mtu{};
  std::string of_end{};    ///< words for `ip link add` about the other end
  std::string settings{};  ///< shell commands there
  std::string outside{};   ///< lines for `ip -batch` there
  std::string inside{};    ///< the same in the container
  std::string tried{};     ///< more of those, which may fail
  std::string undo{};      ///< shell commands for the server, when the interface has gone
};

bool has_script(const nic& n);
/// Lines by which they are there before the container's init runs, also when it starts itself anew.
/// @errors errc::refused, errc::unavailable
result<lxc_lines> script_lines(const container& c);
/// In a container that runs. @errors errc::refused, errc::unavailable
status plug_by_script(const container& c, const nic& n, pid_t init);
status unplug_by_script(const container& c, const nic& n);

}  // namespace muster::instances
