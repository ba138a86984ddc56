#pragma once
#include "actors/state/cluster/event_cache.hpp"
#include "schemas/chain.hpp"
#include "schemas/row_changes.hpp"
#include "schemas/state_view.hpp"

namespace muster::state {

/// What a group of entries changes, laid over the state they start from. Apply reads and writes
/// here; the store then puts rows and names in one batch. Not thread-safe.
class transaction final : public state_view {
public:
  explicit transaction(const state_view& base, std::uint64_t digest = 0)
      : transaction(base, base.applied(), digest) {}
  /// @param applied what `base` shows. @param digest of the chain there.
  /// @param cache is updated by each write, so pass a cache only if the changes will be stored.
  transaction(const state_view& base, log_index applied, std::uint64_t digest,
              event_cache* cache = nullptr)
      : base_(base), event_cache_(cache), applied_(applied), chain_(applied, digest) {}
  /// A copy would write to the same cache.
  transaction(const transaction&) = delete;
  transaction& operator=(const transaction&) = delete;

  /// Turns to the next entry. Rows put from here on carry its index and stamp.
  void begin(log_index at, std::uint64_t stamp_ms);
  /// The member that was asked for what follows; lifecycle events name it.
  void asked_of(member_id asked) { asked_ = asked; }
  [[nodiscard]] member_id asked_member() const { return asked_; }
  [[nodiscard]] std::uint64_t stamp_ms() const { return stamp_ms_; }

  row_ptr get(const row_key& key) const override;
  std::optional<object_id> find(table where, project_id project,
                                std::string_view name) const override;
  void each(table where, std::optional<project_id> project, const visitor& see) const override;
  std::vector<row_key> find_referrers(const target& to, table from,
                                      std::optional<project_id> project,
                                      std::size_t most) const override;
  log_index applied() const override { return applied_; }

  /// Writes a row; sets head.modified, and head.created if it is new. A changed name moves the
  /// index.
  void put(object row);
  /// As `put`, for a row whose key is unused, or holds what is of no use any more.
  void add(object row);
  void erase(const row_key& key);
  /// Stores a row without a name under its new key, and keeps the record of its creation.
  void move(const row_key& from, object row);
  /// The next object id.
  object_id next_object();
  member_id next_member();
  /// Numbers a lifecycle event and keeps it.
  void emit(event e);
  /// From now on events are rows by number, those of the ring, too.
  void number_events();
  /// Drops the events below that number; none of a ring.
  void drop_events(std::uint64_t first_to_stay);
  /// Returns the summary of a row of the common event history, or nothing if the row is missing.
  [[nodiscard]] std::optional<event_summary> summarize_event(object_id id) const;
  /// What the cluster acts at.
  [[nodiscard]] std::uint32_t level();

  [[nodiscard]] const row_changes& changes() const { return changes_; }
  /// The digest chain after what was done so far.
  [[nodiscard]] std::uint64_t digest() const { return chain_.value(); }
  /// Events of this transaction, in order.
  [[nodiscard]] const std::vector<event>& events() const { return events_; }

private:
  counters numbers();
  void write(const row_key& key, object&& row, const object* before);

  const state_view& base_;
  event_cache* event_cache_;
  mutable std::map<row_key, row_ptr> read_;  ///< of `base_`, in this group
  log_index applied_;
  chain chain_;
  std::uint64_t stamp_ms_ = 0;
  member_id asked_;
  std::optional<std::uint32_t> level_;  ///< once it was asked for
  row_changes changes_;
  std::vector<event> events_;
};

}  // namespace muster::state
