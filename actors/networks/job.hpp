#pragma once
#include "actors/networks/health/backend_checks.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/commands.hpp"

/// The units of work of the networks actor. A job runs on a worker thread, never concurrently with
/// itself, and keeps its own state between runs.
namespace muster::networks {

/// What jobs need from the rest of the server. Every function may be called by any thread.
struct member_access {
  std::string data_dir;
  /// Returns this member's view of the cluster state. Returns nothing while the view may be older
  /// than a cluster state that this member has already put into effect.
  std::function<std::optional<acting_member>()> acting;
  /// Waits until the local cluster state is current, by a Raft read index.
  std::function<status()> readable;
  std::function<bool()> has_leader;
  std::function<bool()> is_removed;
  std::function<result<outcome>(command_body)> write;
  std::function<void(const std::string&)> log;
  std::function<bool(member_id)> is_online;
  /// Returns whether this member's fencing lease has expired.
  std::function<bool()> is_fenced = [] { return false; };
};

struct job_request {
  /// The cluster state has changed; if false, only the kernel's state may have changed.
  bool has_new_records = false;
  bool is_periodic = false;
  /// Whether a quorum has confirmed the local cluster state since musterd started. Until then, a
  /// job only repairs existing networks: it creates, removes and reports nothing.
  bool is_confirmed = false;
  bool is_awaited = false;
  /// Whether the job may write to the cluster state. Without a leader, a write would block for
  /// seconds, during which the job could repair nothing.
  bool may_write = false;
  bool reports_host = false;  ///< write the host report even if the cluster has no network yet
};

struct job_result {
  /// false if the job was skipped, because this server is not an active member.
  bool has_run = false;
  bool has_failed = false;  ///< the job failed, so its periodic runs back off
  /// True if, for every setting that the job could not apply, a warning is stored in the cluster
  /// state.
  bool is_reported = false;
  bool is_blocked = false;   ///< another network of the same name has to be removed first
  bool is_finished = false;  ///< the network has been removed, so the job is no longer needed
  bool has_new_links = false;
  /// The namespace file of an overlay network's router, in which `checks` run.
  std::string router{};
  std::vector<backend_check> checks{};
};

class job {
public:
  job() = default;
  job(const job&) = delete;
  job& operator=(const job&) = delete;
  virtual ~job() = default;
  virtual job_result run(const job_request& request) = 0;
};

/// The message of each warning, by its type and its object.
using warning_set = std::map<std::pair<std::string, row_key>, std::string>;

/// Keeps a job's warnings in the cluster state equal to the problems that the job has found.
class warning_reporter {
public:
  /// Logs new problems, raises the warnings in `found`, and resolves this member's other warnings
  /// that `is_own` selects. Empty messages are skipped. Returns whether all changes were written to
  /// the cluster state.
  bool report(const member_access& access, const acting_member& me, bool may_write,
              const std::function<bool(const warning&)>& is_own, warning_set found);

private:
  warning_set logged_;
};

}  // namespace muster::networks
