#include "actors/workflows/placement/placement_messages.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/placement.capnp.h>

MUSTER_PART(scheduler::load, (cpus, Cpus), (memory, Memory), (disk, Disk), (pool, Pool),
            (beside, Beside))
MUSTER_PART(scheduler::together, (is_compact, IsCompact), (over_domains, OverDomains),
            (is_strict, IsStrict))
MUSTER_PART(scheduler::wish, (architecture, Architecture), (group, Group),
            (allowed_groups, AllowedGroups), (takes, Takes), (near, Near),
            (by_resources, ByResources), (must_fit, MustFit), (away_from, AwayFrom),
            (without_machines, WithoutMachines), (emulating, Emulating), (unsuitable, Unsuitable),
            (tie_seed, TieSeed))
MUSTER_PART(device_request, (devices, Devices), (is_exclusive, IsExclusive))
MUSTER_MESSAGE(scheduler::placement_wish, PlacementWish, (project, Project), (name, Name),
               (bounds, Bounds), (target, Target), (only_look, OnlyLook), (is_given_up, IsGivenUp),
               (devices, Devices), (will_start, WillStart), (copied_on, CopiedOn))
MUSTER_PART(scheduler::verdict, (id, Id), (name, Name), (rejected_by, RejectedBy),
            (instances, Instances), (beside, Beside), (full, Full))
MUSTER_PART(scheduler::pending, (project, Project), (name, Name), (on, On))
MUSTER_MESSAGE(scheduler::placement, Placement, (chosen, Chosen), (verdicts, Verdicts),
               (others, Others), (coming, Coming))
MUSTER_PART(scheduler::room, (total, Total), (used, Used))
MUSTER_PART(workflows::pool_space, (name, Name), (space, Space))
MUSTER_PART(workflows::instance_use, (home, Home), (id, Id), (memory, Memory),
            (milli_cpus, MilliCpus))
MUSTER_MESSAGE(workflows::member_load, MemberLoad, (of, Of), (cpus, Cpus), (memory, Memory),
               (pools, Pools), (movable, Movable), (hanging_pools, HangingPools))
