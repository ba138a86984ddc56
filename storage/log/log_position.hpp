#pragma once
#include <compare>
#include <cstdint>

namespace muster::storage {

/// The end of a record in the files of a Raft log. Unlike the last index, the position advances
/// with every write, also with a vote or with entries that replace others.
struct log_position {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  auto operator<=>(const log_position&) const = default;
};

}  // namespace muster::storage
