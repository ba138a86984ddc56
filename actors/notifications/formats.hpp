#pragma once
#include "actors/notifications/logging_target.hpp"

#include <span>

/// Turns events into what each type of target expects. Does no I/O.
namespace muster::notifications {

/// A message for the operator.
struct notification {
  std::string id;      ///< the same for the opening and the resolution of a problem
  std::string status;  ///< "open", "resolved" or "test"
  std::string subject;
  std::string text;
  std::uint64_t time_ms = 0;
  std::string kind{};  ///< the name of the kind of problem
};
/// Returns the event of type "warning" for a notification.
entry entry_of(const notification& message, const std::string& location);
/// Returns the notification in an event of type "warning".
notification notification_in(const entry& warning);

struct webhook_request {
  std::string content_type;
  std::string body;
  std::vector<std::string> headers{};
};
/// Returns the request for an event. A notification is shortened to the limit of each chat service,
/// which shows it without markup and mentions.
webhook_request webhook_request_for(const logging_target& target, const entry& one);
/// Returns a plain-text mail for an event of type "warning".
std::string mail_message(const logging_target& target, const entry& warning);
/// Returns the body of a request to Loki's push API, with the labels that Incus uses.
std::string loki_push(const logging_target& target, std::span<const entry> entries);
std::string syslog_line(const logging_target& target, const entry& one);

}  // namespace muster::notifications
