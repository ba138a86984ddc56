#include "actors/scheduler/scriptlet/interpreter.hpp"

namespace muster::scriptlet {

namespace {

using namespace std::chrono_literals;

constexpr auto turn_time_max = 30s;    ///< until others have had theirs
constexpr auto work_time_max = 4s;     ///< of the helper, which ends after 750 ms of a processor
constexpr auto run_time_max = 5000ms;  ///< with all that it asks
/// One that asks without end takes more of this process than of the helper, and others wait.
constexpr int many_frames = 2000;
constexpr auto run_time_of_many = 750ms;
constexpr auto send_time_max = 1s;

failure strange() { return fail(errc::corrupt, "the scriptlet helper sent an unexpected message"); }

}  // namespace

result<storage::resource_lock> interpreter::take_turn(clock::time_point deadline) {
  storage::resource_lock turn(storage::lock_kind::placement_scriptlet,
                              std::to_string(reinterpret_cast<std::uintptr_t>(this)),
                              std::min(deadline, clock::now() + turn_time_max));
  if (!turn)
    return fail(errc::busy, "the scriptlet is busy with other placements; nothing was done");
  deadline_ = deadline;
  return turn;
}

/// @param patience what is left of the helper's time
result<frame> interpreter::receive(clock::duration& patience) {
  const auto began = clock::now();
  auto next = helper_.receive(std::min(deadline_, began + patience));
  patience -= clock::now() - began;
  return next;
}

/// A helper that has ended since it was asked last is replaced, whatever has ended it.
status interpreter::load(const std::string& source) {
  if (helper_.is_there() && loaded_ == source) return ok();
  loaded_.clear();
  for (const bool is_second : {false, true}) {
    if (!helper_.is_there())
      if (auto started = helper_.start(); !started) return started;
    const auto sent =
        helper_.send(encode('P', {source}), std::min(deadline_, clock::now() + send_time_max));
    if (sent) break;
    if (is_second) return sent;
  }
  clock::duration patience = work_time_max;
  auto answer = receive(patience);
  if (!answer) return fail(errc::bad_request, answer.error().detail);
  if (answer->what == 'E' && answer->parts.size() == 2)
    return fail(errc::bad_request, std::move(answer->parts[0]));
  if (answer->what != 'K') return helper_.end(), strange();
  loaded_ = source;
  return ok();
}

status interpreter::check(const std::string& source) {
  auto turn = take_turn(clock::time_point::max());
  return turn ? load(source) : status(turn.error());
}

result<std::string> interpreter::run(const question& what) {
  auto turn = take_turn(what.deadline);
  if (!turn) return turn.error();
  for (const bool is_second : {false, true}) {
    if (auto loaded = load(what.source); !loaded) return loaded.error();
    const auto sent = helper_.send(encode('R', {what.request, what.candidates}),
                                   std::min(deadline_, clock::now() + send_time_max));
    if (sent) break;
    if (is_second) return sent.error();
  }
  return follow(what);
}

/// Answers what the scriptlet asks until it has ended.
result<std::string> interpreter::follow(const question& what) {
  const auto began = clock::now();
  clock::duration patience = work_time_max;
  for (int frames = 0;; ++frames) {
    const auto until =
        std::min(deadline_, began + (frames < many_frames ? run_time_max : run_time_of_many));
    auto next = receive(patience);
    if (!next) return fail(errc::refused, "Failed to run: " + next.error().detail);
    auto& [said, parts] = *next;
    if (said == 'D' && parts.size() == 1) return std::move(parts[0]);
    if (said == 'E' && parts.size() == 2) {
      what.log("error", parts[0] + (parts[1].empty() ? "" : " (" + parts[1] + ")"));
      return fail(errc::refused, std::move(parts[0]));
    }
    if (said == 'L' && parts.size() == 2) {
      what.log(parts[0], parts[1]);
    } else if (said == 'H' && !parts.empty() && clock::now() < until) {
      const auto answer = what.ask(parts[0], {parts.begin() + 1, parts.end()});
      const auto frame = answer ? encode('A', {*answer}) : encode('X', {answer.error().detail});
      if (auto sent = helper_.send(frame, std::min(deadline_, clock::now() + send_time_max)); !sent)
        return fail(errc::refused, "Failed to run: " + sent.error().detail);
    } else {
      helper_.end();
      return said == 'H' ? fail(errc::refused, "Failed to run: time limit exceeded") : strange();
    }
  }
}

}  // namespace muster::scriptlet
