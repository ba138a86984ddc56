#pragma once
#include <chrono>
#include <cstdint>
#include <string>

namespace muster::notifications {

/// The outcome of one attempt to send a message to one recipient.
struct receipt {
  enum class kind : std::uint8_t {
    accepted,
    deferred,     ///< the server asks to repeat this message later: SMTP 4xx
    rejected,     ///< the server will never accept this message: SMTP 5xx, HTTP 400 and the like
    denied,       ///< a permanent error of this message or of the target, such as HTTP 403
    failed,       ///< a temporary error of this message or of the target, such as HTTP 500
    unavailable,  ///< the server is down, is overloaded, or refuses the login
  };
  kind what = kind::accepted;
  std::string error{};
  std::chrono::seconds pause{};  ///< for how long the server wants no further request
};

}  // namespace muster::notifications
