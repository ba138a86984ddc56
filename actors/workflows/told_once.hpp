#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <utility>

namespace muster::workflows {

/// Reports the result of work to a callback once, even if an exception ends the work.
class told_once {
public:
  explicit told_once(std::function<void(status)> then) : then_(std::move(then)) {}
  told_once(const told_once&) = delete;
  told_once& operator=(const told_once&) = delete;
  ~told_once() { then_(std::move(how_)); }
  void ended(status how) { how_ = std::move(how); }

private:
  const std::function<void(status)> then_;
  status how_ = fail(errc::refused, "the operation was interrupted");
};

}  // namespace muster::workflows
