#pragma once
#include "actors/replicas/calls.hpp"
#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/replicas.capnp.h>

// The replies of other concerns contain this struct, too.
MUSTER_PART(replicas::calls::replica_description, (is_complete, IsComplete),
            (generation, Generation), (tree, Tree), (number, Number), (age_ms, AgeMs),
            (volumes, Volumes), (image, Image), (lacks_image, LacksImage), (pool, Pool),
            (parts, Parts), (supports_mirrors, SupportsMirrors), (mark, Mark), (clock_ms, ClockMs))
