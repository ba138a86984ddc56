#pragma once
#include "schemas/basic/log_lines.hpp"
#include "schemas/records.hpp"

#include <string>
#include <string_view>

/// Formats a lifecycle event as one line of text, for the daemon log and for `muster history`. Does
/// no I/O.
namespace muster::events {

struct narrated_event {
  log_level level = log_level::info;
  std::string text;
};

/// Returns the log line for an event: its object, what happened, and the requestor.
/// @param location the name of the member that received the request; empty if there is none
narrated_event narrate(const event& e, std::string_view location);
/// Like `narrate`, but without the requestor.
narrated_event describe_event(const event& e);
/// Returns the kind, name and project of the object at an API path: `instance "web" in project
/// "a"`.
std::string describe_object(std::string_view url);
/// Returns who made a request, and from where.
std::string describe_requestor(const requestor& who);
/// Returns `text` with quotes around it. Quotes, backslashes and control characters are escaped.
std::string quoted_for_log(std::string_view text);
/// Returns whether an event is about the object or member with this name, or about something that
/// belongs to that object, such as a snapshot.
bool concerns(const event& e, std::string_view name);

}  // namespace muster::events
