#include "actors/host/volume_drivers/driver_table.hpp"
#include "actors/node/member_files.hpp"
#include "http/config/member_config.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/texts/version.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/daemon.hpp"
#include "tools/daemon/free_memory.hpp"
#include "tools/daemon/program_level.hpp"
#include "tools/data_dir.hpp"
#include "tools/init.hpp"
#include "tools/log.hpp"
#include "tools/offline/offline.hpp"
#include "tools/service/invitation.hpp"
#include "tools/service/notify.hpp"
#include "tools/service/options.hpp"
#include "tools/service/own_address.hpp"
#include "tools/service/sudden_end.hpp"

#include <CLI/CLI.hpp>

#include <csignal>
#include <filesystem>
#include <iostream>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

namespace {

std::string host_name() {
  char name[256] = "";
  ::gethostname(name, sizeof name - 1);
  return name;
}

/// Each connection is one, and a member that has none left ends.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

[[noreturn]] void give_up(const muster::failure& why) {
  muster::tools::finish_log();
  std::cerr << "musterd: " << why.detail << "\n";
  std::cerr.flush();
  ::_exit(1);
}

/// Wrong options: no later start is better, and service managers know this code.
int end_of_options(const CLI::App& app, const CLI::ParseError& e) {
  return app.exit(e) == 0 ? 0 : EX_CONFIG;
}

/// Whether SIGTERM or SIGINT has come within this time.
bool is_told_to_end(const sigset_t& ends, std::chrono::milliseconds within) {
  const auto s = std::chrono::duration_cast<std::chrono::seconds>(within);
  const timespec t{s.count(), std::chrono::nanoseconds(within - s).count()};
  return ::sigtimedwait(&ends, nullptr, &t) >= 0;
}

[[noreturn]] void end(muster::tools::daemon& d) {
  muster::tools::tell_stopping();
  d.stop();
  muster::tools::finish_log();
  ::_exit(0);  // a thread that still dials holds nothing that must be kept
}

void serve(muster::tools::daemon& d, const sigset_t& ends) {
  using clock = std::chrono::steady_clock;
  muster::tools::watchdog watched;
  auto kept = clock::now();
  constexpr std::chrono::milliseconds turn(250);  // the page shows a lost member within a second
  constexpr unsigned turns_between_returns = 40;
  for (unsigned n = 1; !is_told_to_end(ends, turn); ++n) {
    if (n % turns_between_returns == 0) muster::tools::release_free_memory();
    watched.feed(d.has_member());
    d.tell_of_links();
    if (clock::now() - kept < std::chrono::minutes(1) && !d.has_new_settings()) continue;
    kept = clock::now();
    d.keep_house();
  }
}

/// Runs until SIGTERM or SIGINT; the signals are blocked in every thread and taken here.
int run(muster::tools::daemon_settings with, const muster::tools::invitation& by = {}) {
  namespace tools = muster::tools;
  tools::stay_behind_as_first();
  tools::close_before_memory();
  with.level = tools::program_level();
  std::signal(SIGPIPE, SIG_IGN);
  raise_descriptor_limit();
  tools::bound_free_memory();
  ::umask(077);  // what others may pass through says so
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  sigaddset(&ends, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);
  auto entered = tools::enter_data_dir(with.data_dir);
  if (!entered) give_up(entered.error());
  with.data_dir = *entered;
  constexpr std::chrono::milliseconds between_looks{200};
  const auto pause = [&] {
    if (is_told_to_end(ends, between_looks)) ::_exit(0);
  };
  tools::await_room(with.data_dir, pause);
  auto address = tools::own_address(with.address, pause);
  if (!address) give_up(address.error());
  with.address_as_given = std::exchange(with.address, *address);
  const auto data_dir = with.data_dir;
  if (by.is_there()) muster::node::forget_intent(data_dir);  // it is asked anew
  const bool has_values_without_token = !with.member_config.empty() && !by.is_there();
  tools::daemon d(std::move(with));
  if (auto started = d.start(); !started) give_up(started.error());
  if (has_values_without_token)
    muster::log_line(
        muster::log_part::server, muster::log_level::warning,
        "--network and --pool have no effect without --join or --join-file. To change a member's "
        "key, use: incus network set --target, or incus storage set --target");
  if (by.is_there() && !d.is_clustered()) {
    const auto token = tools::await_token(by, [&] {
      if (is_told_to_end(ends, between_looks)) end(d);
    });
    auto joining = muster::storage::start_task("join", [&] { return d.join(token); });
    while (!joining.wait_for(between_looks))
      if (is_told_to_end(ends, {})) {  // a later start finds out what the cluster has said
        tools::tell_stopping();
        tools::finish_log();
        ::_exit(0);
      }
    if (const auto joined = joining.get(); !joined) {
      if (!d.is_joining()) give_up(joined.error());
      tools::log_error(joined.error().detail);  // it is a member, and goes on as one
    }
  }
  if (d.wants_init())
    if (auto done = tools::init_storage(data_dir); !done)
      std::cerr << "musterd: failed to create the first storage pool: " << done.error().detail
                << "; run `muster init` to try again\n";
  d.ready();
  serve(d, ends);
  end(d);
}

/// Adds --network and --pool, which are parsed into `keys`.
void add_member_options(CLI::App& app, std::vector<muster::member_key>& keys) {
  const auto networks = std::make_shared<std::vector<std::string>>();
  const auto pools = std::make_shared<std::vector<std::string>>();
  app.add_option("--network", *networks,
                 "Join with a member-specific key of a network, such as lan:parent=eth0")
      ->allow_extra_args(false);
  app.add_option("--pool", *pools,
                 "Join with a member-specific key of a storage pool, such as data:source=/dev/sdb")
      ->allow_extra_args(false);
  app.callback([networks, pools, &keys] {
    auto parsed = muster::http::parse_member_options(*networks, *pools);
    if (!parsed) throw CLI::ValidationError(parsed.error().detail);
    keys = *std::move(parsed);
  });
}

/// For tests, which also say by the environment what they want.
void add_test_hooks(CLI::App& app) { app.add_flag("--test-hooks", muster::obeys_tests)->group(""); }

}  // namespace

bool is_called_incusd(char** argv) { return std::filesystem::path(argv[0]).filename() == "incusd"; }

/// Where `incusd` keeps everything.
std::string incus_dir() {
  const char* dir = std::getenv("INCUS_DIR");
  return dir && *dir ? dir : "/var/lib/incus";
}

/// `musterd cluster …`, `incusd admin cluster …` as the stock client calls it: what can be done to
/// a server's disk.
int cluster_main(int argc, char** argv, std::string data_dir) {
  CLI::App app{"Inspect or repair the cluster configuration on this stopped server"};
  app.require_subcommand(1);
  muster::tools::recover_options with;
  std::string format = "table";
  with.data_dir = std::move(data_dir);
  app.add_option("--data-dir", with.data_dir, "Keep the server's state in this directory")
      ->envname("INCUS_DIR")
      ->required(with.data_dir.empty());
  auto* list = app.add_subcommand("list-database", "List the addresses of the voters")->alias("ls");
  list->add_option("-f,--format", format, "Print in this format")
      ->check(CLI::IsMember({"table", "csv", "json", "yaml", "compact"}));
  auto* show = app.add_subcommand("show", "Print the cluster configuration as YAML");
  auto* edit =
      app.add_subcommand("edit",
                         "Edit the addresses of members in $EDITOR. Without a terminal, read the "
                         "edited output of the subcommand show from standard input");
  auto* remove = app.add_subcommand("remove-raft-node", "Remove the Raft role of a member");
  std::string address;
  remove->add_option("ADDRESS", address, "HOST:PORT of the member")->required();
  auto* recover = app.add_subcommand("recover-from-quorum-loss", "Make this member the only voter");
  for (auto* word : {remove, recover})
    word->add_flag("-q,--quiet", with.is_sure, "Do not ask for confirmation");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e);
  }
  namespace tools = muster::tools;
  const auto done = *list     ? tools::list_database(with.data_dir, format)
                    : *show   ? tools::show_cluster(with.data_dir)
                    : *edit   ? tools::edit_cluster(with.data_dir)
                    : *remove ? tools::remove_raft_node(with.data_dir, address, with.is_sure)
                              : tools::recover(with);
  if (done) return 0;
  std::cerr << "Error: " << done.error().detail << "\n";
  return 1;
}

int activate_main(int argc, char** argv, std::string data_dir) {
  CLI::App app{"Start this server if it has instances to start or an address to listen at"};
  app.add_option("--data-dir", data_dir, "Keep the server's state in this directory")
      ->envname("INCUS_DIR")
      ->required(data_dir.empty());
  for (const char* taken : {"-d,--debug", "-v,--verbose"}) app.add_flag(taken);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e);
  }
  const auto done = muster::tools::activate_if_needed(data_dir);
  if (!done) std::cerr << "Error: " << done.error().detail << "\n";
  return done ? 0 : 1;
}

/// Called as `incusd`: the options of Incus's daemon. A standalone server on the unix socket; what
/// else it is becomes by its configuration.
int incusd_main(int argc, char** argv) {
  CLI::App app{"Run a muster server with the options of Incus's daemon"};
  muster::tools::daemon_settings with;
  with.data_dir = incus_dir();
  with.name = host_name();
  std::string log_file;
  bool is_debug = false;
  bool is_verbose = false;
  app.set_version_flag("--version", muster::build_version);
  app.add_option("--logfile", log_file, "Write the log to this file");
  app.add_option("--group", with.group, "Let this group use the unix socket");
  app.add_flag("-d,--debug", is_debug, "Log debug messages");
  app.add_flag("-v,--verbose", is_verbose, "Log informational messages");
  add_test_hooks(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return end_of_options(app, e);
  }
  muster::tools::set_up_log("text", is_debug ? "debug" : "info", log_file);
  return run(std::move(with));
}

int main(int argc, char** argv) {
  muster::storage::registered_volume_drivers = muster::host::volume_drivers();
  std::signal(SIGCHLD, SIG_DFL);  // a parent's SIG_IGN would take the ends of all helpers
  const int words = argc > 2 && std::string(argv[1]) == "admin" ? 2 : 1;
  if (argc > words && std::string(argv[words]) == "cluster")
    return cluster_main(argc - words, argv + words, is_called_incusd(argv) ? incus_dir() : "");
  if (argc > 1 && std::string(argv[1]) == "activateifneeded")
    return activate_main(argc - 1, argv + 1, is_called_incusd(argv) ? incus_dir() : "");
  if (is_called_incusd(argv)) return incusd_main(argc, argv);
  CLI::App app{"Run a member of a muster cluster, or a standalone server"};
  muster::tools::daemon_settings with;
  std::string log_format = "text";
  std::string log_level = "info";
  with.name = host_name();
  app.set_version_flag("--version", muster::build_version);
  app.footer(
      "To repair a stopped server, see: musterd cluster --help\n\nExample:\n  musterd --data-dir "
      "/var/lib/muster --address eth0:8443");
  muster::tools::add_config_file(app);
  add_test_hooks(app);
  app.add_option("--data-dir", with.data_dir, "Keep the server's state in this directory")
      ->envname("INCUS_DIR")
      ->required();
  app.add_option("--name", with.name, "Name this member. Default: the host name");
  app.add_option("--address", with.address, "Listen for HTTPS at this HOST:PORT or INTERFACE:PORT");
  auto* bootstrap =
      app.add_flag("--bootstrap", with.bootstrap, "Start a new cluster on this server");
  muster::tools::invitation by;
  app.add_option("--join", by.token,
                 "Join a cluster with a token from `muster token NAME` or `incus cluster add NAME`")
      ->excludes(bootstrap)
      ->envname("MUSTER_JOIN_TOKEN");
  app.add_option("--join-file", by.file,
                 "Wait for the join token in this file, which keeps it out of the process list")
      ->excludes(bootstrap);
  add_member_options(app, with.member_config);
  app.add_option("--group", with.group, "Let this group use the unix socket");
  app.add_option("--log-format", log_format, "Write the log in this format")
      ->transform(CLI::IsMember({"text", "json"}, CLI::ignore_case));
  app.add_option("--log-level", log_level, "Log messages of this level and above")
      ->transform(CLI::IsMember({"debug", "info", "warn", "error"}, CLI::ignore_case));
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return end_of_options(app, e);
  }
  ::unsetenv("MUSTER_JOIN_TOKEN");  // not for the processes that it starts
  muster::tools::set_up_log(log_format, log_level);
  return run(std::move(with), by);
}
