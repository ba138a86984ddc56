#pragma once
#include "actors/reconcile/subscriptions.hpp"
#include "actors/replicas/context.hpp"
#include "actors/replicas/sync_schedule.hpp"

/// Derives the input of `sync_schedule` from the cluster state and the status of the replicas.
namespace muster::replicas {

/// Caches one `sync_stream` for each replica of this member's instances. Not thread-safe.
class stream_list {
public:
  stream_list(const context& ctx, reconcile::change_counter changes)
      : ctx_(ctx), changes_(std::move(changes)) {}
  /// Returns the list, which is valid until the next call.
  const std::vector<sync_stream>& current();

private:
  struct replicated_instance {
    row_key key;
    std::vector<member_id> holders;
    std::vector<member_id> seeded;
    std::chrono::milliseconds interval;
    std::size_t first_stream;  ///< an index into `streams_`
    std::string files;  ///< changes when a change of the instance makes its replicas unusable
    std::vector<std::string> volumes{};  ///< the uuids of the attached volumes
    clock::time_point listed_since = clock::now();
  };
  void read_records(const acting_member& me);
  void update_streams(const replicated_instance& of);

  const context& ctx_;
  reconcile::change_counter changes_;
  std::uint64_t changes_seen_ = 0;
  clock::time_point read_at_;
  bool is_failing_over_ = false;  ///< initial syncs wait, so that they do not slow down the starts
  std::set<member_id> online_;
  std::map<object_id, replicated_instance> instances_;
  std::vector<sync_stream> streams_;
};

}  // namespace muster::replicas
