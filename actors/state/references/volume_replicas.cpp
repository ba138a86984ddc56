#include "actors/state/references/volume_replicas.hpp"

#include "actors/state/spreads/warnings.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/features.hpp"
#include "schemas/intent.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/row_scopes.hpp"
#include "schemas/volume_replicas.hpp"

#include <algorithm>

namespace muster::state {

bool is_name_taken(const state_view& s, const volume& v, member_id on) {
  return std::ranges::any_of(
      s.referring<volume>({table::volume, v.name}, v.head.project), [&](const volume& other) {
        return other.head.id != v.head.id && other.pool == v.pool && other.owner == on;
      });
}

void record_volume_sync(transaction& tx, const instance& i, member_id on,
                        const std::vector<std::uint64_t>& volumes) {
  if (!supports(tx.level(), feature::volume_replicas)) return;
  for (const auto& v : volumes_of(tx, i)) {
    if (std::ranges::count(volumes, v.row.head.id.value) == 0) continue;
    for (const auto& replica : tx.all<volume_replica>(within(v.row)))
      if (is_superseded(replica, i)) tx.erase(key_of(replica));
    if (replica_on(tx, v.row.head.id, on)) continue;
    volume_replica added;
    added.head.id = {on.value};
    added.head.project = within(v.row);
    tx.put(added);
  }
}

void release_volume_replicas(transaction& tx, const instance& i,
                             const std::vector<member_id>& next) {
  if (!supports(tx.level(), feature::volume_replicas)) return;
  for (const auto& v : volumes_of(tx, i))
    for (const auto& replica : tx.all<volume_replica>(within(v.row)))
      if (replica.kept_ms == 0 && std::ranges::count(i.holders, replica.on()) != 0 &&
          std::ranges::count(next, replica.on()) == 0)
        tx.erase(key_of(replica));
}

void forget_replica_on_owner(transaction& tx, const volume& v) {
  if (const auto replica = replica_on(tx, v.head.id, v.owner)) tx.erase(key_of(*replica));
}

bool keep_volume_for_promotion(transaction& tx, volume v, member_id gone,
                               const std::string& cause) {
  auto all = tx.all<volume_replica>(within(v));
  std::erase_if(all, [&](const volume_replica& r) { return r.on() == gone; });
  if (all.empty()) return false;
  const auto vacant = std::ranges::find_if(
      all, [&](const volume_replica& r) { return !is_name_taken(tx, v, r.on()); });
  auto stand_in = vacant == all.end() ? all.front() : *vacant;
  constexpr std::size_t stem_max = 40;
  const auto name = v.name;
  for (int n = 1; is_name_taken(tx, v, stand_in.on()); ++n)
    v.name = name.substr(0, stem_max) + "-replica" + (n == 1 ? "" : std::to_string(n));
  stand_in.stands_in = true;
  tx.put(stand_in);
  v.owner = stand_in.on();
  v.config.erase(kept_for_key);
  tx.put(v);
  const auto renamed = v.name == name
                           ? ""
                           : " The volume was renamed from " + in_quotes(name) +
                                 ", because that member has another volume of that name.";
  raise(tx,
        {warning_type::volume_promotion_awaited,
         {},
         key_of(v),
         cause + " A replica on " + tx.row<member>({}, stand_in.head.id).value_or(member{}).name +
             " is kept." + renamed + " \"muster replica list\" shows the replica's age",
         severity::high,
         true});
  return true;
}

}  // namespace muster::state
