#include "actors/replicas/calls.hpp"

#include "actors/replicas/description_fields.hpp"

#include <schemas/calls/replicas.capnp.h>

MUSTER_MESSAGE(replicas::calls::ensure_image, EnsureImage, (of, Of), (fingerprint, Fingerprint))
MUSTER_MESSAGE(replicas::calls::receive_image, ReceiveImage, (of, Of), (fingerprint, Fingerprint))
MUSTER_PART(replicas::calls::data_age, (ago_ms, AgoMs), (captured_ms, CapturedMs))
MUSTER_ROOT(replicas::calls::replica_description, ReplicaDescription)
MUSTER_MESSAGE(replicas::calls::describe_replica, DescribeReplica, (of, Of), (still, Still),
               (age, Age))
MUSTER_MESSAGE(replicas::calls::receive_sync, ReceiveSync, (of, Of), (pool, Pool), (bytes, Bytes),
               (age, Age))
MUSTER_MESSAGE(replicas::calls::list_replica, ListReplica, (of, Of), (pool, Pool), (seeds, Seeds))
MUSTER_MESSAGE(replicas::calls::open_replica, OpenReplica, (of, Of), (number, Number),
               (generation, Generation))
MUSTER_PART(replicas::calls::unchanged_replica, (of, Of), (generation, Generation),
            (number, Number))
MUSTER_MESSAGE(replicas::calls::confirm_replicas, ConfirmReplicas, (replicas, Replicas), (age, Age))
MUSTER_MESSAGE(replicas::calls::confirm_replicas::reply, ConfirmedReplicas, (accepted, Accepted),
               (clock_ms, ClockMs))
MUSTER_MESSAGE(replicas::calls::prepare_failover, PrepareFailover, (of, Of))
MUSTER_MESSAGE(replicas::calls::find_later_files, FindLaterFiles, (of, Of))
MUSTER_MESSAGE(replicas::calls::find_later_files::reply, LaterFiles, (generation, Generation))
MUSTER_MESSAGE(replicas::calls::compare_replica, CompareReplica, (of, Of), (generation, Generation),
               (tree, Tree), (number, Number), (age_ms, AgeMs))
