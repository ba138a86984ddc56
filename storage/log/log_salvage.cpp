#include "storage/log/log_salvage.hpp"

#include "schemas/codec/codec.hpp"
#include "storage/log/log_file.hpp"
#include "storage/log/log_record.hpp"

#include <algorithm>
#include <map>

namespace muster::storage {

namespace {

/// The result of replaying the intact records. The entries may have gaps.
struct readable_items {
  raft::hard_state hard;
  raft::snapshot_meta start;
  std::map<log_index, raft::entry> entries;
};

void replay_readable_item(const stored_item& item, readable_items& found) {
  if (item.kind == log_item::hard_state) {
    if (const auto hard = codec::decode_hard_state(item.bytes)) found.hard = *hard;
  } else if (item.kind == log_item::entry) {
    const auto entry = codec::decode_entry(item.bytes);
    if (!entry) return;
    found.entries.erase(found.entries.lower_bound(entry->index), found.entries.end());
    found.entries.emplace(entry->index, *entry);
  } else if (item.kind == log_item::compacted || item.kind == log_item::begins_behind) {
    if (item.kind == log_item::begins_behind) found.entries.clear();
    if (const auto start = codec::decode_snapshot_meta(item.bytes)) found.start = *start;
  }
}

/// A record's checksum covers its position, so the search after a damaged record finds only real
/// records.
void replay_readable_records(std::string_view file, std::uint64_t number, readable_items& found) {
  const auto end = file.find_last_not_of('\0') + 1;
  for (std::size_t offset = 0; offset < end;) {
    const auto record = record_at(file, number, offset);
    offset += record ? record->size_bytes : record_alignment;
    if (!record) continue;
    auto payload = record->payload;
    while (const auto item = take_item(payload)) replay_readable_item(*item, found);
  }
}

std::vector<raft::entry> entries_after(const raft::snapshot_meta& start,
                                       const std::map<log_index, raft::entry>& readable) {
  std::vector<raft::entry> entries;
  const auto last_of_start = readable.find(start.index);
  if (last_of_start != readable.end() && last_of_start->second.term != start.term) return entries;
  auto term = start.term;
  for (auto next = readable.find(start.index + 1);
       next != readable.end() && next->second.term >= term; next = readable.find(next->first + 1)) {
    term = next->second.term;
    entries.push_back(next->second);
  }
  return entries;
}

}  // namespace

salvaged_log salvage_log(const std::string& directory, log_disk& disk,
                         const raft::snapshot_meta& state) {
  readable_items found;
  for (const auto number : log_file::numbers_in(disk, directory))
    if (const auto file = disk.read(log_file::path_of(directory, number)))
      replay_readable_records(file->bytes(), number, found);
  salvaged_log salvaged;
  auto& log = salvaged.contents;
  log.start = state.index >= found.start.index ? state : found.start;
  log.entries = entries_after(log.start, found.entries);
  const auto last_term = log.entries.empty() ? log.start.term : log.entries.back().term;
  log.hard = found.hard.term >= last_term ? found.hard : raft::hard_state{last_term, {}};
  log.hard.is_repairing = true;
  if (!found.entries.empty()) salvaged.last_readable = found.entries.rbegin()->first;
  return salvaged;
}

}  // namespace muster::storage
