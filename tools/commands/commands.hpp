#pragma once
#include "schemas/basic/result.hpp"

#include <CLI/CLI.hpp>

#include <array>
#include <memory>
#include <string>

/// The subcommands of `muster`.
namespace muster::tools {

/// The exit code of the program, or why it could not do it.
using ended = result<int>;
inline ended end_of(const status& done) { return done ? ended(0) : ended(done.error()); }

/// All subcommands, in the order of the help. Each has a function `add_NAME` in a file beside this
/// one; the one that is chosen says in `how` what it has come to.
// clang-format off
#define MUSTER_COMMANDS(F) \
  F(doctor) F(init) F(token) F(join) F(adopt) F(access) \
  F(status) F(history) F(events) F(logs) F(page) F(notify) \
  F(protect) F(drill) F(failover) F(app) F(replica) F(explain) F(what_if) F(rebalance) F(scriptlet) \
  F(vault) F(undelete) F(backup) F(restore) F(recover) F(accept_files) F(reset) \
  F(maintain) F(ready) F(shutdown) F(log_level) F(probe) F(support)
// clang-format on
#define MUSTER_DECLARE_COMMAND(name) void add_##name(CLI::App& app, ended& how);
MUSTER_COMMANDS(MUSTER_DECLARE_COMMAND)

/// What `muster token` prints.
result<std::string> join_token_for(const std::string& data_dir, const std::string& name,
                                   bool replaces);

/// Where the Debian package has the member.
inline constexpr const char* default_data_dir = "/var/lib/muster";
/// Of the member that is asked or worked on.
inline CLI::Option* add_data_dir(CLI::App* to, std::string& data_dir) {
  data_dir = default_data_dir;
  return to->add_option("--data-dir", data_dir, "Data directory of musterd on this server")
      ->envname("INCUS_DIR")
      ->capture_default_str();
}
/// Adds --format and its short form --json, which it returns as a pair.
std::array<CLI::Option*, 2> add_format(CLI::App* to, bool& as_json);
/// Splits the value of an option into a program and its arguments. Refuses unquoted shell syntax,
/// because no shell runs the command.
result<std::vector<std::string>> parse_command_option(const std::string& option,
                                                      const std::string& text);
/// Adds --remote to a subcommand that needs nothing but the public API.
CLI::Option* add_remote(CLI::App* to);
/// Sorts the subcommands into the groups of the help, and gives each its example.
void complete_help(CLI::App& app);

}  // namespace muster::tools
