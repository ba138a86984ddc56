#pragma once
#include "actors/host/scriptlet/helper.hpp"
#include "storage/threads/resource_lock.hpp"

#include <functional>

namespace muster::scriptlet {

/// What a placement scriptlet is asked, and whom it may ask.
struct question {
  std::string source;
  std::string request;     ///< JSON, an InstancePlacement
  std::string candidates;  ///< JSON, a list of ClusterMembers, the best first
  /// What a function gives, as JSON; its error is the scriptlet's.
  std::function<result<std::string>(const std::string& function,
                                    const std::vector<std::string>& arguments)>
      ask;
  /// Of what it logs. @param level info, warn or error
  std::function<void(const std::string& level, const std::string& line)> log;
  /// Ends the wait for the interpreter and the run, if the usual limits have not ended them before.
  clock::time_point deadline = clock::time_point::max();
};

/// Runs placement scriptlets in a process of its own, one after the other; that process is started
/// when it is needed, and again when it has ended. Texts of errors are Incus's. Blocks.
/// Thread-safe.
class interpreter {
public:
  /// Whether it is a placement scriptlet. @errors errc::bad_request; errc::busy, errc::unavailable
  status check(const std::string& source);
  /// The member that it sets; empty: it leaves the choice.
  /// @errors errc::refused: by the scriptlet, or it fails; errc::busy, errc::unavailable
  result<std::string> run(const question& what);

private:
  [[nodiscard]] result<storage::resource_lock> take_turn(clock::time_point deadline);
  status load(const std::string& source);
  result<std::string> follow(const question& what);
  result<frame> receive(clock::duration& patience);

  helper helper_;
  std::string loaded_;          ///< what the helper has compiled
  clock::time_point deadline_;  ///< of the caller that holds the lock
};

}  // namespace muster::scriptlet
