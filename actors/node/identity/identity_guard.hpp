#pragma once
#include "actors/link/tls/https_client.hpp"
#include "actors/node/identity/member_claim.hpp"
#include "schemas/row_changes.hpp"
#include "schemas/state_view.hpp"

#include <atomic>
#include <functional>
#include <mutex>
#include <stop_token>

namespace muster::node {

class node;

/// Keeps a server that was started from a copy of a member's disk from acting as that member. The
/// guard checks the identity claims of other servers, and excludes this server if it turns out to
/// be such a copy. An excluded server has no connections to members, so it does not vote, and it
/// serves no requests. Thread-safe.
class identity_guard {
public:
  /// Creates the guard of `server`.
  /// @param request sends this server's claim to a member, and returns the HTTP status
  identity_guard(node& server, std::function<int(const member&)> request,
                 std::function<void()> on_excluded)
      : server_(server), request_(std::move(request)), on_excluded_(std::move(on_excluded)) {}

  /// Stores a new incarnation, and returns the identity of the run that begins.
  result<storage::identity> begin_run();

  // --- checks of this server's own identity
  /// Returns why this server must not act as the cluster member whose data it has, and what to do
  /// about that. Returns nothing if the server is not excluded.
  [[nodiscard]] std::optional<failure> exclusion() const;
  [[nodiscard]] bool is_excluded() const { return is_excluded_; }
  /// Excludes this server from the cluster until the server is reset, or is used to recover the
  /// cluster. Does not block.
  void exclude(const std::string& reason);
  /// On the first call, stores the exclusion on disk and closes the links to other members. Each
  /// call sends this server's claim, which keeps the cluster's warning about the server open.
  /// Blocks, and returns whether a member has rejected the claim.
  bool report_exclusion(const std::stop_token& stop);
  /// Excludes this server if the cluster state says that this member has run with an incarnation
  /// (run number) that this disk does not know. The disk is then an outdated copy.
  void check_recorded_run(const state_view& view);
  void check_recorded_run(const row_changes& changes);
  /// Excludes this server if another server answers at this member's recorded address. Blocks the
  /// calling thread.
  /// @errors errc::conflict if this server was excluded; errc::busy if the result is not known yet
  status check_recorded_address(const state_view& view);
  /// Has the cluster record the incarnation, the number that identifies this run of musterd. Writes
  /// only once per run. Does not block.
  void record_run() const;
  /// Sends a request with the header in which this server claims its identity. Excludes this server
  /// from the cluster if the receiver rejects the claim permanently.
  result<tls::http_response> request_with_claim(tls::stream& on, member_id receiver,
                                                tls::http_request request,
                                                const tls::http_options& options);
  /// Asks a member to check this server's claim, and to record this server's address. Blocks.
  status announce_address_to(const member& other);
  [[nodiscard]] std::string claim_for(member_id receiver) const;

  // --- checks of other servers' claims
  /// Decides whether the server that sent the identity claim in `header` may act as the member
  /// `who`. Blocks the calling thread.
  /// @param new_address the address that the sender asks to have recorded, if any
  /// @errors errc::conflict: rejected permanently, with a warning; errc::busy, errc::unavailable:
  /// try again later
  status admit(member_id who, const std::string& header, const std::string& new_address = {});
  /// On the leader: resolves the warnings about rejected servers that have stopped sending claims.
  void resolve_old_warnings(const state_view& view) const;

private:
  /// The server that answers with a member's certificate at its recorded address.
  struct address_occupant {
    enum class kind : std::uint8_t { nobody, unknown, server };
    kind found = kind::nobody;
    incarnation run{};  ///< the number of the server's current run; 0 if it runs an older release
    std::string address{};
  };
  [[nodiscard]] address_occupant occupant_of_address(const member& m, const std::string& at) const;
  [[nodiscard]] std::string recorded_address(const member& m) const;
  void check_run(incarnation recorded);
  status check_claim(const member& m, const member_claim& claim, incarnation recorded,
                     incarnation linked);
  void correct_address(const member& m, const std::string& claimed) const;
  failure reject(const member& m, const char* type, const std::string& reason);

  node& server_;
  std::function<int(const member&)> request_;
  std::function<void()> on_excluded_;
  mutable std::mutex lock_;
  storage::identity who_;
  run_history history_;
  std::map<std::pair<member_id, std::string>, std::chrono::steady_clock::time_point> warned_at_;
  bool is_exclusion_stored_ = false;
  std::atomic<bool> is_excluded_{false};
  std::shared_ptr<std::atomic<bool>> is_run_recorded_ = std::make_shared<std::atomic<bool>>(false);
};

/// Returns whether other members could connect to this address.
bool is_dialable(const std::string& address);
/// Returns the incarnation (run number) with which a member last wrote to the cluster state; 0 if
/// the member has never written.
incarnation recorded_run(const state_view& view, member_id of);

}  // namespace muster::node
