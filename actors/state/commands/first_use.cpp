#include "actors/state/commands/first_use.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/codec/levels.hpp"

namespace muster::state {

void note_first_use(transaction& tx, instance& running) {
  if (tx.level() < levels::sixth) return;
  running.config.erase(adopted_unused_key);
  for (auto& attached : volumes_of(tx, running))
    if (attached.row.config.erase(adopted_unused_key) != 0) tx.put(attached.row);
}

}  // namespace muster::state
