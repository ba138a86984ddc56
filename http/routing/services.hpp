#pragma once
#include "actors/rpc/member_client.hpp"
#include "actors/workflows/context.hpp"
#include "http/listeners/listeners.hpp"

namespace muster::audit {
class audit_trail;
}
namespace muster::notifications {
class live_feed;
}
namespace muster::events {
struct hub_access;
}
namespace muster::usage {
class recorder;
}
namespace muster::link {
class probe_host;
}

namespace muster::http {

/// What the API asks. All outlive it.
struct services {
  node::node& server;
  const rpc::member_client& peers;
  const workflows::context& work;
  const events::hub_access& events;
  listeners& addresses;
  /// Ends the server; instances are stopped first.
  std::function<status()> shut_down;
  link::probe_host& probe;
  /// Updates all images that have a newer version. Blocks, and returns false on timeout.
  std::function<bool()> update_images;
  std::function<bool()> is_ready;  ///< all is done that a start has to do
  /// A client was shown this operation of another member, and may wait for its end.
  std::function<void(const node::operation&)> expect_end;
  audit::audit_trail& audit;
  const notifications::live_feed& logging_targets;
  const usage::recorder& usage_recorder;
};

}  // namespace muster::http
