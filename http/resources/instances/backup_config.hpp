#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Returns the backup.yaml of an instance, as JSON, which is also YAML. Incus refuses unknown
/// configuration keys, so the instance and each snapshot have muster's own keys in the field
/// `muster_config`. `storage::read_backup_index` moves these keys back.
result<std::string> backup_config_of(const state_view& s, const instance& i, bool with_snapshots);

}  // namespace muster::http
