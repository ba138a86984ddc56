#pragma once
#include "actors/instances/container.hpp"

#include <chrono>
#include <functional>

/// Programs of the system that may work for hours, run by a helper process. On descriptor 1 the
/// helper writes a dot whenever the program has got on and a blank while it has not; at its end a
/// line break, and what the program has written there.
namespace muster::instances {

/// As `exec` takes them, with a null behind.
std::vector<char*> pointers_to(std::vector<std::string>& words);

struct outside_program {
  std::vector<std::string> command;    ///< its name is that of its Debian package, too
  string_map environment{};            ///< beside that of this process
  std::vector<std::string> written{};  ///< folders: it is ended when their disk is nearly full
  int processes = -1;                  ///< /proc, if this process does not see it any more
  std::uint64_t bytes_max = 0;         ///< that it may read and write; 0: no bound
  bool discards_output = false;
};
/// It ends with this process, and when nobody reads descriptor 1 any more. Its complaints go to
/// descriptor 2. @errors errc::refused without words if it has failed by itself
status run_outside(outside_program what);

/// The other side: has a helper run one, and gives what that has written. Blocks.
/// @param goes_on is asked several times a second: an error ends it
/// @param said gets that also if it fails. @errors errc::refused with its complaints
result<std::string> ask_outside(const std::string& verb, const helper_wish& w,
                                std::chrono::milliseconds silence,
                                const std::function<status()>& goes_on,
                                std::string* said = nullptr);

}  // namespace muster::instances
