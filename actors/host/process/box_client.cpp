#include "actors/host/process/box_client.hpp"

#include "actors/host/process/helper_process.hpp"

namespace muster::box {

namespace {

status status_of(const result<host::process_end>& ended, int* exit_code = nullptr) {
  MUSTER_TRY(ended);
  if (exit_code) *exit_code = ended->code;
  if (ended->code == 0) return ok();
  if (!ended->text.empty()) return fail(errc::refused, ended->text);
  return fail(errc::refused, "the helper process exited with code " + std::to_string(ended->code));
}

}  // namespace

result<pid_t> spawn(const request& what, const host::child_io& io) {
  return host::spawn_box(title_of(what), io, encode(what));
}

status run(const request& what, std::chrono::milliseconds deadline, int in, int* exit_code) {
  return status_of(host::run_box(title_of(what), deadline, encode(what), in), exit_code);
}

status run_into(const request& what, std::chrono::milliseconds idle_timeout, const part_sink& take,
                int* exit_code) {
  const auto pass_on = [&](std::string_view part) { return take ? take(part) : ok(); };
  return status_of(host::run_box_into(title_of(what), idle_timeout, encode(what), pass_on),
                   exit_code);
}

result<std::string> output_of(const request& what, std::chrono::milliseconds idle_timeout) {
  std::string output;
  const auto done = run_into(what, idle_timeout, [&](std::string_view part) {
    output += part;
    return ok();
  });
  return done ? result<std::string>(std::move(output)) : done.error();
}

status run_from(const request& what, std::chrono::milliseconds idle_timeout,
                const part_source& give) {
  return status_of(host::run_box_from(title_of(what), idle_timeout, encode(what), give));
}

status run_with(const request& what, std::chrono::milliseconds timeout, const talker& talk) {
  return status_of(host::run_box_with(title_of(what), timeout, encode(what), talk));
}

result<std::string> external_output(const request& what, std::chrono::milliseconds silence,
                                    const std::function<status()>& keep_going, std::string* said) {
  const auto command = title_of(what).front();
  constexpr std::size_t output_bytes_max = 256U << 20;
  const auto end = std::chrono::steady_clock::now() + std::chrono::hours(48);
  std::string output;
  bool has_begun = false;
  auto last_progress = std::chrono::steady_clock::now();
  const auto take = [&](std::string_view part) -> status {
    if (!has_begun) {
      const auto now = std::chrono::steady_clock::now();
      if (part.find_first_not_of(' ') != std::string_view::npos) last_progress = now;
      if (now - last_progress > silence)
        return fail(errc::timed_out, "timed out: the external program makes no progress");
      const auto dots = part.find('\n');
      has_begun = dots != std::string_view::npos;
      part.remove_prefix(has_begun ? dots + 1 : part.size());
    }
    output += part;
    if (output.size() > output_bytes_max)
      return fail(errc::too_large, command + " produced more output than the limit allows");
    if (std::chrono::steady_clock::now() < end) return keep_going ? keep_going() : ok();
    return fail(errc::unavailable, command + " timed out after two days and was terminated");
  };
  auto done = run_into(what, silence, take);
  if (said) *said = output;
  if (!done && done.error().code == errc::timed_out)
    return fail(errc::timed_out, command + " made no progress for " +
                                     std::to_string(silence.count() / 1000) +
                                     " s and was terminated");
  return done ? result<std::string>(std::move(output)) : done.error();
}

}  // namespace muster::box
