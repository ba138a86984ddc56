#pragma once
#include "actors/notifications/logging_target.hpp"
#include "actors/notifications/receipt.hpp"

#include <span>

namespace muster::notifications {

/// Returns how many entries one call of `transmit` may carry.
std::size_t batch_size(const logging_target& target);
/// Returns the addresses of a mail target. Any other target has one recipient, whose name is "-".
std::vector<std::string> recipients_of(const logging_target& target);
/// Sends the entries once, and returns one receipt for each recipient. Blocks for at most the
/// target's timeout.
std::vector<receipt> transmit(const logging_target& target, std::span<const entry> entries,
                              const std::vector<std::string>& recipients);
/// Sends a sample notification to all recipients.
status send_sample(const logging_target& target, const std::string& location);
/// Turns an HTTP error status into a failure.
status outcome_of(const result<web::reply>& reply);

}  // namespace muster::notifications
