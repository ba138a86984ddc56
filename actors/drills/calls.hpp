#pragma once
#include "actors/rpc/call.hpp"

#include <vector>

namespace muster::drills::calls {

/// Makes the member run one drill and store its result.
struct run_drill {
  rpc::object_ref of{};
  object_id vault{};       ///< unset for a failover drill
  std::string check{};     ///< empty for the instance's own check
  std::string obstacle{};  ///< why a failover would not use this member
  std::vector<std::string> remarks{};
};

/// Ends the drill that the same request has started.
struct cancel_drill {};

/// Asks an instance's owner for its list of the files that a plain-directory replica should have.
struct fetch_replica_list {
  using reply = rpc::bulk;
  rpc::object_ref of{};
  member_id on{};
  std::string mark{};  ///< the version of the replica
};

}  // namespace muster::drills::calls
