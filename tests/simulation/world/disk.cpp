#include "tests/simulation/world/disk.hpp"

#include "storage/log/log_salvage.hpp"

#include <algorithm>
#include <cerrno>

namespace muster::simulation {

namespace {

/// Small, so that files are begun and dropped all the time.
constexpr storage::raft_store::sizes file_sizes{8u << 10, 32u << 10};

}  // namespace

result<disk::contents> disk::open_log() {
  store_.reset();
  auto opened = storage::raft_store::open("log", *sectors_, file_sizes, synced_);
  if (!opened) {
    if (!is_log_damaged_) complaint_ = opened.error().detail;
    return opened.error();
  }
  store_ = *std::move(opened);
  if (!trusts_damaged_logs_)
    store_->report_syncs([this](storage::log_position end) { synced_ = end; });
  return store_->take_contents();
}

storage::raft_store& disk::log() {
  if (!store_) (void)open_log().ok();
  return *store_;
}

bool disk::is(const contents& found) const {
  return found.hard == hard_ && found.start == start_ &&
         std::equal(found.entries.begin(), found.entries.end(), entries_.begin(), entries_.end());
}

void disk::expect(const status& done) {
  if (!done) complaint_ = done.error().detail;
}

void disk::bootstrap(const raft::configuration& members) {
  hard_.term = {1};
  raft::entry e;
  e.term = {1};
  e.index = {1};
  e.kind = raft::entry_kind::configuration;
  e.members = std::make_shared<const raft::configuration>(members);
  entries_ = {e};
  expect(log().write(hard_, {}, {e}));
}

void disk::put(const raft::write_batch& b) {
  if (b.hard) hard_ = *b.hard;
  if (b.begins_behind) {
    start_ = *b.begins_behind;
    entries_.clear();
  }
  for (const auto& e : b.entries) {
    if (e.index <= start_.index) continue;
    MUSTER_ENSURE(e.index <= last() + 1, "the log has no hole");
    entries_.resize(e.index.value - start_.index.value - 1);
    entries_.push_back(e);
  }
}

void disk::sync() {
  expect(log().write(writing_->hard, writing_->begins_behind, writing_->entries));
  put(*writing_);
  writing_.reset();
  if (cut_next_) compact(*std::exchange(cut_next_, std::nullopt));
}

void disk::cut_power(write_fate fate, chance& random) {
  if (writing_ && fate == write_fate::whole) sync();
  if (writing_ && fate == write_fate::torn) return cut_after(0, random);
  if (writing_ && fate == write_fate::cut_anywhere) return cut_after(random.below(8), random);
  store_.reset();
  sectors_->cut_power(random);
  writing_.reset();
  cut_next_.reset();
}

/// What is there then is all of the write or nothing.
void disk::cut_after(std::size_t calls, chance& random) {
  sectors_->fail_at(calls, EIO, true, random.next());
  const bool is_done = log().write(writing_->hard, writing_->begins_behind, writing_->entries).ok();
  const auto torn = *std::exchange(writing_, std::nullopt);
  cut_power(write_fate::lost, random);
  const auto found = open_log();
  if (!found.ok() || (!is_done && is(*found))) return;
  put(torn);
  if (!is(*found)) complaint_ = "a write that was cut short is there in part";
}

void disk::compact(const raft::snapshot_meta& start) {
  if (writing_) return void(cut_next_ = start);
  expect(log().compact(start));
  while (!entries_.empty() && entries_.front().index <= start.index) entries_.pop_front();
  start_ = start;
}

void disk::damage(log_damage kind, chance& random) {
  store_.reset();
  is_log_damaged_ = true;
  switch (kind) {
    case log_damage::emptied:
      return sectors_->delete_all();
    case log_damage::end_zeroed:
    case log_damage::file_zeroed:
      return sectors_->zero_end(random, kind == log_damage::end_zeroed);
    case log_damage::file_deleted:
      return sectors_->delete_any(random);
    case log_damage::file_truncated:
      return sectors_->truncate_any(random);
    case log_damage::bit_flipped:
      return sectors_->flip(random);
  }
}

void disk::lose_state() {
  lost_committed_ = std::max(lost_committed_, state_->meta.index);
  state_ = std::make_shared<saved_state>();
}

status disk::replace_log() {
  const auto salvaged = storage::salvage_log("log", *sectors_, state_->meta);
  return storage::raft_store::replace("log", *sectors_, file_sizes, salvaged.contents,
                                      synced_.value_or(storage::log_position{}));
}

void disk::interrupt_replacement(chance& random) {
  if (open_log().ok()) return store_.reset();
  sectors_->fail_at(random.below(14), EIO, true, random.next());
  std::ignore = replace_log().ok();
  sectors_->cut_power(random);
}

void disk::forget_all_but(const contents& found) {
  for (const auto& e : entries_) lost_entries_.emplace(e.index, e.term);
  lost_committed_ = std::max(lost_committed_, start_.index);
  hard_ = found.hard;
  start_ = found.start;
  entries_.assign(found.entries.begin(), found.entries.end());
  has_forgotten_ = true;
}

result<raft::start_plan> disk::load() {
  has_forgotten_ = false;
  auto found = open_log();
  if (!found && is_log_damaged_ && !trusts_damaged_logs_) {
    expect(replace_log());
    found = open_log();
    if (!found) complaint_ = found.error().detail;
  }
  if (!found) return found.error();
  if (std::exchange(is_log_damaged_, false) && (found->hard.is_repairing || trusts_damaged_logs_))
    forget_all_but(*found);
  if (!is(*found)) complaint_ = "the log does not hold what was synced";
  auto plan = raft::plan_start(found->hard, found->start, std::move(found->entries), state_->meta);
  if (plan.is_state_lost && state_->meta.index)
    complaint_ = "the state is older than the beginning of the log";
  plan.start.condemned = is_condemned_ = is_condemned_ || plan.is_state_lost;
  if (plan.log_begins_anew) {
    expect(log().write({}, state_->meta, {}));
    start_ = state_->meta;
    entries_.clear();
  }
  return plan;
}

bool disk::has_held(log_index index, raft_term term) const {
  return holds(index, term) || index <= std::max(lost_committed_, start_.index) ||
         lost_entries_.contains({index, term});
}

bool disk::holds(log_index index, raft_term term) const {
  if (index <= state_->meta.index) return true;  // it was committed
  if (index == start_.index) return start_.term == term;
  return index > start_.index && index <= last() &&
         entries_[index.value - start_.index.value - 1].term == term;
}

}  // namespace muster::simulation
