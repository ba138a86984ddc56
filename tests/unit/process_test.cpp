#include "actors/host/process/process.hpp"

#include "actors/host/process/fork_server.hpp"
#include "storage/disk/descriptor.hpp"

#include <boost/test/unit_test.hpp>

#include <chrono>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

using namespace muster::host;
using namespace std::chrono_literals;

namespace {

/// Says who and what it is to descriptor 1: its parent, its group, its words, what 0 and 3 hold.
int say(int argc, char** argv) {
  const auto held = [](int fd) {
    char text[10] = "-";
    return std::string(
        text, static_cast<std::size_t>(std::max<ssize_t>(::read(fd, text, sizeof text), 0)));
  };
  std::string all = std::to_string(::getppid()) + " " + std::to_string(::getpgrp() == ::getpid());
  for (int i = 0; i < argc; ++i) all += std::string(" ") + argv[i];
  all += " " + held(0) + " " + held(3) + "\n";
  return static_cast<int>(::write(1, all.data(), all.size())) > 0 ? 7 : 1;
}

/// A fork server, and the socket by which it is asked.
struct server {
  muster::storage::descriptor asked;
  pid_t pid;
  server() : asked(-1), pid(0) {
    int ends[2];
    BOOST_REQUIRE(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0);
    asked.fd = ends[0];
    std::cout.flush();  // else the child says it again
    std::fflush(nullptr);
    pid = ::fork();
    if (pid != 0) {
      ::close(ends[1]);
      return;
    }
    ::dup2(ends[1], 3);  // as muster-box has it
    ::close_range(4, ~0U, 0);
    char words[] = "box\0waits\0                    ";
    char* argv[] = {words, words + 4, words + 10, nullptr};
    ::_exit(serve_forks(3, 3, argv, say));
  }
  ~server() {
    ::kill(pid, SIGKILL);
    wait_for_end(pid);
  }
};

muster::storage::descriptor pipe_with(const char* text, int& reader) {
  int ends[2];
  BOOST_REQUIRE(::pipe2(ends, O_CLOEXEC) == 0);
  reader = ends[0];
  BOOST_REQUIRE(::write(ends[1], text, std::strlen(text)) >= 0);
  return muster::storage::descriptor(ends[1]);
}

}  // namespace

BOOST_AUTO_TEST_SUITE(processes)

BOOST_AUTO_TEST_CASE(a_server_gives_children_that_are_this_process_s_own) {
  server boxes;
  for (const bool in_own_group : {true, false}) {
    int heard = -1;
    int in = -1;
    int message = -1;
    auto out = pipe_with("", heard);
    const auto into = pipe_with("in", in);
    const auto with = pipe_with("more", message);
    const auto child =
        ask_for_child(boxes.asked.fd, {"a", "", "c d"}, {in, out.fd, -1, message}, in_own_group);
    BOOST_REQUIRE(child);
    BOOST_TEST(wait_for_end(*child) == 7);
    char text[200] = "";
    BOOST_TEST(::read(heard, text, sizeof text - 1) > 0);
    BOOST_TEST(text == std::to_string(::getpid()) + " " + (in_own_group ? "1" : "0") +
                           " muster-box a  c d in more\n");
    for (const int fd : {heard, in, message}) ::close(fd);
  }
}

BOOST_AUTO_TEST_CASE(an_order_that_is_too_long_or_that_nobody_takes_is_told) {
  server boxes;
  const auto long_one = ask_for_child(boxes.asked.fd, {std::string(1u << 20, 'x')}, {}, true);
  BOOST_REQUIRE(!long_one);
  BOOST_CHECK(long_one.error().code == muster::errc::too_large);
  ::kill(boxes.pid, SIGKILL);
  wait_for_end(boxes.pid);
  const auto late = ask_for_child(boxes.asked.fd, {"a"}, {-1, -1, -1, -1}, true);
  BOOST_REQUIRE(!late);
  BOOST_CHECK(late.error().code == muster::errc::unavailable);
}

BOOST_AUTO_TEST_CASE(the_deadline_ends_the_children_too) {
  const auto file = std::filesystem::temp_directory_path() /
                    ("muster-process-test." + std::to_string(::getpid()));
  const auto ended =
      run_program({"sh", "-c", "sleep 1000 & echo $! > " + file.string() + "; wait"}, 2s);
  BOOST_REQUIRE(!ended);
  BOOST_CHECK(ended.error().code == muster::errc::timed_out);
  pid_t child = 0;
  std::ifstream(file) >> child;
  std::filesystem::remove(file);
  BOOST_REQUIRE(child > 0);
  // Whoever reaps it may not have done so yet.
  std::string state;
  std::ifstream(std::string("/proc/") + std::to_string(child) + "/stat") >> state >> state >> state;
  const auto deadline = std::chrono::steady_clock::now() + 10s;
  while (state != "" && state != "Z" && std::chrono::steady_clock::now() < deadline) {
    state.clear();
    std::ifstream(std::string("/proc/") + std::to_string(child) + "/stat") >> state >> state >>
        state;
  }
  BOOST_CHECK(state.empty() || state == "Z");
}

BOOST_AUTO_TEST_CASE(an_end_that_nobody_can_know_is_no_success) {
  BOOST_TEST(wait_for_end(1) == 255);
}

BOOST_AUTO_TEST_SUITE_END()
