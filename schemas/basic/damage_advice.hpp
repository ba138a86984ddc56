#pragma once

namespace muster {

/// The end of each error about a member that neither a leader nor `muster recover` can repair.
inline constexpr const char* damage_advice =
    ". Do not delete or move the data directory: it holds instances and volumes. Stop musterd, and "
    "run `muster reset --yes --stop-containers --data-dir DIR` with this data directory. In a "
    "cluster, then start musterd and let it join again with a new token (`muster token NAME "
    "--replace` on another member, `muster join TOKEN` here). On a single server, run `muster "
    "restore FILE --name NAME` and start musterd, or without a backup start musterd and create the "
    "storage pools again. Finally run `incus admin recover` to get the instances and volumes back";

}  // namespace muster
