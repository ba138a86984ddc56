#include "actors/drills/calls.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/drills.capnp.h>

MUSTER_MESSAGE(drills::calls::run_drill, RunDrill, (of, Of), (vault, Vault), (check, Check),
               (obstacle, Obstacle), (remarks, Remarks))
MUSTER_MESSAGE(drills::calls::fetch_replica_list, FetchReplicaList, (of, Of), (on, On),
               (mark, Mark))
MUSTER_MESSAGE(drills::calls::cancel_drill, CancelDrill)
