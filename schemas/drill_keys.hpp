#pragma once
#include "schemas/drill_records.hpp"

/// An instance has one drill result for its failover, and one for each vault.
namespace muster {

/// @param vault_id unset for a failover drill
inline object_id drill_result_id(object_id vault_id) {
  return {drill_result::id_of(vault_id ? drill_kind::restore : drill_kind::failover).value +
          vault_id.value};
}

/// Returns the id of the drilled vault; unset for a failover drill.
inline object_id drilled_vault(const drill_result& r) {
  return {r.head.id.value - drill_result::id_of(r.kind).value};
}

inline drill_result new_drill_result(object_id instance_id, object_id vault_id) {
  drill_result r{.kind = vault_id ? drill_kind::restore : drill_kind::failover};
  r.head.project = {instance_id.value};
  r.head.id = drill_result_id(vault_id);
  return r;
}

}  // namespace muster
