#include "actors/workflows/sessions/exec_session.hpp"

#include "actors/host/process/pipe_readers.hpp"
#include "actors/node/secrets.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

namespace muster::workflows {

namespace {

constexpr std::size_t input_bytes_max = 512u << 10;
constexpr int bulk_pipe_bytes = 256 << 10;
constexpr int look_again_ms = 50;  // while a time limit is running
constexpr auto kill_time_max = std::chrono::seconds(5);
/// Input that closes without an end message is complete only if the client's other connections
/// outlive it by this time. When a client or a relaying member dies, they all close together.
constexpr auto unannounced_end_delay = std::chrono::seconds(2);

unsigned number_of(const std::string& text) {
  unsigned n = 0;
  std::from_chars(text.data(), text.data() + text.size(), n);
  return n;
}

/// Such an exit code already tells that the output of a command may be incomplete.
bool is_code_of_signal(int code) { return code > 128; }

/// How long a client may leave the output of an ended command unread.
std::chrono::seconds output_pause_max() {
  const char* shorter = test_wish("MUSTER_TEST_OUTPUT_PAUSE_S");
  return shorter ? std::chrono::seconds(number_of(shorter)) : std::chrono::minutes(30);
}

}  // namespace

exec_session::exec_session(bool with_terminal)
    : with_terminal_(with_terminal), wake_fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  for (const char* name : {"0", "control"}) secrets_[name] = node::random_hex(32);
  if (!with_terminal)
    for (const char* name : {"1", "2"}) secrets_[name] = node::random_hex(32);
}

exec_session::~exec_session() { ::close(wake_fd_); }

result<std::string> exec_session::claim(const std::string& secret) {
  for (const auto& [channel_name, known] : secrets_) {
    if (known != secret) continue;
    const std::lock_guard guard(lock_);
    if (!claimed_.insert(channel_name).second)
      return fail(errc::forbidden, "Websocket number already connected");
    return channel_name;
  }
  return fail(errc::forbidden, "not authorized");
}

void exec_session::wake() const {
  const std::uint64_t one = 1;
  (void)!::write(wake_fd_, &one, sizeof one);
}

// --- on the front's loop

void exec_session::attach(const std::string& name, const std::shared_ptr<websocket>& socket) {
  const std::weak_ptr<exec_session> weak = weak_from_this();
  if (name == "0") {
    socket->on_data = [weak](std::string_view data) {
      if (auto self = weak.lock()) self->take_input(data);
    };
    socket->on_message = [weak](ws_op op, const std::string&) {
      // An empty text message is the client's end marker.
      if (auto self = weak.lock(); self && op == ws_op::text) self->end_input();
    };
  }
  if (name == "control")
    socket->on_message = [weak](ws_op, const std::string& data) {
      if (auto self = weak.lock()) self->take_control(data);
    };
  socket->on_written = [weak] {
    if (auto self = weak.lock()) self->wake();
  };
  socket->on_close = [weak, name, closed = socket.get()] {
    if (auto self = weak.lock()) self->hear_close(name, *closed);
  };
  const std::lock_guard guard(lock_);
  if (name == (with_terminal_ ? "0" : "1")) stdout_ = exec_output::on(socket);
  if (name == "2") stderr_ = exec_output::on(socket);
  sockets_[name] = socket;
  changed_.notify_all();
}

/// As Incus: a command has no use without its client.
void exec_session::hear_close(const std::string& name, const websocket& socket) {
  const bool is_orderly = socket.end() == stream_end::complete;
  const std::lock_guard guard(lock_);
  bool ends = name == "control" || (name == "0" && with_terminal_) ||
              (name == "1" && !sockets_.contains("control"));
  if (name == "0" && !with_terminal_ && !input_ended_) {
    ends = !is_orderly;  // a command must not take a part of its input for the whole
    input_ended_ = is_orderly && socket.has_received_close();
    input_ends_at_ = std::chrono::steady_clock::now() + unannounced_end_delay;
  }
  is_hung_up_ = is_hung_up_ || ends;
  is_broken_ = is_broken_ || (ends && !is_orderly);
  changed_.notify_all();
  wake();
}

void exec_session::take_input(std::string_view data) {
  const std::lock_guard guard(lock_);
  if (input_ended_) return;
  if (input_.empty()) wake();
  input_ += data;
  has_received_input_ = true;
  if (input_.size() > input_bytes_max) sockets_["0"]->pause(true);
}

void exec_session::end_input() {
  const std::lock_guard guard(lock_);
  input_ended_ = true;
  wake();
}

void exec_session::take_control(const std::string& json) {
  auto message = json_object::parse(json);
  if (!message) return;
  const auto command = message->text("command");
  const std::lock_guard guard(lock_);
  if (!running_) return;
  if (command == "window-resize") {
    const auto size = message->object("args");
    running_->resize(number_of(size.text("width")), number_of(size.text("height")));
  }
  if (command == "signal") running_->signal(static_cast<int>(message->number("signal")));
}

void exec_session::hang_up() {
  const std::lock_guard guard(lock_);
  is_hung_up_ = true;
  changed_.notify_all();
  wake();
}

bool exec_session::is_attaching() const {
  const std::lock_guard guard(lock_);
  if (is_hung_up_ || claimed_.size() < secrets_.size()) return false;
  // liblxc switches the terminal to raw mode once it is connected to the console.
  termios mode{};
  return !running_ || (::tcgetattr(terminal_, &mode) == 0 && (mode.c_lflag & ICANON) != 0);
}

// --- on the operation's thread

bool exec_session::is_ready() const {
  return std::all_of(secrets_.begin(), secrets_.end(), [&](const auto& s) {
    return sockets_.contains(s.first) || (s.first == "control" && !with_terminal_);
  });
}

/// False: nothing more can be written.
bool exec_session::write_input(const instances::exec_process& p) {
  if (written_ == writing_.size()) {
    const std::lock_guard guard(lock_);
    writing_.clear();
    written_ = 0;
    writing_.swap(input_);
    sockets_["0"]->pause(false);
    if (writing_.empty()) return !input_ended_;
    if (writing_.size() > input_bytes_max) ::fcntl(p.in, F_SETPIPE_SZ, bulk_pipe_bytes);
  }
  const auto n = ::write(p.in, writing_.data() + written_, writing_.size() - written_);
  if (n > 0) written_ += static_cast<std::size_t>(n);
  return n >= 0 || errno == EAGAIN || errno == EINTR;
}

/// The command is told first; the helper, which takes it along, if that was in vain.
void exec_session::look_after_hung_up(instances::exec_process& p) {
  const std::lock_guard guard(lock_);
  if (!is_hung_up_) return;
  const auto now = std::chrono::steady_clock::now();
  if (!hung_up_at_) {
    hung_up_at_ = now;
    // The command's children would take the closed pipe for the end of the input.
    if (has_received_input_ && p.input_guard >= 0)
      p.break_stdin();
    else
      p.signal(SIGKILL);
  } else if (now > *hung_up_at_ + kill_time_max) {
    ::kill(p.helper, SIGKILL);
  }
}

/// If the command has exited before the kill reached it, its exit code does not show that the
/// client has left. Its output must then be delivered like that of any other command.
void exec_session::note_exit(const instances::exec_process& p) {
  has_exited_ = true;
  last_progress_at_ = std::chrono::steady_clock::now();
  siginfo_t ended{};
  const bool has_own_code =
      ::waitid(P_PID, static_cast<id_t>(p.helper), &ended, WEXITED | WNOWAIT | WNOHANG) == 0 &&
      ended.si_code == CLD_EXITED && !is_code_of_signal(ended.si_status);
  const std::lock_guard guard(lock_);
  if (has_own_code && !is_broken_) hung_up_at_.reset();
}

/// The first input can arrive after the client has left and the command has ended, because it has
/// its own connection. A surviving child must not take that input for an empty or complete one.
void exec_session::kill_readers_of_broken_input(const instances::exec_process& p) {
  if (pollfd unread{p.in, 0, 0}; p.input_guard < 0 || ::poll(&unread, 1, 0) != 0) return;
  std::unique_lock guard(lock_);
  if (!is_hung_up_) return;
  changed_.wait_for(guard, unannounced_end_delay,
                    [&] { return has_received_input_ || sockets_["0"]->end().has_value(); });
  if (!has_received_input_ && !is_broken_) return;
  guard.unlock();
  host::kill_pipe_readers(p.in);
}

bool exec_session::has_paused_too_long() {
  if (std::chrono::steady_clock::now() > last_progress_at_ + output_pause_max())
    has_reached_pause_limit_ = true;
  return has_reached_pause_limit_;
}

/// One round of waiting and carrying; false once the command has ended and all output is sent.
bool exec_session::carry(instances::exec_process& p) {
  const bool out_waits = p.out >= 0 && stdout_->is_blocked();
  const bool err_waits = p.err >= 0 && stderr_->is_blocked();
  bool has_input = false;
  bool input_end_waits = false;
  {
    const std::lock_guard guard(lock_);
    input_end_waits = input_ends_at_ && !input_ended_ && !is_hung_up_;
    if (input_end_waits) input_ended_ = std::chrono::steady_clock::now() >= *input_ends_at_;
    has_input = written_ < writing_.size() || !input_.empty() || (input_ended_ && !with_terminal_);
  }
  if (!has_exited_) look_after_hung_up(p);
  pollfd fds[5] = {{out_waits ? -1 : p.out, POLLIN, 0},
                   {err_waits ? -1 : p.err, POLLIN, 0},
                   {has_input ? p.in : -1, POLLOUT, 0},
                   {has_exited_ ? -1 : p.exited, POLLIN, 0},
                   {wake_fd_, POLLIN, 0}};
  const auto began = std::chrono::steady_clock::now();
  ::poll(fds, 5, input_end_waits || hung_up_at_ || has_exited_ ? look_again_ms : -1);
  if (fds[4].revents) {
    std::uint64_t ignored = 0;
    (void)!::read(wake_fd_, &ignored, sizeof ignored);
  }
  if (fds[0].revents) stdout_->read_from(p.out);
  if (fds[1].revents) stderr_->read_from(p.err);
  if (fds[2].revents && !write_input(p)) p.close_stdin();
  if (has_exited_ && !out_waits && !err_waits)
    late_.add_wait(std::chrono::steady_clock::now() - began, fds[0].revents || fds[1].revents);
  if (fds[3].revents) note_exit(p);
  if (!has_exited_) return true;
  if (out_waits || err_waits) return !hung_up_at_ && !has_paused_too_long();
  last_progress_at_ = std::chrono::steady_clock::now();
  return !late_.is_over() && (p.out >= 0 || p.err >= 0);
}

void exec_session::close_all(bool confirms_output) {
  std::unique_lock guard(lock_);
  input_ended_ = true;
  const auto sockets = sockets_;
  const auto outputs = {stdout_, stderr_};
  guard.unlock();
  for (const auto& output : outputs)
    if (output) confirms_output ? output->ask_for_confirmation() : output->finish();
  for (const auto& entry : sockets)
    if (std::ranges::none_of(outputs,
                             [&](const auto& one) { return one && one->is_on(*entry.second); }))
      entry.second->close();
  if (!confirms_output) return;
  wait_until_output_confirmed();
  for (const auto& output : outputs)
    if (output) output->finish();
}

void exec_session::wait_until_output_confirmed() {
  constexpr auto check_interval = std::chrono::milliseconds(10);
  std::unique_lock guard(lock_);
  for (const auto& output : {stdout_, stderr_})
    for (int checks = 1; output && output->awaits_confirmation() && !has_paused_too_long();
         ++checks)
      changed_.wait_for(guard, std::min(checks, 25) * check_interval);
}

status exec_session::check_streams(int code) const {
  const std::lock_guard guard(lock_);
  if (hung_up_at_ && is_broken_)
    return fail(errc::refused,
                "The command was killed, because the connection to its client broke and its input "
                "may be incomplete: check what the command has changed before you run it again");
  if (has_reached_pause_limit_)
    return fail(errc::timed_out,
                "The output of the command may be incomplete, because its client has reached the "
                "limit of 30 minutes for a pause in reading: redirect the output to a file");
  if (hung_up_at_) return ok();  // the exit code shows that the command was killed
  for (const auto& output : {stdout_, stderr_}) {
    const auto end = output ? output->end() : stream_end::complete;
    if (end == stream_end::broken || (end == stream_end::abandoned && !is_code_of_signal(code)))
      return fail(errc::refused,
                  "The output of the command is incomplete, because the connection to its client "
                  "ended early: do not use that output");
  }
  return ok();
}

result<int> exec_session::run(const instances::instance_drivers& drivers,
                              const instances::container& c, const instances::exec_spec& what,
                              unsigned columns, unsigned rows) {
  {
    std::unique_lock guard(lock_);
    changed_.wait_for(guard, limits::exec_connect_deadline,
                      [&] { return is_ready() || is_hung_up_; });
    const bool is_there = is_ready();
    const char* why = is_hung_up_ ? "The command was not started, because its client left before "
                                    "all websockets were connected"
                                  : "Timed out waiting for websockets to connect";
    guard.unlock();
    if (!is_there) {
      close_all();
      return fail(errc::bad_request, why);
    }
  }
  auto p = instances::begin_exec(drivers, c, what, columns, rows);
  if (!p) {
    close_all();
    return p.error();
  }
  const storage::descriptor terminal(what.is_console ? ::fcntl(p->out, F_DUPFD_CLOEXEC, 0) : -1);
  {
    const std::lock_guard guard(lock_);
    running_ = &*p;
    terminal_ = terminal.fd;
  }
  while (carry(*p)) {
  }
  {
    const std::lock_guard guard(lock_);
    running_ = nullptr;
  }
  const int code = host::wait_for_end(p->helper);
  kill_readers_of_broken_input(*p);
  p->close_all();
  if (late_.has_reached_limit()) (stderr_ ? stderr_ : stdout_)->send(late_output::limit_notice);
  close_all(!hung_up_at_ && !what.is_console);
  return code;
}

}  // namespace muster::workflows
