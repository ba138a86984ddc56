#pragma once
#include "schemas/records.hpp"
#include "storage/threads/shared_map.hpp"

#include <memory>

namespace muster::instances::vms {
class nbd_server;
}

namespace muster::workflows {
class vga_console;
}

namespace muster::http {

/// What one request has opened on this member for the websockets and streams of later requests.
/// The maps are independent of each other.
struct stream_sessions {
  /// By the id of the VM or volume.
  using nbd_of_project = std::map<object_id, std::weak_ptr<instances::vms::nbd_server>>;

  storage::shared_map<project_id, nbd_of_project> nbd;
  /// By operation id.
  storage::shared_map<std::string, std::shared_ptr<workflows::vga_console>> vga_consoles;
  /// By operation id. The 7.0 client connects all channels of a command in parallel, so a short
  /// command may end before the control channel arrives.
  storage::shared_map<std::string, std::string> unused_control_secrets{std::chrono::minutes(1)};
};

}  // namespace muster::http
