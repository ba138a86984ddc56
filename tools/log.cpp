#include "tools/log.hpp"

#include "schemas/json/json_writer.hpp"

#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <cstring>
#include <deque>
#include <fcntl.h>
#include <iostream>
#include <mutex>
#include <poll.h>
#include <thread>
#include <unistd.h>

namespace muster::tools {

namespace {

constexpr std::size_t lines_kept = 2000;
constexpr std::size_t waiting_bytes_max = 4u << 20;
constexpr std::size_t bytes_per_write = 32u << 10;

/// Takes lines from whoever logs, and writes them from a thread of its own: a pipe that nobody
/// reads holds up no one else. What it cannot keep is counted.
class line_queue {
public:
  explicit line_queue(int fd) : fd_(fd) {}

  void push(std::string line) {
    const std::lock_guard guard(lock_);
    if (!writer_.joinable()) begin();
    if (bytes_ + line.size() > waiting_bytes_max) {
      ++lost_;
      return;
    }
    bytes_ += line.size();
    lines_.push_back(std::move(line));
    if (lines_.size() == 1) changed_.notify_all();
  }
  /// Waits until all is written, but not for long.
  void drain(std::chrono::milliseconds patience) {
    std::unique_lock guard(lock_);
    changed_.wait_for(guard, patience, [this] { return lines_.empty() && !is_writing_; });
  }

private:
  void begin() {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    writer_ = std::thread([this] { write_on(); });
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
  }
  [[noreturn]] void write_on() {
    std::unique_lock guard(lock_);
    for (;;) {
      // During a burst, collect lines instead of waking up for each.
      if (lines_.empty()) {
        guard.unlock();
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        guard.lock();
      }
      changed_.wait(guard, [this] { return !lines_.empty(); });
      std::string text;
      for (; !lines_.empty() && text.size() < bytes_per_write; lines_.pop_front())
        text += lines_.front();
      bytes_ -= text.size();
      if (lines_.empty() && lost_ != 0)
        text += std::to_string(std::exchange(lost_, 0)) +
                " lines were lost: the reader of the log was too slow\n";
      is_writing_ = true;
      guard.unlock();
      write_whole(text);
      guard.lock();
      is_writing_ = false;
      changed_.notify_all();
    }
  }
  void write_whole(std::string_view text) const {
    while (!text.empty()) {
      const auto n = ::write(fd_, text.data(), text.size());
      if (n < 0 && errno == EAGAIN) {
        pollfd p{fd_, POLLOUT, 0};
        ::poll(&p, 1, -1);
      }
      if (n < 0 && errno != EINTR && errno != EAGAIN) return;  // it has gone
      if (n > 0) text.remove_prefix(static_cast<std::size_t>(n));
    }
  }

  const int fd_;
  std::mutex lock_;
  std::condition_variable changed_;
  std::deque<std::string> lines_;
  std::size_t bytes_ = 0;
  std::size_t lost_ = 0;
  bool is_writing_ = false;
  std::thread writer_;
};

line_queue* written = nullptr;  ///< lives as long as the process

class queue_sink : public spdlog::sinks::base_sink<std::mutex> {
protected:
  void sink_it_(const spdlog::details::log_msg& m) override {
    spdlog::memory_buf_t line;
    formatter_->format(m, line);
    written->push({line.data(), line.size()});
  }
  void flush_() override {}
};

bool as_json = false;
std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> last_lines;
log_hearer hearer;

/// One line, whatever others have put into it.
std::string shape(log_part part, std::string text) {
  const auto name = log_parts[static_cast<std::size_t>(part)];
  const auto& request = request_worked_for;
  if (!as_json) {
    std::replace_if(text.begin(), text.end(), [](unsigned char c) { return c < ' '; }, ' ');
    return std::string(name) + ": " + (request.empty() ? "" : "[" + request + "] ") + text;
  }
  json_writer w;
  w.begin_object().field("part", name);
  if (!request.empty()) w.field("request", request);
  w.field("message", text).end_object();
  return w.take().substr(1);  // the pattern has begun it
}

void write_line(log_part part, log_level level, const std::string& text) {
  constexpr std::array levels{spdlog::level::debug, spdlog::level::info, spdlog::level::warn,
                              spdlog::level::err};
  const auto at = static_cast<std::size_t>(level);
  spdlog::log(levels[at], "{}", shape(part, text));
  // Listeners get requests and lifecycle events as events of their own.
  const bool is_an_event =
      part == log_part::http || (part == log_part::events && level < log_level::warning);
  if (hearer && !is_an_event) hearer(std::string(log_levels[at]), text);
}

}  // namespace

void set_up_log(const std::string& format, const std::string& level, const std::string& file) {
  as_json = format == "json";
  int to = STDERR_FILENO;
  if (!file.empty()) to = ::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  if (to < 0) std::cerr << "cannot write " << file << ": " << std::strerror(errno) << "\n";
  written = new line_queue(to < 0 ? STDERR_FILENO : to);
  const auto sink = std::make_shared<queue_sink>();
  last_lines = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(lines_kept);
  auto logger =
      std::make_shared<spdlog::logger>("musterd", spdlog::sinks_init_list{sink, last_lines});
  logger->set_level(spdlog::level::debug);
  logger->set_pattern(as_json ? R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l",%v)"
                              : "%Y-%m-%dT%H:%M:%S.%e %l: %v");
  spdlog::set_default_logger(std::move(logger));
  const auto wanted = named_in<log_level>(log_levels, level == "warn" ? "warning" : level);
  for (auto& least : least_logged) least = wanted.value_or(log_level::info);
  line_writer = write_line;
  last_log_lines = [] {
    std::string text;
    for (const auto& line : last_lines->last_formatted()) text += line;
    return text;
  };
}

void finish_log() {
  constexpr auto patience = std::chrono::milliseconds(500);
  if (written) written->drain(patience);
}

void set_log_hearer(log_hearer next) { hearer = std::move(next); }

std::function<void(const std::string&)> log_of(log_part part) {
  return [part](const std::string& text) { log_line(part, log_level::info, text); };
}

}  // namespace muster::tools
