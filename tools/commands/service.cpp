#include "actors/host/limits/running.hpp"
#include "actors/node/member_files.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <chrono>
#include <thread>

/// For whoever starts and stops this server: units, health checks, scripts.
namespace muster::tools {

namespace {

struct ready_options {
  std::string data_dir;
  double wait_s = 0;
};

/// What does not answer, and what answers that it starts, may be ready soon.
status ready(const ready_options& with) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::duration<double>(with.wait_s);
  for (;;) {
    auto answer = ask_member(with.data_dir, "GET", "/internal/ready", "");
    if (answer) return ok();
    if (std::chrono::steady_clock::now() >= end) return answer.error();
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

struct shutdown_options {
  std::string data_dir;
  int timeout_s = 300;
  bool is_cluster = false;
};

status shut_down(const shutdown_options& with) {
  if (with.is_cluster) {
    const auto done =
        ask_member_text(with.data_dir, "PUT", "/internal/cluster/shutdown",
                        R"({"action":"shutdown"})", std::chrono::seconds(with.timeout_s));
    if (done)
      std::cout << "All instances and members have stopped. The servers can be powered off.\n";
    return done ? ok() : done.error();
  }
  if (node::is_running(with.data_dir)) {
    auto done = ask_member_text(with.data_dir, "PUT", "/internal/shutdown", "",
                                std::chrono::seconds(with.timeout_s));
    return done ? ok() : status(done.error());
  }
  return instances::end_running(with.data_dir, instances::running_in(with.data_dir));
}

}  // namespace

void add_ready(CLI::App& app, ended& how) {
  const auto with = std::make_shared<ready_options>();
  auto* to = app.add_subcommand("ready", "Exit with 0 if musterd has started, for health checks");
  add_data_dir(to, with->data_dir);
  to->add_option("--wait", with->wait_s, "Wait up to this many seconds for the start")
      ->check(CLI::NonNegativeNumber);
  to->callback([with, &how] { how = end_of(ready(*with)); });
}

void add_shutdown(CLI::App& app, ended& how) {
  const auto with = std::make_shared<shutdown_options>();
  auto* to = app.add_subcommand(
      "shutdown", "Stop all instances in order, then musterd. They start with it again");
  add_data_dir(to, with->data_dir);
  to->add_flag("--cluster", with->is_cluster,
               "Shut down all members, not only this server, as before a power outage. The default "
               "timeout is then 1500 s");
  to->add_option("--timeout", with->timeout_s, "Fail after this many seconds")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  to->callback([with, to, &how] {
    if (with->is_cluster && to->count("--timeout") == 0) with->timeout_s = 1500;
    how = end_of(shut_down(*with));
  });
}

}  // namespace muster::tools
