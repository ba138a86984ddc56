#pragma once
#include "actors/host/scriptlet/frames.hpp"

#include <chrono>
#include <sys/types.h>

namespace muster::scriptlet {

using clock = std::chrono::steady_clock;

/// One process of muster-scriptlet and the socket to it. For one thread at a time.
class helper {
public:
  helper() = default;
  ~helper() { end(); }
  helper(const helper&) = delete;
  helper& operator=(const helper&) = delete;

  /// Whether it runs and waits.
  [[nodiscard]] bool is_there() const;
  status start();
  /// @errors errc::unavailable: it is gone and has not got it
  status send(const std::string& frame, clock::time_point deadline);
  /// @errors errc::timed_out, errc::unavailable when it has ended, errc::corrupt; it is ended then
  result<frame> receive(clock::time_point deadline);
  /// Kills it. Gives how it had ended, as wait_for_end does.
  int end();

private:
  int socket_ = -1;
  pid_t process_ = 0;
  std::string received_;
};

}  // namespace muster::scriptlet
