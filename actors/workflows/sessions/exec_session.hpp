#pragma once
#include "actors/instances/exec.hpp"
#include "actors/link/websocket/websocket.hpp"
#include "actors/workflows/sessions/exec_output.hpp"
#include "actors/workflows/sessions/late_output.hpp"
#include "storage/threads/shared_map.hpp"

#include <chrono>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>

namespace muster::workflows {

/// A command whose input and output go over WebSockets, as the stock client does it: "0", "1", "2"
/// and, if it likes, "control"; or with a terminal "0" for both ways and "control". Ends with its
/// client.
class exec_session : public std::enable_shared_from_this<exec_session> {
public:
  explicit exec_session(bool with_terminal);

  /// Channel → the secret that opens it.
  [[nodiscard]] const std::map<std::string, std::string>& secrets() const { return secrets_; }
  /// The channel that the secret opens; it opens no second time. @errors errc::forbidden
  result<std::string> claim(const std::string& secret);
  void attach(const std::string& channel_name, const std::shared_ptr<websocket>& socket);

  /// As if the client were gone.
  void hang_up();
  /// Returns whether the client of a console has connected, but does not receive the output yet.
  [[nodiscard]] bool is_attaching() const;

  /// Waits for the channels, runs the command, carries bytes until it has ended. Gives its exit
  /// code.
  /// @errors errc::bad_request if the client does not connect.
  result<int> run(const instances::instance_drivers& drivers, const instances::container& c,
                  const instances::exec_spec& what, unsigned columns, unsigned rows);

  /// After `run` has returned the exit code `code`, fails if the command's input or output was not
  /// transferred completely.
  [[nodiscard]] status check_streams(int code) const;

private:
  [[nodiscard]] bool is_ready() const;
  void hear_close(const std::string& channel_name, const websocket& socket);
  void look_after_hung_up(instances::exec_process& p);
  void note_exit(const instances::exec_process& p);
  void kill_readers_of_broken_input(const instances::exec_process& p);
  bool has_paused_too_long();
  void take_input(std::string_view data);
  void end_input();
  void take_control(const std::string& json);
  void wake() const;
  bool carry(instances::exec_process& p);
  bool write_input(const instances::exec_process& p);
  void close_all(bool confirms_output = false);
  void wait_until_output_confirmed();

  const bool with_terminal_;
  std::map<std::string, std::string> secrets_;
  int wake_fd_;
  mutable std::mutex lock_;
  std::condition_variable changed_;
  std::set<std::string> claimed_;
  std::map<std::string, std::shared_ptr<websocket>> sockets_;
  std::shared_ptr<exec_output> stdout_;  ///< or the terminal; unchanged once the command runs
  std::shared_ptr<exec_output> stderr_;  ///< null with a terminal
  std::string input_;
  bool has_received_input_ = false;
  bool input_ended_ = false;
  /// When input that has closed without an end message counts as ended.
  std::optional<std::chrono::steady_clock::time_point> input_ends_at_;
  bool is_hung_up_ = false;  ///< the client is gone
  bool is_broken_ = false;   ///< the client was lost, and has not left in order
  instances::exec_process* running_ = nullptr;
  int terminal_ = -1;  ///< of a console; valid while `running_` is set

  // Of the operation's thread.
  std::string writing_;  ///< the input that is being written to the command
  std::size_t written_ = 0;
  std::optional<std::chrono::steady_clock::time_point> hung_up_at_;
  bool has_exited_ = false;
  /// After the command's end, when the client last made room for output.
  std::chrono::steady_clock::time_point last_progress_at_;
  bool has_reached_pause_limit_ = false;
  late_output late_ = late_output::with_test_hook();

public:
  ~exec_session();
};

/// Holds the open exec and console sessions, by operation id.
class exec_sessions : public storage::shared_map<std::string, std::shared_ptr<exec_session>> {};

}  // namespace muster::workflows
