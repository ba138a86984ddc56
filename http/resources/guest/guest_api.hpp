#pragma once
#include "actors/workflows/context.hpp"
#include "http/message/message.hpp"
#include "http/resources/guest/guest_events.hpp"
#include "http/server/front.hpp"
#include "storage/threads/shared_map.hpp"

/// The guest API at /dev/incus/sock. Programs in an instance can query only that instance.
namespace muster::http {

/// Counts how often each instance has changed its state Ready.
struct guest_state_changes {
  storage::shared_map<object_id, int> in_last_minute{std::chrono::minutes(1)};
};

/// Admits or refuses a guest request from its headers alone, without waiting for a body.
admission admit_guest(const request& r);
/// Answers a guest request. Blocks only for PATCH, and if `is_guest_download`. The instance is the
/// one in which the peer process runs as root.
response answer_guest(const workflows::context& ctx, guest_state_changes& changes,
                      const request& r);

/// Returns an identifier of the container that the peer process runs in. All processes of a
/// container get the same identifier, including those in nested containers.
std::string guest_group_of(const peer_info& peer);

bool is_guest_download(const request& r);

/// Opens the WebSocket of /1.0/events.
upgrade_answer open_guest_events(const workflows::context& ctx, guest_events& events,
                                 const request& r);

}  // namespace muster::http
