#include "tools/box/qemu/qga_exec.hpp"

#include "actors/host/qemu/agent_messages.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/base64.hpp"
#include "tools/box/qemu/qga_client.hpp"

#include <algorithm>
#include <csignal>
#include <fcntl.h>
#include <poll.h>

namespace muster::instances::vms {

namespace {

/// Each command locks one byte of the file `slots`. Commands must not use up all of the monitor's
/// child processes, because backups need a process to freeze the guest.
bool take_command_slot(int slots) {
  constexpr off_t commands_max = 16;
  for (off_t slot = 0; slot < commands_max; ++slot)
    if (::lseek(slots, slot, SEEK_SET) == slot && ::lockf(slots, F_TLOCK, 1) == 0) return true;
  return false;
}

class qga_command {
public:
  qga_command(std::string run, int client, const std::vector<std::string>& words)
      : run_(std::move(run)),
        client_(client),
        is_root_(words[0] == "0" && words[1] == "0"),
        directory_(words[2]),
        has_terminal_(!words[3].empty()) {
    const auto variables = units::number(words[4]).value_or(0);
    for (std::size_t n = first_variable; n < words.size(); ++n)
      (n - first_variable < variables ? environment_ : command_).push_back(words[n]);
    std::erase(environment_, std::string("PATH=") + default_path);
  }

  /// Returns the exit code.
  result<std::int64_t> run() {
    const auto line = command_line();
    const auto input = line ? read_input() : line.error();
    const auto started = input ? start(*line, *input, true) : input.error();
    MUSTER_TRY(started);
    pid_ = static_cast<std::uint64_t>(started->object("return").number("pid"));
    for (int wait_ms = 10;; wait_ms = std::min(2 * wait_ms, 500)) {
      MUSTER_TRY(serve_client(wait_ms));
      const auto reply = qga_client(run_).query("guest-exec-status", {{"pid", pid_}});
      MUSTER_TRY(reply);
      if (reply->object("return").flag("exited")) return finish(reply->object("return"));
    }
  }

  void print(message_type stream, std::string_view text) const {
    constexpr std::size_t piece_bytes = 32U << 10;
    for (; !text.empty(); text.remove_prefix(std::min(text.size(), piece_bytes))) {
      std::string piece;
      for (const char c : text.substr(0, piece_bytes))
        piece.append(c == '\n' && has_terminal_ ? "\r" : "").push_back(c);
      send_message(client_, stream, piece);
    }
  }

  static constexpr std::size_t first_variable = 5;

private:
  result<std::vector<std::string>> command_line() {
    if (!is_root_)
      return fail(errc::bad_request,
                  "qemu-guest-agent runs commands only as root: leave out --user and --group");
    const auto system = qga_client(run_).query("guest-get-osinfo");
    if (!system && system.error().code != errc::refused) return system.error();
    is_windows_ = system && is_windows_guest(*system);
    const bool has_directory = directory_ != "/root" && directory_ != "/";
    if (is_windows_) {
      const bool has_variables = std::ranges::any_of(environment_, [](const std::string& one) {
        return one != "HOME=/root" && one != "USER=root" && one != "LANG=C.UTF-8" &&
               !one.starts_with("TERM=");
      });
      if (has_directory || has_variables)
        return fail(errc::bad_request,
                    "qemu-guest-agent cannot set a directory or variables on Windows");
      return command_;
    }
    // The agent can only replace the environment, which would lose the guest's PATH.
    std::vector<std::string> line{"/usr/bin/env"};
    const auto enters = directory_ == "/root" ? can_enter_directory() : has_directory;
    MUSTER_TRY(enters);
    if (*enters) line.insert(line.end(), {"-C", directory_});
    line.emplace_back("--");
    line.insert(line.end(), environment_.begin(), environment_.end());
    // env would take a program with "=" in its name for a variable.
    if (!command_.empty() && command_[0].find('=') != std::string::npos)
      line.insert(line.end(), {"nice", "-n", "0"});
    line.insert(line.end(), command_.begin(), command_.end());
    return line;
  }

  /// /root is also the default directory, which must not fail a command in a guest that lacks /root
  /// or GNU env.
  [[nodiscard]] result<bool> can_enter_directory() const {
    const auto started = start({"/usr/bin/env", "-C", directory_, "true"}, {}, false);
    MUSTER_TRY(started);
    const auto pid = static_cast<std::uint64_t>(started->object("return").number("pid"));
    bool has_entered = false;
    const auto has_exited = [&]() -> result<bool> {
      const auto reply = qga_client(run_).query("guest-exec-status", {{"pid", pid}});
      MUSTER_TRY(reply);
      has_entered = reply->object("return").number("exitcode", 1) == 0;
      return reply->object("return").flag("exited");
    };
    const auto ended = wait_until(has_exited, std::chrono::seconds(60),
                                  "the guest did not enter /root within 60 s");
    return ended ? result<bool>(has_entered) : ended.error();
  }

  [[nodiscard]] bool is_readable(int wait_ms) const {
    pollfd ready{client_, POLLIN, 0};
    return ::poll(&ready, 1, wait_ms) > 0;
  }

  /// An input that stays silent at first counts as empty, because scripts often leave it open.
  [[nodiscard]] result<std::string> read_input() const {
    constexpr std::size_t bytes_max = 1U << 20;
    std::string input;
    while (!has_terminal_ && is_readable(input.empty() ? 1'000 : 60'000)) {
      const auto next = next_message(client_);
      if (!next || next->what == message_type::signal)
        return fail(errc::refused, "the command was cancelled");
      if (next->what != message_type::input) continue;
      if (next->content.empty()) return input;
      if (input.append(next->content).size() > bytes_max)
        return fail(errc::too_large, "qemu-guest-agent takes at most 1 MiB of input");
      send_message(client_, message_type::taken);
    }
    if (!input.empty())
      return fail(
          errc::timed_out,
          "qemu-guest-agent needs the whole input first, and the input has stalled for 60 s");
    if (!has_terminal_)
      print(message_type::errors, "No input arrived within a second, so the command gets none\n");
    return input;
  }

  [[nodiscard]] result<json_object> start(const std::vector<std::string>& line,
                                          const std::string& input, bool captures) const {
    if (line.empty()) return fail(errc::bad_request, "the command is empty");
    arguments rest;
    for (std::size_t n = 1; n < line.size(); ++n) rest.emplace_back("", line[n]);
    arguments all{{"path", line[0]}, argument::list("arg", rest), {"capture-output", captures}};
    if (!input.empty()) all.emplace_back("input-data", storage::base64(input));
    return qga_client(run_).query("guest-exec", all);
  }

  /// Minimal Linux systems have kill only as a shell builtin. The shell gets nothing but two
  /// numbers.
  void send_signal(std::uint64_t number) const {
    const auto pid = std::to_string(pid_);
    const auto sent =
        is_windows_
            ? start({"taskkill", "/F", "/PID", pid}, {}, false)
            : start({"/bin/sh", "-c", "kill -" + std::to_string(number) + " " + pid}, {}, false);
    if (!sent)
      print(message_type::errors, "Failed to signal the command: " + sent.error().detail + "\n");
  }

  [[nodiscard]] status serve_client(int wait_ms) const {
    if (!is_readable(wait_ms)) return ok();
    const auto next = next_message(client_);
    if (!next || (next->what == message_type::input && !next->content.empty() && !has_terminal_)) {
      send_signal(SIGKILL);
      return fail(
          errc::refused,
          "input arrived after the command had started, and qemu-guest-agent cannot pass it on");
    }
    if (next->what == message_type::signal)
      send_signal(units::number(next->content).value_or(SIGTERM));
    if (next->what != message_type::input) return ok();
    constexpr char control_c = 3;
    if (next->content.find(control_c) != std::string::npos) send_signal(SIGINT);
    send_message(client_, message_type::taken);
    return ok();
  }

  [[nodiscard]] result<std::int64_t> finish(const json_object& end) const {
    for (const auto& [field, stream] :
         {std::pair{"out-data", message_type::output}, {"err-data", message_type::errors}}) {
      const auto text = storage::unbase64(end.text(field));
      if (!text) return fail(errc::corrupt, "qemu-guest-agent returned damaged output");
      print(stream, *text);
    }
    if (has_terminal_ && !end.has("out-data") && !end.has("err-data"))
      print(message_type::errors,
            "qemu-guest-agent provides no terminal: use incus console for a shell\n");
    if (end.flag("out-truncated") || end.flag("err-truncated"))
      return fail(errc::too_large, "qemu-guest-agent has cut the output off after 16 MiB");
    // Windows has exit codes of 32 bits, whose lowest byte may be 0.
    const auto code =
        end.has("signal") ? 128 + (end.number("signal") & 127) : end.number("exitcode");
    return code < 0 || code > 255 ? std::int64_t{255} : code;
  }

  const std::string run_;
  const int client_;
  const bool is_root_;
  const std::string directory_;
  const bool has_terminal_;
  std::vector<std::string> environment_;
  std::vector<std::string> command_;
  bool is_windows_ = false;
  std::uint64_t pid_ = 0;
};

}  // namespace

void run_through_qga(const std::string& run, int client, const std::vector<std::string>& words) {
  constexpr std::int64_t failed = 126;
  if (words.size() <= qga_command::first_variable) return;
  qga_command command(run, client, words);
  const storage::descriptor slots(
      ::open((run + "/qga-commands").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  const auto code =
      take_command_slot(slots.fd)
          ? command.run()
          : fail(errc::busy, "16 commands are already running through qemu-guest-agent");
  if (!code) command.print(message_type::errors, code.error().detail + "\n");
  send_message(client, message_type::ended, std::to_string(code ? *code : failed));
}

}  // namespace muster::instances::vms
