#pragma once
#include "actors/networks/bridge_follower.hpp"
#include "actors/networks/instance_places.hpp"
#include "actors/networks/instance_rules.hpp"
#include "actors/networks/logs/acl_log.hpp"
#include "actors/networks/mesh_follower.hpp"
#include "actors/networks/zones/zone_server.hpp"
#include "schemas/commands.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>
#include <future>
#include <map>
#include <memory>

/// What passes on the networks of this server. The keeper makes them; this has rules, ways in and
/// ways to other members follow the records.
namespace muster::networks {

struct networks_settings {
  std::string data_dir;
  std::function<std::optional<acting_member>()> acting;
  std::function<result<outcome>(command_body)> write;
  std::function<void(const std::string&)> log;
  std::function<bool(member_id)> is_online;
};

/// The records have changed. Somebody may wait until what they say then is in force, and is told
/// whether warnings name all that is not.
struct follow {
  std::shared_ptr<std::promise<bool>> done{};
};
struct follow_now {
  bool again = false;  ///< by the clock: others may have changed what was made
};

using networks_handle = caf::typed_actor<caf::reacts_to<follow>, caf::reacts_to<follow_now>>;

/// A type of warnings, and what it is about.
using problem = std::pair<std::string_view, row_key>;

struct networks_state {
  std::shared_ptr<const networks_settings> with;
  std::unique_ptr<bridge_follower> bridges;
  std::unique_ptr<mesh_follower> meshes;
  std::unique_ptr<instance_places> places;
  std::unique_ptr<instance_rules> device_rules;
  std::unique_ptr<acl_log> log;
  std::unique_ptr<zone_server> zones;
  std::map<problem, std::string> said;  ///< what is wrong, as it was told last
  bool is_due = false;                  ///< a look is on its way
  bool is_ready = false;
  static inline const char* name = "networks";
};

/// Detached: it runs programs.
networks_handle::behavior_type networks_actor(
    networks_handle::stateful_pointer<networks_state> self, networks_settings with);

}  // namespace muster::networks

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::follow)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::networks::follow_now)
