#pragma once
#include "actors/images/fetcher.hpp"
#include "actors/images/protocol.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/subscriptions.hpp"

#include <caf/typed_response_promise.hpp>

#include <deque>

namespace muster::images {

struct images_settings {
  node::node* server = nullptr;
  std::string data_dir;
  fetcher* files = nullptr;
  /// @param for_good false: into the trash. @param is_free asked when nobody else can begin with it
  std::function<void(const std::string& fingerprint, bool for_good,
                     const std::function<bool()>& is_free)>
      remove_unpacked;
  std::function<std::vector<std::string>()> unpacked;  ///< fingerprints of all trees here
};

struct images_state {
  /// One entry for each piece of work that has not ended: the requests that wait for its end.
  std::deque<std::vector<caf::typed_response_promise<bool>>> pending;
  bool is_comparison_due = false;  ///< when the pending work has ended
  bool is_sweep_due = false;
  static inline const char* name = "images";
};

/// Image files of this member that nobody wants any more. One worker does all the work, in order.
images_handle::behavior_type images_actor(images_handle::stateful_pointer<images_state> self,
                                          images_settings with);

struct reader_settings {
  node::local_member* server = nullptr;
  std::string data_dir;
  fetcher* files = nullptr;
  std::function<void(const std::string&)> log;
};
struct reader_state {
  /// When each file was last read, by fingerprint. This field must be declared before `is_reading`:
  /// CAF tries to initialize the first field with a pointer to the actor, which a bool would
  /// accept.
  std::map<std::string, node::clock::time_point> read;
  bool is_reading = false;
  static inline const char* name = "image reader";
};

/// Apart from the images actor: a large file takes long, and nobody waits for it.
reader_handle::behavior_type image_reader(reader_handle::stateful_pointer<reader_state> self,
                                          reader_settings with);

/// Subscribes the actor to the tables that it reads.
void subscribe(reconcile::subscriptions& to, const images_handle& actor);

}  // namespace muster::images
