#pragma once
#include "actors/host/scriptlet/helper.hpp"

#include <functional>

/// Runs authorization scriptlets in a separate process.
namespace muster::scriptlet {

/// Answers one query at a time. Blocks. Thread-safe.
class authorizer {
public:
  using logger = std::function<void(const std::string& level, const std::string& line)>;

  /// @param query JSON: see tools/scriptlet/authorization.go
  /// @errors errc::bad_request: the scriptlet is invalid or has failed; errc::busy,
  /// errc::timed_out, errc::unavailable
  result<std::vector<std::string>> run(const std::string& source, const std::string& query,
                                       const logger& log);

  /// Ends the process, unless it is answering a query.
  void stop();

private:
  helper helper_;
};

}  // namespace muster::scriptlet
