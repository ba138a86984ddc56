#include "storage/log/raft_store.hpp"

#include "schemas/codec/codec.hpp"
#include "storage/log/log_record.hpp"

#include <algorithm>

namespace muster::storage {

namespace {

failure damaged(const std::string& what) { return fail(errc::corrupt, what); }

/// `open` reserves errc::corrupt for damage, which a full or read-only disk is not.
failure write_refused(const failure& why) { return fail(errc::refused, why.detail); }

}  // namespace

raft_store::raft_store(std::string folder, log_disk& disk, const sizes& files, int lock)
    : folder_(std::move(folder)), disk_(disk), sizes_(files), lock_(lock) {}
raft_store::~raft_store() = default;

result<std::unique_ptr<raft_store>> raft_store::open(const std::string& folder,
                                                     std::optional<log_position> synced) {
  return open(folder, log_disk::here(), {}, synced);
}

result<std::unique_ptr<raft_store>> raft_store::open(const std::string& folder, log_disk& disk,
                                                     const sizes& files,
                                                     std::optional<log_position> synced) {
  auto held = disk.take(folder);
  if (!held) return held.error();
  std::unique_ptr<raft_store> store(new raft_store(folder, disk, files, *held));
  if (auto loaded = store->load(synced); !loaded) return loaded.error();
  return store;
}

/// The new file leaves a gap in the numbers, which marks the log as damaged while an old file is
/// left.
status raft_store::replace(const std::string& folder, log_disk& disk, const sizes& files,
                           const contents& kept, log_position synced) {
  const auto held = disk.take(folder);
  MUSTER_TRY(held);
  const descriptor lock(*held);
  const auto old = log_file::numbers_in(disk, folder);
  std::string record;
  begin_record(record);
  add_item(record, log_item::hard_state, codec::encode(kept.hard).bytes());
  add_item(record, log_item::begins_behind, codec::encode(kept.start).bytes());
  for (const auto& e : kept.entries) add_item(record, log_item::entry, codec::encode(e).bytes());
  const auto number = std::max(old.empty() ? 0 : *old.rbegin(), synced.file) + 2;
  const auto file = log_file::make(disk, folder, number, files.min_bytes + record.size());
  MUSTER_TRY(file);
  (*file)->write(record);
  MUSTER_TRY((*file)->sync());
  return log_file::remove_all(disk, folder, old);
}

void raft_store::report_syncs(std::function<void(log_position)> report) {
  report_sync_ = std::move(report);
  report_sync_(current_->synced());
}

status raft_store::load(std::optional<log_position> synced) {
  auto files = log_file::numbers_in(disk_, folder_);
  if (!files.empty() && *files.rbegin() - *files.begin() + 1 != files.size())
    return damaged("a file in the middle of " + folder_ + " is missing");
  std::optional<std::uint64_t> unbegun;
  if (!files.empty()) {
    const auto is_unused = is_unbegun(*files.rbegin());
    MUSTER_TRY(is_unused);
    if (*is_unused) unbegun = files.extract(*files.rbegin()).value();
  }
  if (synced && files.empty())
    return damaged("the log files in " + folder_ + " are missing or empty");
  log_replay replay;
  for (const auto number : files) MUSTER_TRY(load_file(number, number == *files.rbegin(), replay));
  if (synced && current_->synced() < *synced)
    return damaged("synced records are missing from " + log_file::path_of(folder_, synced->file));
  auto all = replay.finish();
  if (!all) return damaged(all.error().detail + " from " + folder_);
  if (all->start.index < last_before_first_file_)
    return damaged("the first file of " + folder_ + " is missing");
  contents_ = *std::move(all);
  hard_ = contents_.hard;
  start_ = contents_.start;
  last_ = contents_.entries.empty() ? start_.index : contents_.entries.back().index;
  const auto resumed = resume_writing(unbegun);
  return resumed ? ok() : status(write_refused(resumed.error()));
}

/// Returns whether the file was being made for later, or its first record never came.
result<bool> raft_store::is_unbegun(std::uint64_t number) const {
  const auto file = disk_.read(log_file::path_of(folder_, number));
  MUSTER_TRY(file);
  return !record_at(file->bytes(), number, 0) &&
         judge_end(file->bytes(), number, 0) != log_end::damaged;
}

status raft_store::load_file(std::uint64_t number, bool is_last, log_replay& into) {
  const auto path = log_file::path_of(folder_, number);
  auto file = disk_.read(path);
  MUSTER_TRY(file);
  const auto bytes = file->bytes();
  if (bytes.size() % log_file::block_bytes != 0) return damaged(path + " is truncated");
  MUSTER_TRY(check_header(bytes, number));
  std::size_t end = 0;
  while (const auto r = record_at(bytes, number, end)) {
    if (auto taken = into.take(r->payload); !taken) return damaged(taken.error().detail);
    end += r->size_bytes;
  }
  const auto behind = judge_end(bytes, number, end);
  if (behind == log_end::damaged || (behind == log_end::torn && !is_last))
    return damaged("a record in " + path + " is corrupt");
  if (current_) ended_[current_->number()] = highest_;
  had_torn_end_ = behind == log_end::torn;
  auto opened = log_file::open(disk_, folder_, number, bytes.size(), bytes.substr(0, end));
  if (!opened) return write_refused(opened.error());
  current_ = *std::move(opened);
  highest_ = into.take_highest();
  return ok();
}

/// Checks the first record of a file against the previous file, which is the current one.
status raft_store::check_header(std::string_view file, std::uint64_t number) {
  auto payload = record_at(file, number, 0).value_or(found_record{}).payload;
  const auto item = take_item(payload);
  const auto header = item ? codec::decode_log_file_header(item->bytes) : item.error();
  if (!header) return damaged("a record in " + log_file::path_of(folder_, number) + " is corrupt");
  if (!current_)
    last_before_first_file_ = header->previous_last_index;
  else if (current_->synced().offset < header->previous_file_end)
    return damaged("synced records are missing from " + log_file::path_of(folder_, number - 1));
  return ok();
}

/// Removes what an interrupted write has left.
status raft_store::resume_writing(std::optional<std::uint64_t> unbegun) {
  if (unbegun) MUSTER_TRY(log_file::remove_all(disk_, folder_, {*unbegun}));
  if (!current_) return begin_file(0);
  if (!had_torn_end_) return ok();
  const auto end = current_->synced();
  return log_file::cut(disk_, folder_, end.file, end.offset, current_->size_bytes());
}

status raft_store::write(const std::optional<raft::hard_state>& hard,
                         const std::optional<raft::snapshot_meta>& begins_behind,
                         const std::vector<raft::entry>& entries) {
  if (!hard && !begins_behind && entries.empty()) return ok();
  begin_record(record_);
  if (hard) add_item(record_, log_item::hard_state, codec::encode(*hard).bytes());
  if (begins_behind) {
    add_item(record_, log_item::begins_behind, codec::encode(*begins_behind).bytes());
  }
  const auto last = begins_behind ? begins_behind->index : last_;
  MUSTER_ENSURE(entries.empty() || entries.front().index <= last + 1,
                "the log must not have a gap");
  for (const auto& e : entries) add_item(record_, log_item::entry, codec::encode(e).bytes());
  if (auto done = put(record_); !done) return done;
  if (hard) hard_ = *hard;
  last_ = entries.empty() ? last : entries.back().index;
  highest_ = std::max(highest_, last_);
  if (begins_behind) {
    start_ = *begins_behind;
    drop_files_before(start_.index + 1);
  }
  return ok();
}

status raft_store::compact(const raft::snapshot_meta& start) {
  begin_record(record_);
  add_item(record_, log_item::compacted, codec::encode(start).bytes());
  if (auto done = put(record_); !done) return done;
  start_ = start;
  drop_files_before(start.index + 1);
  return ok();
}

status raft_store::put(std::string& record) {
  if (current_->room_bytes() < record.size() + sizeof(std::uint64_t))
    if (auto begun = begin_file(record.size()); !begun) return begun;
  current_->write(record);
  if (auto synced = current_->sync(); !synced) return synced;
  if (report_sync_) report_sync_(current_->synced());
  if (current_->room_bytes() < current_->size_bytes() / 4 * 3) prepare_next();
  return ok();
}

/// Each file begins with what counts of the ones before, so that those can be dropped.
status raft_store::begin_file(std::size_t record_bytes) {
  std::string first;
  begin_record(first);
  const codec::log_file_header header{hard_, current_ ? current_->synced().offset : 0, last_};
  add_item(first, log_item::hard_state, codec::encode(header).bytes());
  add_item(first, log_item::compacted, codec::encode(start_).bytes());
  auto made = next_file(first.size() + record_bytes + 2 * sizeof(std::uint64_t));
  if (!made) return made.error();
  if (current_) ended_[current_->number()] = std::exchange(highest_, log_index{});
  current_ = *std::move(made);
  current_->write(first);
  return current_->sync();
}

/// The one that was made meanwhile, if it is there and large enough.
result<raft_store::file_ptr> raft_store::next_file(std::size_t size_bytes_min) {
  if (next_.valid()) {
    auto made = next_.get();
    if (made && (*made)->size_bytes() >= size_bytes_min)
      return made;  // else anew: room may be back
  }
  const auto number = current_ ? current_->number() + 1 : 1;
  return log_file::make(disk_, folder_, number, std::max(sizes_.min_bytes, size_bytes_min));
}

void raft_store::prepare_next() {
  if (next_.valid()) return;
  try {
    next_ = std::async(disk_.makes_ahead(), log_file::make, std::ref(disk_), folder_,
                       current_->number() + 1,
                       std::clamp(2 * current_->size_bytes(), sizes_.min_bytes, sizes_.max_bytes));
  } catch (const std::system_error&) {
    // No thread can be had: it is made when it is needed.
  }
}

/// One that cannot be removed stays, with all behind it: a gap between files means damage.
void raft_store::drop_files_before(log_index begins) {
  while (!ended_.empty() && ended_.begin()->second < begins) {
    if (disk_.remove(log_file::path_of(folder_, ended_.begin()->first)) != 0) return;
    ended_.erase(ended_.begin());
  }
}

}  // namespace muster::storage
