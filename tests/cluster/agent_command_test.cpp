/// Runs the VM agent's command service on the host, with this test in the place of muster-box.
/// Needs root, because the service sets the command's groups.
#include "actors/host/qemu/agent_messages.hpp"
#include "storage/disk/descriptor.hpp"
#include "tools/agent/services.hpp"

#include <boost/test/unit_test.hpp>

#include <csignal>
#include <poll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

using namespace muster::instances::vms;

namespace {

constexpr int timeout_s = 60;

class agent_command {
public:
  explicit agent_command(const std::string& script) {
    int ends[2];
    BOOST_REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    agent_ = ::fork();
    if (agent_ == 0) {
      ::close(ends[0]);
      (void)::signal(SIGPIPE, SIG_IGN);
      (void)::signal(SIGCHLD, SIG_DFL);
      muster::agent::run_command(
          ends[1],
          encode_strings({"0", "0", "/", "", "1", "PATH=/usr/bin:/bin", "sh", "-c", script}));
      ::_exit(0);
    }
    ::close(ends[1]);
    line = ends[0];
    const timeval timeout{timeout_s, 0};
    ::setsockopt(line, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  }
  ~agent_command() {
    ::close(line);
    ::waitpid(agent_, nullptr, 0);
  }
  agent_command(const agent_command&) = delete;
  agent_command& operator=(const agent_command&) = delete;

  /// Returns a pidfd of the process whose id the command prints first.
  [[nodiscard]] int open_printed_process() const {
    const auto printed = next_message(line);
    BOOST_REQUIRE(printed);
    return static_cast<int>(::syscall(SYS_pidfd_open, std::stoi(printed->content), 0));
  }

  /// Collects the output until the agent closes the connection.
  void read_to_end() {
    while (const auto next = next_message(line)) {
      if (next->what == message_type::output) output += next->content;
      if (next->what == message_type::errors) errors += next->content;
      if (next->what == message_type::ended) code = next->content;
    }
  }

  int line = -1;
  std::string output;
  std::string errors;
  std::string code;

private:
  pid_t agent_ = 0;
};

bool wait_for_exit(const muster::storage::descriptor& process) {
  pollfd exited{process.fd, POLLIN, 0};
  return ::poll(&exited, 1, timeout_s * 1000) == 1;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(agent_commands)

BOOST_AUTO_TEST_CASE(output_of_a_child_arrives_after_the_end_of_the_command) {
  // The child starts no program, and keeps standard error busy until the command has been reaped.
  agent_command command(
      "(while kill -0 $$; do echo >&2; done; i=0; while [ $i -lt 20000 ]; do "
      "i=$((i+1)); echo >&2; done; echo late) & echo early; exit 3");
  command.read_to_end();
  BOOST_TEST(command.output == "early\nlate\n");
  BOOST_TEST(command.code == "3");
}

BOOST_AUTO_TEST_CASE(a_silent_child_does_not_keep_the_command_open) {
  agent_command command("exec 3<&0; cat <&3 & exit 0");
  command.read_to_end();
  BOOST_TEST(command.code == "0");
  BOOST_TEST(command.errors == "");
}

BOOST_AUTO_TEST_CASE(children_are_killed_with_the_command) {
  for (const bool disconnects : {true, false}) {
    const agent_command command("sleep 100 & echo $!; wait");
    const muster::storage::descriptor child(command.open_printed_process());
    if (disconnects)
      ::shutdown(command.line, SHUT_WR);
    else
      send_message(command.line, message_type::signal, std::to_string(SIGKILL));
    BOOST_TEST(wait_for_exit(child));
  }
}

BOOST_AUTO_TEST_CASE(a_reader_in_another_session_does_not_see_the_end_of_a_broken_input) {
  const auto mark = "/tmp/muster-agent-test." + std::to_string(::getpid());
  const agent_command command("setsid sh -c 'echo $$; cat; touch " + mark + "'; true");
  const muster::storage::descriptor reader(command.open_printed_process());
  ::shutdown(command.line, SHUT_WR);
  BOOST_TEST(wait_for_exit(reader));
  BOOST_TEST(::unlink(mark.c_str()) != 0);
}

BOOST_AUTO_TEST_SUITE_END()
