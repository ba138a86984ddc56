#include "storage/rows/state_store.hpp"

#include "schemas/codec/codec.hpp"
#include "storage/disk/quiet_log.hpp"
#include "storage/rows/fresh_rows.hpp"
#include "storage/rows/keys.hpp"
#include "storage/rows/row_cursor.hpp"
#include "storage/rows/scan_cache.hpp"

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/checkpoint.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <filesystem>

namespace muster::storage {

namespace {

rocksdb::Slice slice(const blob& b) { return {b.bytes().data(), b.size_bytes()}; }
std::string_view text(const rocksdb::Slice& s) { return {s.data(), s.size()}; }

failure disk(const rocksdb::Status& s) {
  return fail(errc::corrupt, "the state store failed: " + s.ToString());
}

/// Rows are written by this program and guarded by block checksums: a bad one is a broken
/// invariant.
object decoded(std::string_view bytes) {
  auto row = codec::decode_row(bytes);
  MUSTER_ENSURE(row.ok(), "a row of the state store cannot be read");
  return *std::move(row);
}

/// The rows on disk at one moment.
class disk_rows {
public:
  explicit disk_rows(std::shared_ptr<rocksdb::DB> db)
      : db_(std::move(db)), snapshot_(db_->GetSnapshot()) {
    options_.snapshot = snapshot_;
  }
  ~disk_rows() { db_->ReleaseSnapshot(snapshot_); }
  disk_rows(const disk_rows&) = delete;
  disk_rows& operator=(const disk_rows&) = delete;

  /// @param bytes of the row as stored
  row_ptr get(const row_key& key, std::size_t& bytes) const {
    rocksdb::PinnableSlice found;
    if (!read(keys::row(key), found)) return nullptr;
    bytes = found.size();
    return std::make_shared<const object>(decoded(text(found)));
  }
  [[nodiscard]] std::shared_ptr<row_cursor> new_cursor() const {
    return std::make_shared<row_cursor>(*db_, options_);
  }
  [[nodiscard]] std::optional<object_id> find(const name_key& key) const {
    rocksdb::PinnableSlice found;
    if (!read(keys::name(key), found)) return std::nullopt;
    return object_id{keys::read_big_endian(text(found))};
  }
  /// Those in `over` take the place of what is here.
  void each(table where, std::optional<project_id> project, const std::map<row_key, row_ptr>& over,
            const state_view::visitor& see) const {
    const auto prefix = keys::row_prefix(where, project);
    auto next = over.begin();
    const auto show_before = [&](const row_key* limit) {
      for (; next != over.end() && (!limit || next->first < *limit); ++next)
        if (next->second && !see(*next->second)) return false;
      return true;
    };
    const auto read = [](const rocksdb::Iterator& at) {
      return std::pair(keys::read_row(text(at.key())), decoded(text(at.value())));
    };
    const auto show = [&](const std::pair<row_key, object>& row) {
      if (!show_before(&row.first)) return false;
      return (next != over.end() && next->first == row.first) || see(row.second);
    };
    if (scan(prefix, rows_, read, show)) show_before(nullptr);
  }

  /// Those in `over` are known better.
  [[nodiscard]] std::vector<row_key> referrers(const std::string& prefix,
                                               const std::map<row_key, bool>& over,
                                               std::size_t most) const {
    std::vector<row_key> all;
    auto next = over.begin();
    const auto add_before = [&](const row_key* limit) {
      for (; next != over.end() && (!limit || next->first < *limit); ++next)
        if (next->second) all.push_back(next->first);
    };
    const auto read = [](const rocksdb::Iterator& at) {
      return keys::read_referrer(text(at.key()));
    };
    scan(prefix, referrers_, read, [&](const row_key& key) {
      add_before(&key);
      if (next == over.end() || next->first != key) all.push_back(key);
      return all.size() < most;
    });
    if (all.size() < most) add_before(nullptr);
    if (all.size() > most) all.resize(most);
    return all;
  }

private:
  /// Shows what `item_at` makes of each key behind the prefix. False: `show` has had enough.
  template <class Item, class Read, class Show>
  bool scan(const std::string& prefix, scan_cache<Item>& kept, Read item_at, Show show) const {
    if (const auto known = kept.find(prefix))
      return std::all_of(known->begin(), known->end(), show);
    std::vector<Item> whole;
    std::size_t bytes = 0;
    std::unique_ptr<rocksdb::Iterator> at(db_->NewIterator(options_));
    for (at->Seek(prefix); at->Valid() && at->key().starts_with(prefix); at->Next()) {
      auto item = item_at(*at);
      if (!show(item)) return false;
      bytes += sizeof item + at->value().size();
      if (bytes <= kept.bytes_of_one_max) whole.push_back(std::move(item));
    }
    MUSTER_ENSURE(at->status().ok(), "the state store cannot be read");
    kept.insert(prefix, std::move(whole), bytes);
    return true;
  }
  bool read(const std::string& key, rocksdb::PinnableSlice& into) const {
    const auto s = db_->Get(options_, db_->DefaultColumnFamily(), key, &into);
    MUSTER_ENSURE(s.ok() || s.IsNotFound(), "the state store cannot be read");
    return s.ok();
  }

  std::shared_ptr<rocksdb::DB> db_;
  const rocksdb::Snapshot* snapshot_;
  rocksdb::ReadOptions options_;
  mutable scan_cache<std::pair<row_key, object>> rows_;
  mutable scan_cache<row_key> referrers_;
};

constexpr std::size_t kept_max = 4096;  ///< rows and names that were asked for
constexpr std::size_t kept_bytes_max = 8192;
constexpr std::size_t batch_bytes = 4u << 20;
constexpr char references_version = 6;  ///< raise it with each change of `targets_of`

std::string references_stand(log_index at) {
  return references_version + keys::big_endian(at.value);
}

}  // namespace

/// What a view looks into, from the top: `fresh`, then what is on its way to the disk, then the
/// disk.
struct state_layers {
  std::shared_ptr<fresh_rows> fresh = std::make_shared<fresh_rows>();
  std::shared_ptr<const fresh_rows> leaving;  ///< null: none; never changes
  std::shared_ptr<const disk_rows> disk;
};

struct state_content {
  std::mutex flush_lock;  ///< taken before `lock`
  std::mutex lock;
  state_layers layers;
  raft::snapshot_meta meta;
  std::map<log_index, std::size_t> seen;  ///< moments that views show → how many do
};

namespace {

class moment_view final : public state_view {
public:
  explicit moment_view(std::shared_ptr<state_content> content) : content_(std::move(content)) {
    const std::lock_guard guard(content_->lock);
    layers_ = content_->layers;
    at_ = content_->meta.index;
    ++content_->seen[at_];
  }
  ~moment_view() override {
    const std::lock_guard guard(content_->lock);
    const auto mine = content_->seen.find(at_);
    if (--mine->second == 0) content_->seen.erase(mine);
  }
  moment_view(const moment_view&) = delete;
  moment_view& operator=(const moment_view&) = delete;

  row_ptr get(const row_key& key) const override {
    if (auto known = in_memory(&fresh_rows::rows, key)) return *std::move(known);
    if (key.where == table::event) return read_event(key);
    std::size_t bytes = 0;
    auto row = layers_.disk->get(key, bytes);
    if (bytes <= kept_bytes_max) keep(&fresh_rows::rows, key, row);
    return row;
  }
  std::optional<object_id> find(table where, project_id project,
                                std::string_view name) const override {
    const name_key key{where, project, std::string(name)};
    if (auto known = in_memory(&fresh_rows::names, key)) return *known;
    const auto id = layers_.disk->find(key);
    keep(&fresh_rows::names, key, id);
    return id;
  }
  void each(table where, std::optional<project_id> project, const visitor& see) const override {
    std::map<row_key, row_ptr> over;
    {
      const std::lock_guard guard(content_->lock);
      if (layers_.leaving) layers_.leaving->add_to(over, where, project, at_);
      layers_.fresh->add_to(over, where, project, at_);
    }
    layers_.disk->each(where, project, over, see);
  }
  std::vector<row_key> find_referrers(const target& to, table from,
                                      std::optional<project_id> project,
                                      std::size_t most) const override {
    std::map<row_key, bool> over;
    {
      const std::lock_guard guard(content_->lock);
      if (layers_.leaving) layers_.leaving->add_to(over, to, from, project, at_);
      layers_.fresh->add_to(over, to, from, project, at_);
    }
    return layers_.disk->referrers(keys::reference_prefix(to, from, project), over, most);
  }
  log_index applied() const override { return at_; }

private:
  /// Reads an event through a cursor, because a full history drops its events in order. Events
  /// are not cached, so that they leave room for rows that are read repeatedly.
  row_ptr read_event(const row_key& key) const {
    auto cursor = idle_cursor_.exchange(nullptr);
    if (!cursor) cursor = layers_.disk->new_cursor();
    const auto stored = cursor->read(key);
    std::size_t bytes = 0;
    auto row =
        stored ? std::make_shared<const object>(decoded(*stored)) : layers_.disk->get(key, bytes);
    idle_cursor_.store(std::move(cursor));
    return row;
  }
  template <class Key, class Value>
  std::optional<Value> in_memory(past_values<Key, Value> fresh_rows::* part, const Key& key) const {
    const std::lock_guard guard(content_->lock);
    const fresh_rows* const from_the_top[] = {layers_.fresh.get(), layers_.leaving.get()};
    for (const auto* layer : from_the_top)
      if (const auto* value = layer ? (layer->*part).find(key, at_) : nullptr)
        return std::optional<Value>(std::in_place, *value);
    return std::nullopt;
  }
  template <class Key, class Value>
  void keep(past_values<Key, Value> fresh_rows::* part, const Key& key, const Value& value) const {
    const std::lock_guard guard(content_->lock);
    if (layers_.fresh != content_->layers.fresh || layers_.fresh->kept >= kept_max) return;
    ((*layers_.fresh).*part).keep(key, value);
    ++layers_.fresh->kept;
  }

  std::shared_ptr<state_content> content_;
  state_layers layers_;
  log_index at_;
  mutable std::atomic<std::shared_ptr<row_cursor>> idle_cursor_;
};

/// Everything that was written, as a file of the store: it wants keys in their order.
class rows_file {
public:
  explicit rows_file(const rocksdb::DB& db)
      : path_(db.GetName() + "/coming.sst"),
        writer_(rocksdb::EnvOptions(), db.GetOptions(), nullptr, false) {}

  rocksdb::Status write(const fresh_rows& all, const raft::snapshot_meta& at) {
    // A flush that was cut short may have left its name on a file that the store has taken since.
    std::error_code failed;
    std::filesystem::remove(path_, failed);
    now_ = failed ? rocksdb::Status::IOError(path_, failed.message()) : writer_.Open(path_);
    put(keys::state_meta(), slice(codec::encode(at)));
    put(keys::references_meta(), references_stand(at.index));
    for (const auto& [key, row] : all.rows.all())
      if (row.is_written && row.value)
        put(keys::row(key), slice(codec::encode(*row.value)));
      else if (row.is_written)
        remove(keys::row(key));
    std::map<std::string, bool> references;
    for (const auto& [one, is_there] : all.references.all())
      references.emplace(keys::reference(one), is_there.value);
    for (const auto& [key, is_there] : references) is_there ? put(key, {}) : remove(key);
    for (const auto& [key, id] : all.names.all())
      if (id.is_written && id.value)
        put(keys::name(key), keys::big_endian(id.value->value));
      else if (id.is_written)
        remove(keys::name(key));
    return now_.ok() ? writer_.Finish() : now_;
  }
  [[nodiscard]] const std::string& path() const { return path_; }

private:
  void put(const std::string& key, const rocksdb::Slice& value) {
    if (now_.ok()) now_ = writer_.Put(key, value);
  }
  void remove(const std::string& key) {
    if (now_.ok()) now_ = writer_.Delete(key);
  }

  std::string path_;
  rocksdb::SstFileWriter writer_;
  rocksdb::Status now_;
};

/// Which references each row gains and loses.
std::map<reference, bool> changed_references(const state_store& store, const row_changes& changes) {
  std::map<reference, bool> all;
  std::unique_ptr<state_view> before;
  for (const auto& [key, row] : changes.rows) {
    if (!may_refer(key.where)) continue;
    if (!before) before = store.view();
    const auto old = before->get(key);  // even a new row may replace a row with the same key
    const auto had = old ? targets_of(*old) : std::vector<target>{};
    const auto has = row ? targets_of(*row) : std::vector<target>{};
    if (had == has) continue;
    for (const auto& to : had) all[{to, key}] = false;
    for (const auto& to : has) all[{to, key}] = true;
  }
  return all;
}

/// An older build has written the state, or derived them in another way.
rocksdb::Status derive_references(rocksdb::DB& db, log_index at) {
  std::string stand;
  const auto read = db.Get({}, keys::references_meta(), &stand);
  if (read.ok() && stand == references_stand(at)) return read;
  if (!read.ok() && !read.IsNotFound()) return read;
  rocksdb::WriteOptions unsynced;
  unsynced.disableWAL = true;
  const std::string first(1, keys::references_prefix);
  const std::string behind(1, static_cast<char>(keys::references_prefix + 1));
  if (auto s = db.DeleteRange(unsynced, db.DefaultColumnFamily(), first, behind); !s.ok()) return s;
  rocksdb::WriteBatch batch;
  const disk_rows rows(std::shared_ptr<rocksdb::DB>(std::shared_ptr<void>{}, &db));
  rocksdb::Status written;
  for (auto where = table::counters; written.ok() && where <= table::last;
       where = static_cast<table>(static_cast<std::uint8_t>(where) + 1)) {
    if (!may_refer(where)) continue;
    rows.each(where, std::nullopt, {}, [&](const object& row) {
      for (const auto& to : targets_of(row)) batch.Put(keys::reference({to, key_of(row)}), {});
      if (batch.GetDataSize() < batch_bytes) return true;
      written = db.Write(unsynced, &batch);
      batch.Clear();
      return written.ok();
    });
  }
  if (!written.ok()) return written;
  batch.Put(keys::references_meta(), references_stand(at));
  return db.Write(unsynced, &batch);
}

}  // namespace

state_store::state_store(watched_object<rocksdb::DB> db, raft::snapshot_meta meta)
    : db_(std::move(db.object)),
      life_(std::move(db.life)),
      content_(std::make_shared<state_content>()) {
  content_->layers.disk = std::make_shared<disk_rows>(db_);
  content_->meta = std::move(meta);
}

state_store::~state_store() = default;

status state_store::verify(const std::string& path, rocksdb::Env* env) {
  std::error_code failed;
  if (std::filesystem::is_empty(path, failed) || failed == std::errc::no_such_file_or_directory)
    return ok();
  rocksdb::Options options;
  if (env) options.env = env;
  options.info_log = std::make_shared<quiet_log>();
  rocksdb::DB* raw = nullptr;
  auto checked = rocksdb::DB::OpenForReadOnly(options, path, &raw);
  const std::unique_ptr<rocksdb::DB> db(raw);
  if (checked.ok()) checked = db->VerifyChecksum();
  if (checked.ok()) return ok();
  const auto why = checked.ToString();
  if (checked.IsIOError() && !checked.IsPathNotFound() && !why.contains(std::strerror(EIO)))
    return fail(errc::refused, "cannot read the state store in " + path + ": " + why);
  return fail(errc::corrupt, why);
}

result<raft::snapshot_meta> state_store::look_at(const std::string& path, rocksdb::Env* env) {
  rocksdb::Options options;
  if (env) options.env = env;
  options.info_log = std::make_shared<quiet_log>();
  rocksdb::DB* raw = nullptr;
  const auto opened = rocksdb::DB::OpenForReadOnly(options, path, &raw);
  const std::unique_ptr<rocksdb::DB> db(raw);
  std::string bytes;
  if (!opened.ok()) return disk(opened);
  if (const auto read = db->Get({}, keys::state_meta(), &bytes); !read.ok()) return disk(read);
  return codec::decode_snapshot_meta(bytes);
}

result<std::unique_ptr<state_store>> state_store::open(const std::string& path, rocksdb::Env* env) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.env = env;
  options.info_log = std::make_shared<quiet_log>();
  options.write_buffer_size = 32u << 20;
  options.max_background_jobs = 2;
  // Each flush makes a file, and each merge of them reads what is below, too.
  options.level0_file_num_compaction_trigger = 10;
  options.compression = rocksdb::kNoCompression;
  // Most names that are looked up on a create are not there.
  rocksdb::BlockBasedTableOptions tables;
  tables.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10, false));
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(tables));
  rocksdb::DB* raw = nullptr;
  const auto opened = rocksdb::DB::Open(options, path, &raw);
  std::unique_ptr<rocksdb::DB> db(raw);
  if (!opened.ok())
    return fail(errc::corrupt, "cannot open the state store in " + path + ": " + opened.ToString());
  raft::snapshot_meta at;
  std::string bytes;
  const auto read = db->Get({}, keys::state_meta(), &bytes);
  if (read.ok()) {
    auto meta = codec::decode_snapshot_meta(bytes);
    if (!meta) return meta.error();
    at = *std::move(meta);
  } else if (!read.IsNotFound()) {
    return disk(read);
  }
  if (const auto derived = derive_references(*db, at.index); !derived.ok()) return disk(derived);
  return std::unique_ptr<state_store>(new state_store(share_watched(std::move(db)), std::move(at)));
}

raft::snapshot_meta state_store::meta() const {
  const std::lock_guard guard(content_->lock);
  return content_->meta;
}

std::unique_ptr<state_view> state_store::view() const {
  return std::make_unique<moment_view>(content_);
}

void state_store::write(const row_changes& changes, const raft::snapshot_meta& at) {
  const auto references = changed_references(*this, changes);
  const std::lock_guard guard(content_->lock);
  auto& c = *content_;
  const auto oldest = c.seen.empty() ? at.index : c.seen.begin()->first;
  for (const auto& [key, row] : changes.rows)
    c.layers.fresh->rows.write(key, row, at.index, oldest);
  for (const auto& [key, id] : changes.names)
    c.layers.fresh->names.write(key, id, at.index, oldest);
  for (const auto& [one, is_there] : references)
    c.layers.fresh->references.write(one, is_there, at.index, oldest);
  c.meta = at;
}

/// One file, which RocksDB takes whole: the disk never shows a moment that was none.
result<raft::snapshot_meta> state_store::flush() {
  const std::lock_guard one_at_a_time(content_->flush_lock);
  raft::snapshot_meta at;
  std::shared_ptr<const fresh_rows> leaving;
  {
    const std::lock_guard guard(content_->lock);
    auto& layers = content_->layers;
    if (layers.leaving)
      return fail(errc::corrupt, "an earlier write to the state store has failed");
    leaving = layers.leaving = std::exchange(layers.fresh, std::make_shared<fresh_rows>());
    at = content_->meta;
  }
  rows_file file(*db_);
  if (const auto s = file.write(*leaving, at); !s.ok()) return disk(s);
  rocksdb::IngestExternalFileOptions as_it_is;
  as_it_is.move_files = true;
  as_it_is.write_global_seqno = false;
  if (const auto s = db_->IngestExternalFile({file.path()}, as_it_is); !s.ok()) return disk(s);
  const auto written = std::make_shared<disk_rows>(db_);
  const std::lock_guard guard(content_->lock);
  content_->layers.leaving = nullptr;
  content_->layers.disk = written;
  return at;
}

status state_store::checkpoint(const std::string& directory) {
  if (auto flushed = flush(); !flushed) return flushed.error();
  rocksdb::Checkpoint* raw = nullptr;
  if (const auto s = rocksdb::Checkpoint::Create(db_.get(), &raw); !s.ok()) return disk(s);
  std::unique_ptr<rocksdb::Checkpoint> maker(raw);
  if (const auto s = maker->CreateCheckpoint(directory); !s.ok()) return disk(s);
  return ok();
}

}  // namespace muster::storage
