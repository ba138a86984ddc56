#pragma once
#include "http/message/message.hpp"

namespace muster::http {

/// Returns the response with `then` applied to it, at once or when a deferred response is made.
inline response when_answered(response answer, const std::function<void(response&)>& then) {
  if (!answer.later) {
    then(answer);
    return answer;
  }
  answer.later = [later = std::move(answer.later), then](const deliver& give) {
    later([give, then](std::function<response()> make) {
      give([make = std::move(make), then] { return when_answered(make(), then); });
    });
  };
  return answer;
}

}  // namespace muster::http
