#pragma once
#include "actors/reconcile/periodic_settings.hpp"

#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <chrono>
#include <functional>

namespace muster::workflows {

struct reconcile_tick {};
using periodic_handle = caf::typed_actor<caf::reacts_to<reconcile_tick>>;

/// An actor that repeatedly calls `with.reconcile`, which brings the actual state in line with the
/// desired state. The actor is detached: it has its own thread.
periodic_handle::behavior_type periodic(periodic_handle::pointer self, periodic_settings with);

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::reconcile_tick)
