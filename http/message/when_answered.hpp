#pragma once
#include "http/message/message.hpp"

namespace muster::http {

/// Returns `answer` after `then` has modified it. For a deferred response, `then` is called later,
/// when the real response is produced.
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
