#pragma once
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace muster::workflows {

/// Holds a value for each local operation that awaits or has WebSocket connections. Thread-safe.
template <class T>
class by_operation {
public:
  void add(const std::string& operation, std::shared_ptr<T> one) {
    const std::lock_guard guard(lock_);
    all_[operation] = std::move(one);
  }
  void remove(const std::string& operation) {
    const std::lock_guard guard(lock_);
    all_.erase(operation);
  }
  [[nodiscard]] std::shared_ptr<T> find(const std::string& operation) const {
    const std::lock_guard guard(lock_);
    const auto at = all_.find(operation);
    return at == all_.end() ? nullptr : at->second;
  }

private:
  mutable std::mutex lock_;
  std::map<std::string, std::shared_ptr<T>> all_;
};

}  // namespace muster::workflows
