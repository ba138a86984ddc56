#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <utility>

namespace muster::workflows {

/// Passes the result of some work to a callback exactly once, on destruction, even if an exception
/// ends the work.
class completion_guard {
public:
  explicit completion_guard(std::function<void(status)> then) : then_(std::move(then)) {}
  completion_guard(const completion_guard&) = delete;
  completion_guard& operator=(const completion_guard&) = delete;
  ~completion_guard() { then_(std::move(how_)); }
  void complete(status how) { how_ = std::move(how); }

private:
  const std::function<void(status)> then_;
  status how_ = fail(errc::refused, "the operation was interrupted");
};

}  // namespace muster::workflows
