#pragma once
#include "storage/rows/keys.hpp"

#include <rocksdb/db.h>

namespace muster::storage {

/// Reads rows with consecutive ids by advancing an iterator, which costs a fraction of a lookup.
/// Not thread-safe.
class row_cursor {
public:
  row_cursor(rocksdb::DB& db, rocksdb::ReadOptions options)
      : db_(db), options_(std::move(options)) {
    options_.max_skippable_internal_keys = deleted_rows_skipped_max;
  }

  /// Returns the stored row, which is valid until the next call. Returns nothing if the row is
  /// missing or the reads are not consecutive; the caller must then look the row up.
  std::optional<std::string_view> read(const row_key& key) {
    run_length_ = key == next_ ? run_length_ + 1 : 0;
    next_ = {key.where, key.project, {key.id.value + 1}};
    if (run_length_ < run_length_min) return std::nullopt;
    if (!at_) at_.reset(db_.NewIterator(options_));
    const auto wanted = keys::row(key);
    if (run_length_ == run_length_min)
      at_->Seek(wanted);
    else
      at_->Next();
    if (at_->Valid() && at_->key() == wanted) return at_->value().ToStringView();
    run_length_ = 0;
    return std::nullopt;
  }

private:
  static constexpr unsigned run_length_min = 4;
  static constexpr unsigned deleted_rows_skipped_max = 16;
  rocksdb::DB& db_;
  rocksdb::ReadOptions options_;
  std::unique_ptr<rocksdb::Iterator> at_;
  row_key next_{};
  unsigned run_length_ = 0;
};

}  // namespace muster::storage
