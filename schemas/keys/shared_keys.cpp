#include "schemas/keys/shared_keys.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/replica_policy.hpp"

namespace muster {

bool replica_values::is_healing(std::string_view value) {
  return values::is_one_of(value, {"recreate", "replica"});
}
bool replica_values::is_count(std::string_view value) {
  return units::number(value, replicas_max).has_value();
}
bool replica_values::is_interval(std::string_view value) {
  return replica_interval_ms(value).has_value();
}

}  // namespace muster
