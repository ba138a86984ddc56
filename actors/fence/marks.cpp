#include "actors/fence/marks.hpp"

#include "schemas/replica_wish.hpp"

namespace muster::fence {

bool wants_healing(const state_view& s, const instance& i) {
  const auto how = replica_wish_of(s, i).healing;
  if (how == "replica") return !i.holders.empty();
  return how == "recreate" && s.all<instance_snapshot>(project_id{i.head.id.value}).empty();
}

bool is_marked(const instance& i) {
  return value_in(i.config, guarded_key) == std::to_string(i.generation);
}

bool may_be_healed(const state_view& s, const instance& i) {
  return is_marked(i) && wants_healing(s, i);
}

}  // namespace muster::fence
