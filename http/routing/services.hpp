#pragma once
#include "actors/events/event_hub.hpp"
#include "actors/link/probe.hpp"
#include "actors/workflows/context.hpp"
#include "actors/workflows/images/image_refresher.hpp"
#include "http/resources/server/listeners.hpp"

namespace muster::http {

/// What the API asks. All outlive it.
struct services {
  const workflows::context& work;
  events::hub_access events;
  listeners& addresses;
  /// Ends the server; instances are stopped first.
  std::function<status()> shut_down;
  link::probe_host& probe;
  workflows::refresher_handle newer_images;
  std::function<bool()> is_ready;  ///< all is done that a start has to do
  /// A client was shown this answer about an operation of another member, and may wait for its end.
  std::function<void(const std::string& project, const std::string& answer)> expect_end;
};

}  // namespace muster::http
