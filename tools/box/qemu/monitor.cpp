#include "tools/box/qemu/monitor.hpp"

#include "actors/host/process/process.hpp"
#include "actors/host/qemu/agent_channels.hpp"
#include "actors/host/qemu/agent_messages.hpp"
#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qemu_migration.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/container_files.hpp"
#include "storage/instances/exit_causes.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/child_process.hpp"
#include "tools/box/qemu/fault_watch.hpp"
#include "tools/box/qemu/qga_bridge.hpp"
#include "tools/box/qemu/shares.hpp"

#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <set>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

namespace muster::instances::vms {

namespace {

/// The descriptors that `launch` passes to the monitor.
enum : int { console_socket = 3, agent_socket, events_socket, console_listener, agent_listener };

/// The size at which the console log is rotated. One old file is kept.
constexpr off_t log_bytes_max = 128 << 10;
constexpr std::uint64_t begun_within_ms = 120'000;

/// Reads from a socket without blocking. Returns an empty string if no data is available, and
/// nothing at the end of the stream.
std::optional<std::string> read_some(int fd) {
  char part[16 << 10];
  const auto n = ::recv(fd, part, sizeof part, MSG_DONTWAIT);
  if (n > 0) return std::string(part, static_cast<std::size_t>(n));
  return n < 0 && (errno == EAGAIN || errno == EINTR) ? std::optional<std::string>("")
                                                      : std::nullopt;
}

class vm_monitor {
public:
  vm_monitor(std::string directory, pid_t qemu, bool is_incoming)
      : directory_(std::move(directory)), qemu_(qemu), is_incoming_(is_incoming) {}

  int run() {
    sigset_t received;
    ::sigemptyset(&received);
    for (const int number : {SIGPWR, SIGTERM, SIGPIPE}) ::sigaddset(&received, number);
    ::sigprocmask(SIG_BLOCK, &received, nullptr);
    ::sigdelset(&received, SIGPIPE);
    const int signals = ::signalfd(-1, &received, SFD_CLOEXEC);
    const int ended = static_cast<int>(::syscall(SYS_pidfd_open, qemu_, 0));
    send_qmp_command("qmp_capabilities");
    for (;;) {
      std::vector<pollfd> all{
          {ended, POLLIN, 0},
          {console_socket, static_cast<short>(POLLIN | (typed_.empty() ? 0 : POLLOUT)), 0},
          {events_socket, POLLIN, 0},
          {console_listener, POLLIN, 0},
          {agent_listener, POLLIN, 0},
          {typed_.empty() ? client_ : -1, POLLIN, 0},
          {signals, POLLIN, 0}};
      for (const auto& word : agent_.poll_once(all, 1000))
        if (word.what == channels::kind::greeting) {
          agent_.reset(word.channel);
          greeted_ms_ = steady_ms();
          mount_in_guest();
        } else if (word.what == channels::kind::open) {
          open_guest_api(word.channel);
        }
      if (all[1].revents != 0 || all[5].revents != 0) forward_console();
      if (all[2].revents != 0 || all[0].revents != 0) read_qmp_events();
      if (all[0].revents != 0) return wait_for_children();
      if (all[3].revents != 0) accept_console_client();
      if (all[4].revents != 0) accept_agent_client();
      if (signalfd_siginfo one{}; all[6].revents != 0 && ::read(signals, &one, sizeof one) > 0)
        press_power_button();
      if (steady_ms() - looked_ms_ >= 1000) clean_up_interrupted_work();
    }
  }

private:
  static void send_qmp_command(const std::string& command, const std::string& with = "{}") {
    const auto text = R"({"execute":")" + command + R"(","arguments":)" + with + "}\n";
    ::send(events_socket, text.data(), text.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  }

  [[nodiscard]] std::string halt_reason() const {
    auto why = storage::read_file(directory_ + halted_name);
    return why ? *std::move(why) : "";
  }

  void write_pid_file() const {
    const auto written =
        storage::write_passing_file(monitor_pid_file(directory_), std::to_string(::getpid()));
    if (!written) (void)storage::write_all(STDERR_FILENO, written.error().detail + "\n");
  }

  /// Runs `work` in a child process, in which `client` is the descriptor 3.
  void in_child(int client, const std::function<void()>& work) {
    constexpr std::size_t children_max = 64;
    reap_children();
    if (children_.size() >= children_max) return;
    const pid_t child = child_process::start_unowned([&] {
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      close_other_descriptors({client});
      work();
    });
    if (child > 0) children_.insert(child);
  }

  void reap_children() {
    std::erase_if(children_, [](pid_t child) { return ::waitpid(child, nullptr, WNOHANG) != 0; });
  }

  /// Also waits for swtpm, which must have left the VM's cgroup and files when the monitor exits.
  [[nodiscard]] int wait_for_children() const {
    const int code = host::wait_for_end(qemu_);
    for (const pid_t child : children_) ::kill(child, SIGKILL);
    ignore_error(wait_until([]() -> result<bool> { return ::waitpid(-1, nullptr, WNOHANG) < 0; },
                            std::chrono::seconds(1), ""),
                 "the remaining children are killed when the monitor exits");
    return code;
  }

  /// Includes the directories that were added after the start, in case the guest has rebooted.
  void mount_in_guest() {
    const auto has = load_hardware(directory_ + run_name);
    if (!has || mount_request(has->devices).empty()) return;
    in_child(STDIN_FILENO, [&] {
      if (const auto done =
              ask_guest_about_shares(directory_ + run_name, message_type::mount, has->devices);
          !done)
        (void)storage::write_all(STDERR_FILENO, done.error().detail + "\n");
    });
  }

  /// musterd recognizes the VM by the pid of this process.
  [[nodiscard]] result<int> connect_to_guest_api() const {
    const auto data_dir = std::filesystem::path(directory_).parent_path().parent_path().string();
    return connect_to_unix_socket(data_dir + paths::guest_api, "sock");
  }

  void open_guest_api(std::uint32_t channel) {
    if ((channel & channels::from_guest) == 0 || agent_.is_congested()) return;
    if (!agent_.is_full())
      if (const auto api = connect_to_guest_api()) return agent_.add(channel, *api);
    agent_.send_frame(channels::kind::close, channel);
  }

  /// Ends the state Ready of a guest that reboots.
  void report_reboot() {
    const auto api = connect_to_guest_api();
    if (!api) return;
    in_child(storage::descriptor(*api).fd, [] {
      constexpr int connection = 3;
      constexpr int answer_within_ms = 20'000;
      pollfd answer{connection, POLLIN, 0};
      if (storage::write_all(connection,
                             "PATCH /1.0 HTTP/1.1\r\nHost: guest\r\nContent-Length: "
                             "19\r\n\r\n{\"state\":\"Started\"}"))
        ::poll(&answer, 1, answer_within_ms);
    });
  }

  void press_power_button() const {
    if (halt_reason() == halted_by_pause) send_qmp_command("cont");
    send_qmp_command("system_powerdown");
  }

  void read_qmp_events() {
    constexpr std::size_t line_bytes_max = 1U << 16;
    events_ += read_some(events_socket).value_or("");
    for (std::size_t end = 0; (end = events_.find('\n')) != std::string::npos;) {
      const auto said = json_object::parse(events_.substr(0, end));
      events_.erase(0, end + 1);
      const auto event = said ? said->text("event") : "";
      if (said) faults_.on_message(*said);
      // After the guest resets or closes the virtio port, the session with the agent is dropped.
      // The port may be open again by now, in which case the running agent answers the `hello`
      // frame that starts a new session.
      const auto port = event == "VSERPORT_CHANGE" ? said->object("data").text("id") : "";
      const bool has_gone =
          event == "RESET" || (port == "agent" && !said->object("data").flag("open"));
      if (port == "qga") has_qga_ = said->object("data").flag("open");
      // Some guests ignore the power button, such as Windows at its login screen.
      if (event == "POWERDOWN" && has_qga_)
        in_child(STDIN_FILENO, [this] { shut_down_through_qga(directory_ + run_name); });
      if (event == "WATCHDOG")
        (void)storage::write_all(STDERR_FILENO, "the watchdog has reset the guest\n");
      const bool has_started = event == "RESUME" && !std::exchange(has_begun_, true);
      const bool has_come = has_started && is_incoming_;
      if (has_started) write_pid_file();
      if (event == "SHUTDOWN" && said->object("data").text("reason") == "guest-shutdown")
        ::unlink(monitor_pid_file(directory_).c_str());
      if (event == "RESET" && has_begun_) report_reboot();
      if (has_gone || has_come) {
        agent_.reset(0);
        if (has_come || event != "RESET") agent_.send_frame(channels::kind::hello);
      }
      if (event == "RESET" && said->object("data").flag("guest")) deflate_for_boot();
      // The VM may have been migrated while booting, with an empty balloon.
      if (has_come) is_balloon_due_ = true;
      if (event == "DEVICE_DELETED" && said->object("data").has("device"))
        ignore_error(storage::write_passing_file(directory_ + run_name + unplugged_name, ""),
                     "the next change of the devices also releases the removed device");
      if (event == "BLOCK_IO_ERROR" && said->object("data").text("action") == "stop" &&
          !std::exchange(waits_for_space_, true))
        (void)storage::write_all(STDERR_FILENO,
                                 "the VM is paused until its storage pool has free space again\n");
      if (event == "SHUTDOWN")
        (void)storage::write_all(STDERR_FILENO,
                                 event + " " + said->object("data").text("reason") + "\n");
    }
    if (events_.size() > line_bytes_max) events_.clear();
  }

  /// Empties the balloon while a guest with hot-plugged memory boots. Until the agent has brought
  /// the added modules online, an inflated balloon would take all of its pages from the memory that
  /// the guest started with.
  void deflate_for_boot() {
    const auto has = load_hardware(directory_ + run_name);
    if (!has || has->base.added_mib.empty()) return;
    set_balloon(has->base.most_mib);
    is_balloon_due_ = true;
  }

  void inflate_after_boot() {
    constexpr std::uint64_t online_within_ms = 5'000;
    if (!agent_.has_session() || looked_ms_ - greeted_ms_ < online_within_ms) return;
    const auto alone = container_lock::take(directory_, container_lock::when_held::refuse);
    if (!alone) return;
    is_balloon_due_ = false;
    if (const auto has = load_hardware(directory_ + run_name); has && !has->base.added_mib.empty())
      set_balloon(has->base.mib);
  }

  static void set_balloon(std::uint64_t mib) {
    send_qmp_command("balloon", R"({"value":)" + std::to_string(mib << 20) + "}");
  }

  void append_console_log(const std::string& text) {
    const auto path = directory_ + "/console.log";
    if (log_ >= 0 && ::lseek(log_, 0, SEEK_END) > log_bytes_max) {
      (void)::rename(path.c_str(), (path + ".1").c_str());
      ::close(std::exchange(log_, -1));
    }
    if (log_ < 0)
      log_ = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    (void)storage::write_all(log_, text);
  }

  /// Forwards console data. A client that does not read misses output, so the guest never blocks.
  void forward_console() {
    if (const auto shown = read_some(console_socket).value_or(""); !shown.empty()) {
      append_console_log(shown);
      ::send(client_, shown.data(), shown.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    }
    if (client_ >= 0 && typed_.empty()) {
      const auto more = read_some(client_);
      if (!more) ::close(std::exchange(client_, -1));
      typed_ = more.value_or("");
    }
    const auto n =
        ::send(console_socket, typed_.data(), typed_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n > 0) typed_.erase(0, static_cast<std::size_t>(n));
  }

  /// Gives the console to a new client. musterd admits one client at a time.
  void accept_console_client() {
    if (client_ >= 0) ::close(client_);
    client_ = ::accept4(console_listener, nullptr, nullptr, SOCK_CLOEXEC);
    typed_.clear();
  }

  void accept_agent_client() {
    storage::descriptor client(::accept4(agent_listener, nullptr, nullptr, SOCK_CLOEXEC));
    if (!agent_.has_session() && has_qga_)
      return in_child(client.fd, [this] {
        constexpr int connection = 3;
        if (::write(connection, &qemu_agent_is_there, 1) == 1)
          serve_through_qga(directory_ + run_name, connection);
      });
    if (!agent_.has_session() || agent_.is_full() ||
        ::send(client.fd, &agent_is_there, 1, MSG_DONTWAIT | MSG_NOSIGNAL) != 1)
      return;
    agent_.send_frame(channels::kind::open, ++channel_);
    agent_.add(channel_, std::exchange(client.fd, -1));
  }

  /// Resumes a VM that QEMU paused because its disk ran out of space. QEMU does not retry by
  /// itself.
  void resume_after_disk_full() {
    const auto alone = container_lock::take(directory_, container_lock::when_held::refuse);
    if (!alone || !halt_reason().empty()) return;
    qmp to(directory_ + run_name);
    const auto now = to.query_status("query-status");
    if (now && *now == "io-error")
      ignore_error(to.execute("cont"), "the monitor tries again while the VM is paused");
    if (now && *now == "running") waits_for_space_ = false;
  }

  /// Cancels an abandoned disk mirror, which would slow down every write and occupy space.
  void cancel_abandoned_mirror() const {
    const auto mark = directory_ + run_name + mirrored_name;
    if (!path_exists(mark)) return;
    const auto alone = container_lock::take(directory_, container_lock::when_held::refuse);
    if (!alone || ::unlink(mark.c_str()) != 0) return;
    qmp to(directory_ + run_name);
    cancel_copies(to);
  }

  /// Cleans up after a start, snapshot or move whose process was killed.
  void clean_up_interrupted_work() {
    looked_ms_ = steady_ms();
    reap_children();
    // Truncate qemu.log when it is too large, because a guest can make QEMU log errors.
    if (::lseek(STDERR_FILENO, 0, SEEK_END) > log_bytes_max) (void)!::ftruncate(STDERR_FILENO, 0);
    if (struct stat about{}; !has_begun_) {
      const bool is_left = is_incoming_
                               ? ::stat(directory_.c_str(), &about) != 0 ||
                                     std::time(nullptr) - about.st_mtime > incoming_left_after_s
                               : looked_ms_ - began_ms_ > begun_within_ms;
      if (is_left) ::kill(qemu_, SIGKILL);
      return;
    }
    cancel_abandoned_mirror();
    if (is_balloon_due_) inflate_after_boot();
    if (waits_for_space_) resume_after_disk_full();
    faults_.set(vm_fault::out_of_space, waits_for_space_);
    faults_.poll();
    const auto reason = halt_reason();
    if (reason != halted_to_send && reason != halted_to_send_paused) return;
    const auto alone = container_lock::take(directory_, container_lock::when_held::refuse);
    if (!alone || halt_reason() != reason) return;
    ignore_error(roll_back_sending(directory_), "the monitor tries again while the VM is halted");
    std::error_code removed_at_the_next_start;
    if (const auto run = load_run_mark(directory_))
      std::filesystem::remove_all(
          files_in(directory_ + "/" + run->tree) + saved_state_name + ".new",
          removed_at_the_next_start);
  }

  const std::string directory_;
  const pid_t qemu_;
  const bool is_incoming_;
  fault_watch faults_{directory_ + run_name, events_socket};
  const std::uint64_t began_ms_ = steady_ms();
  std::uint64_t looked_ms_ = began_ms_;
  bool has_begun_ = false;
  bool has_qga_ = false;  ///< qemu-guest-agent has opened its port
  std::set<pid_t> children_;
  bool waits_for_space_ = false;
  bool is_balloon_due_ = false;
  std::uint64_t greeted_ms_ = 0;
  channels agent_{agent_socket};
  std::uint32_t channel_ = 0;
  int client_ = -1;
  int log_ = -1;
  std::string typed_;
  std::string events_;
};

}  // namespace

int run_monitor(const std::vector<std::string>& words) {
  const auto qemu = words.size() == 3 ? units::number(words[1], INT32_MAX) : std::nullopt;
  if (!qemu) return 1;
  return vm_monitor(words[0], static_cast<pid_t>(*qemu), words[2] == "incoming").run();
}

}  // namespace muster::instances::vms
