#pragma once
#include "actors/raft/log_writer.hpp"
#include "schemas/records.hpp"

#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <caf/typed_response_promise.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <vector>

namespace muster::workflows {

class context;

/// The settings of the periodic image maintenance, which downloads newer versions, and deletes
/// cached images that have long been unused.
struct refresher_settings {
  std::function<bool()> leads;
  std::function<std::vector<image>()> all;
  std::function<bool(const image&)> is_unused;
  /// Returns an image's update interval; 0 disables updates.
  std::function<std::chrono::hours(const image&)> period;
  /// Starts deleting the images, without waiting.
  std::function<void(std::vector<image>)> remove;
  /// Checks for newer versions of the images and downloads them on another thread, since that may
  /// take hours. Returns false if the update did not start.
  /// @param then called once, when the update is done
  std::function<bool(std::vector<image>, std::function<void()> then)> update;
  raft::stop_member stop;
  std::function<std::chrono::steady_clock::time_point()> now = std::chrono::steady_clock::now;
};

/// Timer message, sent once a minute: check for due updates and unused images.
struct check_images {};
/// Requests an immediate update of all images. Answered when the update is done.
struct update_images {};
struct images_updated {};
using refresher_handle =
    caf::typed_actor<caf::reacts_to<check_images>, caf::replies_to<update_images>::with<bool>,
                     caf::reacts_to<images_updated>>;

struct refresher_state {
  /// Time of each image's last update check. This field must be declared before `is_busy`: the
  /// actor framework (CAF) tries to initialize the first field with a pointer to the actor, and a
  /// bool would accept that pointer.
  std::map<row_key, std::chrono::steady_clock::time_point> seen;
  bool is_busy = false;
  /// Requests that the running update answers.
  std::vector<caf::typed_response_promise<bool>> waiting;
  std::vector<caf::typed_response_promise<bool>> next;  ///< requests for the next update
  static inline const char* name = "image refresher";
};

/// The actor that updates and expires images while this member is the leader. A new leader
/// continues the remaining work.
refresher_handle::behavior_type image_refresher(
    refresher_handle::stateful_pointer<refresher_state> self, refresher_settings with);

/// Returns the refresher's settings for a running member.
refresher_settings make_refresher_settings(const context& ctx, raft::stop_member stop);

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::check_images)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::update_images)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::images_updated)
