#pragma once
#include "actors/link/inspection.hpp"
#include "actors/raft/applied_reports.hpp"
#include "actors/raft/desks/log_desk.hpp"
#include "actors/raft/desks/read_desk.hpp"
#include "actors/raft/desks/role_desk.hpp"
#include "actors/raft/desks/write_desk.hpp"
#include "actors/raft/inbox.hpp"
#include "schemas/codec/codec.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <memory>

/// What the raft actor, the log writer and the applier say to each other, inside one member.
namespace muster::raft {

/// From the node.
struct tick_now {};
using write_inbox = inbox<write_ptr>;
using read_inbox = inbox<read_ptr>;
struct look_into_inboxes {};
struct group_due {};
struct carry_out {};

/// From the role balancer; `wish_members` is another.
struct let_lead {
  member_id next;
};

/// From a link.
struct from_link {
  member_id peer;
  std::shared_ptr<const codec::link_body> body;
};
struct session_changed {
  member_id peer;
  bool is_up = false;
};

/// To and from the log writer, which is given a `write_batch`.
struct batch_written {};
struct compact_log {
  snapshot_meta start;
};

/// To and from the applier.
struct commit_batch {
  std::vector<entry> entries;
};
struct look_at_applied {};
/// The state is wrong: nothing is applied to it any more.
struct condemn_state {};
struct flush_state {};
struct state_flushed {
  snapshot_meta at;
};
/// A downloaded snapshot, at least as new as what was offered.
struct install_state {
  snapshot_meta offered;
};
struct state_installed {
  snapshot_meta at;
};
struct fetch_failed {};

using raft_handle =
    caf::typed_actor<caf::reacts_to<tick_now>,           // one tick of time has passed
                     caf::reacts_to<group_due>,          // writes have gathered for long enough
                     caf::reacts_to<look_into_inboxes>,  // own writes and reads wait there
                     caf::reacts_to<from_link>,          // a message of another member
                     caf::reacts_to<session_changed>,    // a session began or ended
                     caf::reacts_to<batch_written>,      // a batch is durable
                     caf::reacts_to<look_at_applied>,    // entries were applied, and somebody waits
                     caf::reacts_to<state_flushed>,      // the log may be cut
                     caf::reacts_to<state_installed>,    // a snapshot took the state's place
                     caf::reacts_to<fetch_failed>,  // no snapshot came; the leader offers again
                     caf::reacts_to<wish_members>,  // who shall have which role
                     caf::reacts_to<let_lead>,      // another shall lead
                     caf::reacts_to<awaited>,       // all are to apply the log at once
                     caf::reacts_to<carry_out>,     // carry out what was gathered
                     caf::reacts_to<link::inspect>>;

using log_writer_handle = caf::typed_actor<caf::reacts_to<write_batch>,  // one synced write
                                           caf::reacts_to<compact_log>,  // drop the beginning
                                           caf::reacts_to<link::inspect>>;

using applier_handle =
    caf::typed_actor<caf::reacts_to<commit_batch>,   // apply in order
                     caf::reacts_to<condemn_state>,  // apply nothing any more
                     caf::reacts_to<flush_state>,    // make the state durable
                     caf::reacts_to<install_state>,  // put the downloaded snapshot in place
                     caf::reacts_to<link::inspect>>;

}  // namespace muster::raft

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::tick_now)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::group_due)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::look_into_inboxes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::carry_out)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::wish_members)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::let_lead)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::awaited)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::from_link)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::session_changed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::write_batch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::batch_written)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::compact_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::commit_batch)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::look_at_applied)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::condemn_state)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::flush_state)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::state_flushed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::install_state)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::state_installed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::raft::fetch_failed)
