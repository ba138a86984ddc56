#pragma once
#include "actors/host/volume_drivers/lvm/commands.hpp"

/// Finds and transfers the blocks in which two thin volumes differ.
namespace muster::lvm {

struct block_range {
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
  bool is_discarded = false;
  bool operator==(const block_range&) const = default;
};
using block_ranges = std::vector<block_range>;

/// Parses the output of thin_delta or thin_dump.
result<block_ranges> parse_ranges(const std::string& xml, std::uint64_t chunk_bytes);
/// @param base_id the thin id of the older volume; 0 returns all allocated blocks
result<block_ranges> changed_ranges(const thin_pool& pool, std::uint64_t chunk_bytes,
                                    std::uint64_t base_id, std::uint64_t thin_id);

/// Writes the device's size and the ranges to the descriptor.
status send_ranges(const std::string& device, const block_ranges& ranges, int to);
/// Reads the start of such a stream.
result<std::uint64_t> receive_size(int from);
/// Reads exactly the rest of the stream, and writes it durably to the device.
status receive_ranges(const std::string& device, int from);

}  // namespace muster::lvm
