#pragma once
#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

/// What a member writes to its log, from everywhere: who writes, how much of it is wanted, and for
/// which request. tools/log writes the lines.
namespace muster {

enum class log_part : std::uint8_t {
  server,
  http,
  state,
  instances,
  images,
  keeper,
  scriptlet,
  events
};
constexpr std::array<std::string_view, 8> log_parts{"server", "http",   "state",     "instances",
                                                    "images", "keeper", "scriptlet", "events"};
enum class log_level : std::uint8_t { debug, info, warning, error };
constexpr std::array<std::string_view, 4> log_levels{"debug", "info", "warning", "error"};

/// None: there is no such word.
template <class Word, std::size_t N>
std::optional<Word> named_in(const std::array<std::string_view, N>& words, std::string_view text) {
  for (std::size_t i = 0; i < N; ++i)
    if (words[i] == text) return static_cast<Word>(i);
  return std::nullopt;
}

/// The least that each part says; changed while the server runs.
inline std::array<std::atomic<log_level>, log_parts.size()> least_logged{
    log_level::info, log_level::info, log_level::info, log_level::info,
    log_level::info, log_level::info, log_level::info, log_level::info};
inline bool is_logged(log_part part, log_level level) {
  return level >= least_logged[static_cast<std::size_t>(part)].load(std::memory_order_relaxed);
}

/// None: nobody writes a log, as in tests.
inline std::atomic<void (*)(log_part, log_level, const std::string&)> line_writer{nullptr};
inline void log_line(log_part part, log_level level, const std::string& text) {
  if (const auto write = line_writer.load(); write && is_logged(part, level))
    write(part, level, text);
}

/// The last lines, wherever the log is written to. None: nobody keeps them.
inline std::atomic<std::string (*)()> last_log_lines{nullptr};

/// The id of the request that this thread works for; its lines carry it.
inline thread_local std::string request_worked_for;

/// As long as it lives, this thread works for a request.
class works_for {
public:
  explicit works_for(std::string request)
      : before_(std::exchange(request_worked_for, std::move(request))) {}
  ~works_for() { request_worked_for = std::move(before_); }
  works_for(const works_for&) = delete;
  works_for& operator=(const works_for&) = delete;

private:
  std::string before_;
};

}  // namespace muster
