#pragma once
#include "storage/threads/shared_map.hpp"

#include <atomic>
#include <memory>
#include <string>
#include <vector>

namespace muster::storage {

/// Caches the results of small prefix scans of the database. Members read the same small tables
/// many times a second, and a seek costs more than reading their records. A cache is valid for one
/// immutable snapshot of the database. Thread-safe.
template <class Item>
class scan_cache {
public:
  using items = std::vector<Item>;
  static constexpr std::size_t bytes_of_one_max = 512U << 10;

  /// Returns the cached result of the scan for `prefix`, or null.
  [[nodiscard]] std::shared_ptr<const items> find(const std::string& prefix) const {
    return all_.get(prefix);
  }
  /// Caches the result of the scan for `prefix`, unless it exceeds the size limits.
  /// @param bytes the stored size of the items
  void insert(const std::string& prefix, items whole, std::size_t bytes) {
    if (bytes > bytes_of_one_max || bytes_ + bytes > bytes_max) return;
    all_.update(prefix, [&](auto& kept) {
      if (kept) return;
      kept = std::make_shared<const items>(std::move(whole));
      bytes_ += bytes + bytes_of_an_entry;
    });
  }

private:
  static constexpr std::size_t bytes_max = 2U << 20;
  static constexpr std::size_t bytes_of_an_entry = 256;

  shared_map<std::string, std::shared_ptr<const items>> all_;
  std::atomic<std::size_t> bytes_ = 0;
};

}  // namespace muster::storage
