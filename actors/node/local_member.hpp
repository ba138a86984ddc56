#pragma once
#include "actors/node/operations.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/commands.hpp"

#include <set>

namespace muster::node {

/// How current a read must be: up to date, or else the local replica marked stale; up to date, or
/// else refused; the local replica at once.
enum class freshness : std::uint8_t { usual, strict, stale };

class runtime;

/// The member that runs in this process, as the layers above the node see it. Thread-safe.
class local_member {
public:
  local_member() = default;
  local_member(const local_member&) = delete;
  local_member& operator=(const local_member&) = delete;
  virtual ~local_member() = default;

  [[nodiscard]] virtual member_id self() const = 0;
  [[nodiscard]] virtual std::string name() const = 0;
  [[nodiscard]] virtual bool is_clustered() const = 0;
  [[nodiscard]] virtual const std::string& data_dir() const = 0;
  /// Returns the members that can be reached now, including this member.
  [[nodiscard]] virtual std::set<member_id> online() const = 0;
  /// Returns the leader that this member knows, or an unset id.
  [[nodiscard]] virtual member_id leader() const = 0;
  [[nodiscard]] virtual result<std::vector<member_id>> voters() const = 0;

  /// Returns the local copy of the cluster state, which may be stale.
  [[nodiscard]] virtual std::unique_ptr<state_view> local_view() const = 0;
  /// Returns nothing while no member runs, while this member may not serve, and after its removal.
  [[nodiscard]] virtual std::optional<acting_member> acting() const = 0;
  struct reading {
    std::unique_ptr<state_view> state;
    /// Set if the state was read without a quorum: the seconds since a quorum was last heard.
    std::optional<std::uint64_t> stale_seconds;
  };
  [[nodiscard]] virtual result<reading> read(freshness wanted) const = 0;
  /// Waits until this member has applied all entries that were committed at the time of the call.
  [[nodiscard]] virtual status wait_readable() const = 0;
  virtual result<outcome> write(command_body body, const requestor& who, const std::string& trace,
                                std::chrono::steady_clock::time_point deadline) = 0;

  virtual operations& ops() = 0;
  /// Returns the Raft instance and the links of the running member.
  /// @errors errc::unavailable while no member runs, as during a join
  [[nodiscard]] virtual result<std::shared_ptr<runtime>> now() const = 0;
  /// Makes this empty server take the place of a member in the cluster of a backup: see
  /// recovery/restore.hpp.
  /// @errors errc::bad_request: the server is not empty
  virtual status go_on_from(const std::string& backup_file, const std::string& member_name,
                            const std::vector<member_key>& overrides) = 0;
};

}  // namespace muster::node
