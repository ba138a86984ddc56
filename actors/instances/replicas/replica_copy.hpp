#pragma once
#include "schemas/basic/result.hpp"

#include <functional>

namespace muster::instances {

/// The whole round that a holder has, without snapshots, for a helper process: the instance's own
/// files come to `to`/0/files, those of a volume to `to`/ITS ID/files, its note to `to`/round.
status copy_replica(const std::string& store, const std::string& to,
                    const std::function<void()>& tell);

}  // namespace muster::instances
