#include "actors/maintenance/calls.hpp"

#include "actors/rpc/message_codec.hpp"

#include <schemas/calls/maintenance.capnp.h>

MUSTER_MESSAGE(maintenance::calls::confirm_suspension, ConfirmSuspension)
MUSTER_MESSAGE(maintenance::calls::prepare_shutdown, PrepareShutdown, (coordinator, Coordinator))
MUSTER_MESSAGE(maintenance::calls::stop_instances, StopInstances, (ids, Ids))
MUSTER_MESSAGE(maintenance::calls::finish_shutdown, FinishShutdown)
