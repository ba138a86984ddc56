#pragma once
#include "actors/raft/guarded.hpp"
#include "actors/raft/raft_messages.hpp"
#include "actors/state/state_holder.hpp"

#include <caf/event_based_actor.hpp>

namespace muster::state {

struct flush_for {
  raft::raft_handle whom;  ///< the actor to notify when the state is on disk
};
struct flush_if_idle {};

/// The actor that flushes the cluster state to disk while entries continue to be applied. It
/// flushes on request, and when the write rate is low and many writes are unflushed, since those
/// take memory. Runs on a thread of its own.
caf::behavior flusher(caf::event_based_actor* self, const std::shared_ptr<state_holder>& state,
                      const std::string& data_dir, const raft::stop_member& stop);

}  // namespace muster::state

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::state::flush_for)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::state::flush_if_idle)
