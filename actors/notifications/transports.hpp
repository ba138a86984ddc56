#pragma once
#include "actors/notifications/logging_target.hpp"

#include <span>

namespace muster::notifications {

/// Returns how many entries one call of `transmit` may carry.
std::size_t batch_size(const logging_target& target);
/// Sends the entries once. Blocks for at most the target's timeout.
/// @errors errc::bad_request if the target rejects the content; errc::refused if only some
/// recipients have got a mail; errc::unavailable
status transmit(const logging_target& target, std::span<const entry> entries);
/// Sends a sample notification.
status send_sample(const logging_target& target, const std::string& location);
/// Turns an HTTP error status into a failure, as for `transmit`.
status outcome_of(const result<web::reply>& reply);

}  // namespace muster::notifications
