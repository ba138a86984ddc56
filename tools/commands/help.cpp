#include "tools/commands/commands.hpp"

namespace muster::tools {

namespace {

struct help_example {
  const char* group;
  std::string_view command;  ///< the example's arguments, beginning with the subcommand
};

constexpr const char* setup_group = "Set up a cluster";
constexpr const char* monitoring_group = "Monitor";
constexpr const char* workloads_group = "Manage applications, failover and placement";
constexpr const char* recovery_group = "Back up and recover";
constexpr const char* maintenance_group = "Maintain servers";

constexpr help_example help_examples[]{
    {setup_group, "doctor --all"},
    {setup_group, "init --address eth0:8443"},
    {setup_group, "token n2"},
    {setup_group, "join TOKEN --network lan:parent=eth0"},
    {setup_group, "adopt appliance.ova --network lan --yes"},
    {setup_group, "access list"},
    {setup_group, "access grant operator group:web --project shop"},
    {setup_group, "access revoke user:ann@example.org --cluster"},
    {setup_group, "access reset certificate:laptop"},
    {setup_group, "access explain user:ann@example.org group:web"},
    {monitoring_group, "notify test ops"},
    {monitoring_group, "status --watch"},
    {monitoring_group, "history web --last 20"},
    {monitoring_group, "events --type lifecycle"},
    {monitoring_group, "logs web --follow"},
    {monitoring_group, "page --port 8080"},
    {workloads_group, "protect --all"},
    {workloads_group, "drill web --check http:80/health"},
    {workloads_group, "failover suspend"},
    {workloads_group, "failover resume"},
    {workloads_group, "app status shop --wait"},
    {workloads_group, "app history shop"},
    {workloads_group, "app undo shop --to 3"},
    {workloads_group, "app restart shop --wait"},
    {workloads_group, "replica list"},
    {workloads_group, "replica sync db"},
    {workloads_group, "replica promote db --member n2"},
    {workloads_group, "replica drop data/uploads --member n2"},
    {workloads_group, "explain web"},
    {workloads_group, "what-if --lose n2"},
    {workloads_group, "rebalance --dry-run"},
    {workloads_group, "scriptlet try placement.star --all"},
    {recovery_group, "vault create nas --to /mnt/nas/muster --at 02:30"},
    {recovery_group, "vault set nas keep=14d,12m"},
    {recovery_group, "vault run nas"},
    {recovery_group, "vault check nas"},
    {recovery_group, "vault cancel nas"},
    {recovery_group, "vault rotate-key nas"},
    {recovery_group, "vault list nas web"},
    {recovery_group, "vault show nas"},
    {recovery_group, "vault delete nas"},
    {recovery_group, "vault restore nas web --as web-copy --at 3d"},
    {recovery_group, "undelete web"},
    {recovery_group, "backup /root/records.backup"},
    {recovery_group, "restore /root/records.backup --name n1"},
    {recovery_group, "recover --dry-run"},
    {recovery_group, "accept-files db"},
    {recovery_group, "reset --yes"},
    {maintenance_group, "maintain --run /usr/local/sbin/update --reboot"},
    {maintenance_group, "maintain show --wait"},
    {maintenance_group, "maintain pause"},
    {maintenance_group, "maintain resume"},
    {maintenance_group, "maintain cancel"},
    {maintenance_group, "ready --wait 30"},
    {maintenance_group, "shutdown --timeout 600"},
    {maintenance_group, "shutdown --cluster"},
    {maintenance_group, "log-level http=debug"},
    {maintenance_group, "probe 10.0.0.2:8443"},
    {maintenance_group, "support /tmp/support.tar.gz"},
};

/// Adds all examples that begin with the subcommand's path to its help.
void add_examples(CLI::App& command, const std::string& path) {
  std::string examples;
  for (const auto& one : help_examples) {
    if (!(std::string(one.command) + " ").starts_with(path + " ")) continue;
    examples += "\n  muster " + std::string(one.command);
    if (path == command.get_name()) command.group(one.group);
  }
  const auto notes = command.get_footer();
  command.footer((notes.empty() ? "" : notes + "\n\n") + "Example:" + examples);
  for (auto* below : command.get_subcommands([](CLI::App*) { return true; }))
    add_examples(*below, path + " " + below->get_name());
}

}  // namespace

void complete_help(CLI::App& app) {
  for (auto* command : app.get_subcommands([](CLI::App*) { return true; }))
    add_examples(*command, command->get_name());
  app.footer(
      "Run \"muster SUBCOMMAND --help\" for options and examples.\n"
      "Use the incus client for instances, images, networks, storage and projects.");
}

}  // namespace muster::tools
