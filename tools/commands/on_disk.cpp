#include "actors/host/limits/running.hpp"
#include "actors/node/member_files.hpp"
#include "actors/node/removal/reset_files.hpp"
#include "schemas/only_copies.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/inventory.hpp"
#include "storage/instances/trash.hpp"
#include "tools/commands/commands.hpp"
#include "tools/offline/offline.hpp"

#include <algorithm>
#include <iostream>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

/// What empties or saves one server.
namespace muster::tools {

namespace {

struct reset_options {
  std::string data_dir;
  bool yes = false;
  bool stop_containers = false;
};

/// Says what a reset does to the instances, volumes and replicas on this server.
std::string describe_inventory(const std::string& data_dir) {
  std::vector<std::string> kept;
  std::vector<std::string> lost;
  for (auto& item : instances::take_inventory(data_dir)) {
    const auto pool = paths::pool(data_dir, item.pool);
    struct statfs disk{};
    const bool is_in_memory = ::statfs(pool.c_str(), &disk) == 0 && disk.f_type == TMPFS_MAGIC &&
                              std::ranges::count(instances::mounts_below(data_dir), pool) != 0;
    (is_in_memory ? lost : kept).push_back(std::move(item.title));
  }
  std::string text;
  if (!kept.empty())
    text += "These stay on the disk, and may be the only copies: " + listed_names(kept) +
            ". After this server has joined again, \"incus admin recover\" offers them.\n";
  if (!lost.empty())
    text +=
        "Warning: these are in tmpfs pools, which a reset empties: " + listed_names(lost) + ".\n";
  return text;
}

status reset(const reset_options& with) {
  if (::access(with.data_dir.c_str(), W_OK) != 0)
    return fail(errc::not_found, with.data_dir + " does not exist or is not writable");
  if (node::is_running(with.data_dir))
    return fail(errc::refused, "musterd is running in " + with.data_dir + ": stop it first");
  const auto running = instances::running_in(with.data_dir);
  if (!running.empty() && !with.stop_containers)
    return fail(errc::refused,
                "containers run from " + with.data_dir + ": " + instances::names_of(running) +
                    ". After a reset they would be unmanaged. Add --stop-containers to stop them");
  std::cerr << describe_inventory(with.data_dir);
  if (!with.yes)
    return fail(errc::bad_request,
                "A reset moves the cluster state in " + with.data_dir +
                    " to before-reset/, with the instances of the default pool. Other pools, "
                    "images and backups stay. Add --yes to confirm");
  if (auto ended = instances::end_running(with.data_dir, running); !ended) return ended;
  const auto before = node::kept_last(with.data_dir);
  auto done = node::put_aside(with.data_dir, node::aside::everything);
  if (!done) return done;
  const auto kept = node::kept_last(with.data_dir);
  if (kept == before)
    std::cout << "nothing has changed: there was nothing to reset\n";
  else
    std::cout << "the old state is kept in " << kept
              << "; musterd will start as a new, empty server\n";
  return ok();
}

}  // namespace

void add_reset(CLI::App& app, ended& how) {
  const auto with = std::make_shared<reset_options>();
  auto* to =
      app.add_subcommand("reset", "Empty this stopped server. Its state is kept in before-reset/");
  add_data_dir(to, with->data_dir);
  to->add_flag("--yes", with->yes, "Confirm the reset");
  to->add_flag("--stop-containers", with->stop_containers,
               "Shut down running containers, and kill them after ten seconds");
  to->callback([with, &how] { how = end_of(reset(*with)); });
}

void add_recover(CLI::App& app, ended& how) {
  const auto with = std::make_shared<recover_options>();
  auto* to = app.add_subcommand(
      "recover", "Recover from a lost quorum: make this stopped member the only voter");
  add_data_dir(to, with->data_dir);
  to->add_option(
        "--confirm-dead", with->dead,
        "Confirm that these members are powered off, so that their instances count as stopped")
      ->delimiter(',');
  to->add_flag("--dry-run", with->is_dry_run,
               "Show this member's state and the plan, and change nothing");
  to->add_flag("--yes", with->is_sure, "Do not ask for confirmation");
  to->callback([with, &how] { how = end_of(recover(*with)); });
}

}  // namespace muster::tools
