#include "tools/events/events.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "tools/cli/event_reader.hpp"
#include "tools/own_member.hpp"

#include <iostream>
#include <thread>
#include <utility>

namespace muster::tools {

namespace {

using namespace std::chrono_literals;
constexpr auto try_again = 500ms;

/// Returns whether a refusal says that `since` is just before the oldest kept event. Such a user
/// asks for all that is left of the history.
bool asks_for_oldest(const failure& refusal, const std::string& since) {
  const auto number = units::number(since);
  return number && refusal.detail.find("the oldest is " + std::to_string(*number + 1) + ";") !=
                       std::string::npos;
}

}  // namespace

status follow_events(const events_options& with) {
  auto since = with.since.empty() ? "latest" : with.since;
  bool accepts_gaps = false;
  for (bool is_first = true;; is_first = false) {
    auto stream = dial_member(with.data_dir, tls::clock::now() + answer_within);
    if (!stream && is_first) return stream.error();
    status begun = stream ? ok() : status(stream.error());
    if (stream) {
      event_reader from(*stream);
      begun = from.begin("/1.0/events?all-projects=true&type=" + with.types + "&since=" + since +
                         (std::exchange(accepts_gaps, false) ? "&partial=true" : ""));
      if (!begun && is_first && asks_for_oldest(begun.error(), since)) {
        std::cerr << "Warning: " << begun.error().detail << std::endl;
        accepts_gaps = true;
        continue;
      }
      if (!begun && begun.error().code == errc::refused) return begun;
      while (begun) {
        const auto text = from.next();
        if (!text) break;
        if (auto number = json_at(*text, "number")) since = *std::move(number);
        if (json_at(*text, "type") != "mark") std::cout << *text << std::endl;
      }
    }
    std::this_thread::sleep_for(try_again);
  }
}

}  // namespace muster::tools
