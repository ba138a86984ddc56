#pragma once
#include "actors/networks/health/backend_checks.hpp"
#include "schemas/acting_member.hpp"
#include "schemas/commands.hpp"

/// The units of work of the networks actor. Each job runs on a worker, never twice at once, and
/// keeps its own state between runs.
namespace muster::networks {

/// What jobs need from the rest of the server. Every function may be called by any thread.
struct member_access {
  std::string data_dir;
  /// Returns the member's view, or nothing while it may be older than what the member has acted on.
  std::function<std::optional<acting_member>()> acting;
  /// Waits for a fresh read index.
  std::function<status()> readable;
  std::function<bool()> has_leader;
  std::function<bool()> is_removed;
  std::function<result<outcome>(command_body)> write;
  std::function<void(const std::string&)> log;
  std::function<bool(member_id)> is_online;
};

struct job_request {
  bool has_new_records = false;  ///< otherwise only the kernel's state may have changed
  bool is_periodic = false;
  /// A quorum has confirmed the records since the start. Before that, a job only maintains what
  /// exists: it creates, removes and reports nothing.
  bool is_confirmed = false;
  bool is_awaited = false;
  /// Without a leader a write blocks for seconds, during which the job could repair nothing.
  bool may_write = false;
  bool reports_host = false;  ///< report even if the cluster has no network yet
};

struct job_result {
  bool has_run = false;      ///< false: this server does not act as a member now
  bool has_failed = false;   ///< periodic runs back off
  bool is_reported = false;  ///< warnings name everything that is not in force
  bool is_blocked = false;   ///< another network of the same name has to be removed first
  bool is_finished = false;  ///< the network is removed
  bool has_new_links = false;
  std::string router{};  ///< an overlay network's router, for its health checks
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

/// Keeps the warnings of one job equal to what the job has found.
class warning_reporter {
public:
  /// Logs what is new, raises `found` and settles the other warnings of this member that `is_own`
  /// selects. Empty messages are skipped. Returns whether the records now have all of it.
  bool report(const member_access& access, const acting_member& me, bool may_write,
              const std::function<bool(const warning&)>& is_own, warning_set found);

private:
  warning_set logged_;
};

}  // namespace muster::networks
