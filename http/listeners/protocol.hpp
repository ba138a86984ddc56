#pragma once
#include "http/listeners/addresses.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

/// The messages of the listeners actor.
namespace muster::http {

struct set_addresses {
  addresses wanted;
  bool is_start = false;  ///< the addresses are neither stored nor announced
};
struct reopen_listener {
  std::string address;
};
/// An empty address closes the listener.
struct set_metrics_address {
  std::string address;
};
struct set_transfer_address {
  std::string address;
};
/// The reply to each request, which the actor receives from its worker.
struct listeners_changed {
  status done = ok();
};
using listeners_handle =
    caf::typed_actor<caf::replies_to<set_addresses>::with<listeners_changed>,
                     caf::replies_to<reopen_listener>::with<listeners_changed>,
                     caf::replies_to<set_metrics_address>::with<listeners_changed>,
                     caf::replies_to<set_transfer_address>::with<listeners_changed>,
                     caf::reacts_to<listeners_changed>>;

}  // namespace muster::http

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::set_addresses)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::reopen_listener)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::set_metrics_address)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::set_transfer_address)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::http::listeners_changed)
