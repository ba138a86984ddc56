#pragma once
#include "actors/scheduler/scriptlet/interpreter.hpp"
#include "actors/workflows/placement/placement.hpp"
#include "http/resources/scriptlet/member_reports.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

using script_log = std::function<void(const std::string& level, const std::string& line)>;

/// `instances.placement.scriptlet`: the scriptlet of the cluster, and those that are only tried,
/// which have a process of their own so that they delay no placement. Blocks. Thread-safe.
class placement_scripts {
public:
  explicit placement_scripts(api& a) : api_(a), reports_(a) {}

  /// Whether it can be a scriptlet. @errors errc::bad_request in Incus's words
  status check(const std::string& source) { return tried_.check(source); }
  /// The member that the scriptlet of the cluster sets; none: there is no scriptlet, or it leaves
  /// the choice. @errors errc::refused, errc::busy, errc::unavailable
  result<member_id> choose(const state_view& s, const workflows::placement_request& about);
  /// What a scriptlet would do with an instance; nothing is made.
  response try_out(const request& r);

private:
  struct decision {
    member_id set;        ///< by the scriptlet; none: it leaves the choice
    member_id otherwise;  ///< whom the scheduler would take
  };
  result<decision> run(scriptlet::interpreter& by, const std::string& source,
                       const workflows::placement_request& about, const script_log& log);

  api& api_;
  member_reports reports_;
  scriptlet::interpreter placing_;
  scriptlet::interpreter failing_over_;
  scriptlet::interpreter predicting_;
  scriptlet::interpreter tried_;
};

}  // namespace muster::http
