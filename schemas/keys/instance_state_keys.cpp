#include "schemas/keys/instance_key_table.hpp"

/// The volatile keys of instances that the reference lists.
namespace muster {

std::span<const config_key> instance_state_keys() {
  using namespace key_columns;
  static constexpr config_key state_table[] = {
      {"volatile.base_image", values::any, acts, harmless, allowed,
       "Fingerprint of the image that the instance was created from"},
      {"volatile.evacuate.", values::any, acts, harmless, allowed,
       "The instance's member and state before an evacuation"},
      {"volatile.healing.", values::any, acts, harmless, allowed,
       "State of the instance's failover protection"},
      {"volatile.idmap.", values::any, acts, harmless, allowed,
       "The instance's user and group ID map on the host"},
      {"volatile.last_state.power", values::any, acts, harmless, allowed,
       "Last known power state of the instance"},
      {"volatile.uuid", values::any, acts, harmless, allowed, "UUID of the instance"}};
  return state_table;
}

}  // namespace muster
