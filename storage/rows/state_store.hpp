#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/raft_types.hpp"
#include "schemas/row_changes.hpp"
#include "schemas/state_view.hpp"
#include "storage/disk/watched_object.hpp"

#include <memory>
#include <mutex>
#include <string>

namespace rocksdb {
class DB;
class Env;
}  // namespace rocksdb

namespace muster::storage {

struct state_content;

/// The replicated state of one member. What was written since the last flush lies in memory only,
/// so that a crash leaves a moment of the past that the raft log brings up to date. Thread-safe,
/// but for `write`: there is one writer.
class state_store {
public:
  /// @errors errc::corrupt with a sentence for people.
  static result<std::unique_ptr<state_store>> open(const std::string& path, rocksdb::Env* env);
  ~state_store();

  /// Reads all files of the store in `path`, and changes none. A missing store is intact.
  /// @errors errc::corrupt: the store is damaged. errc::refused: it cannot be read for another
  /// reason.
  static status verify(const std::string& path, rocksdb::Env* env);
  /// Where the store in `path` stands; it is not changed.
  static result<raft::snapshot_meta> look_at(const std::string& path, rocksdb::Env* env);

  /// Where the state stands: entry, term, stamp, configuration, digest of the chain.
  [[nodiscard]] raft::snapshot_meta meta() const;
  /// The state of this moment; stays as it is while it is held.
  [[nodiscard]] std::unique_ptr<state_view> view() const;
  /// Rows, names and `at` at once. Not yet durable.
  void write(const row_changes& changes, const raft::snapshot_meta& at);
  /// Makes everything written so far durable and gives where that is. Others read and write
  /// meanwhile.
  result<raft::snapshot_meta> flush();
  /// Lives as long as the store or any of its views: until then its directory cannot be opened
  /// anew.
  [[nodiscard]] std::weak_ptr<const void> life() const { return life_; }
  /// Hard-linked copy in `directory`, which must not exist, of this moment or a later one. Holds
  /// its own meta.
  status checkpoint(const std::string& directory);

private:
  state_store(watched_object<rocksdb::DB> db, raft::snapshot_meta meta);

  std::shared_ptr<rocksdb::DB> db_;
  std::weak_ptr<const void> life_;
  std::shared_ptr<state_content> content_;
};

}  // namespace muster::storage
