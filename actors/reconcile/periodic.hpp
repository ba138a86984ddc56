#pragma once
#include "actors/reconcile/periodic_settings.hpp"
#include "storage/threads/tasks.hpp"

namespace muster::reconcile {

/// Starts a task that repeatedly calls `with.reconcile`, which brings the actual state in line with
/// the desired state, until the group is cancelled. Work that receives no messages needs no
/// mailbox, and may wait.
void run_periodically(storage::task_group& group, workflows::periodic_settings with);

}  // namespace muster::reconcile
