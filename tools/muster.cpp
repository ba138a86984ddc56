#include "actors/host/volume_drivers/driver_table.hpp"
#include "actors/node/node.hpp"
#include "schemas/texts/version.hpp"
#include "tools/commands/commands.hpp"

#include <csignal>
#include <cstdio>
#include <iostream>
#include <unistd.h>

/// What `incus` has no word for.
namespace muster::tools {

namespace {

int main_of(int argc, char** argv) {
  CLI::App app{"Set up, monitor and recover a muster cluster"};
  app.set_version_flag("--version", build_version);
  app.require_subcommand(1);
  ended how = 0;
#define MUSTER_ADD_COMMAND(name) add_##name(app, how);
  MUSTER_COMMANDS(MUSTER_ADD_COMMAND)
  complete_help(app);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    return app.exit(e);
  }
  if (how) return *how;
  std::cerr << "muster: " << how.error().detail << "\n";
  return 1;
}

}  // namespace

}  // namespace muster::tools

int main(int argc, char** argv) {
  muster::storage::registered_volume_drivers = muster::host::volume_drivers();
  std::signal(SIGPIPE, SIG_IGN);
  const int code = muster::tools::main_of(argc, argv);
  std::fflush(stdout);
  ::_exit(code);  // a probe that hangs must not keep the program
}
