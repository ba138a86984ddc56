#include "actors/fence/previous_run.hpp"

#include "actors/host/limits/guard_board.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::fence {

std::uint64_t previous_run_end_ms(const std::string& data_dir) {
  static storage::shared_map<std::string, std::uint64_t> first_read;
  if (const auto known = first_read.find(data_dir)) return *known;
  std::uint64_t ends_at_ms = 0;
  if (guard_board::exists_in(data_dir))
    if (const auto board = guard_board::open(data_dir)) ends_at_ms = board->alive_at_ms();
  first_read.put(data_dir, ends_at_ms);
  return ends_at_ms;
}

}  // namespace muster::fence
