#include "tools/commands/commands.hpp"
#include "tools/status/replicas.hpp"

namespace muster::tools {

void add_replica(CLI::App& app, ended& how) {
  const auto with = std::make_shared<replica_options>();
  auto* all =
      app.add_subcommand("replica", "List, sync and promote the replicas of instances and volumes");
  all->require_subcommand(1);
  const auto add_action = [&](const char* name, const char* about,
                              status (*act)(const replica_options&)) {
    auto* to = all->add_subcommand(name, about);
    to->add_option("INSTANCE", with->name, "Name of the instance, or POOL/VOLUME")
        ->required(act != list_replicas);
    to->add_option("--project", with->project, "Project of the instance or volume")
        ->capture_default_str();
    add_data_dir(to, with->data_dir);
    to->callback([with, act, &how] { how = end_of(act(*with)); });
    return to;
  };
  auto* list =
      add_action("list", "Show whether instances can fail over, and their replicas", list_replicas);
  add_format(list, with->as_json);
  auto* sync = add_action("sync", "Sync the replicas of an instance now", sync_replicas);
  sync->add_option("--member", with->member, "Sync only the replica on this member");
  sync->add_flag("--full", with->is_full,
                 "Compare or send all files again, to repair a damaged replica");
  auto* promote = add_action(
      "promote", "Continue with a replica, after the member of an instance or volume was lost",
      promote_replica);
  promote->add_option("--member", with->member, "Use the replica on this member, not the newest");
  promote->add_flag("--no-start", with->stays_stopped, "Leave the instance stopped");
  promote->add_flag("-y,--yes", with->is_confirmed, "Do not ask whether the member is powered off");
  promote->add_flag("--member-is-off", with->is_member_off,
                    "Do not wait for the member's lease to end, because the member is powered off");
  auto* drop =
      add_action("drop", "Delete the replicas of a volume that is no longer synced", drop_replicas);
  drop->add_option("--member", with->member, "Delete only the replica on this member");
}

}  // namespace muster::tools
