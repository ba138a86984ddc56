#include "tools/placement/placement.hpp"

#include "tools/commands/commands.hpp"
#include "tools/failover/what_if.hpp"

namespace muster::tools {

void add_explain(CLI::App& app, ended& how) {
  const auto what = std::make_shared<explain_options>();
  auto* to = app.add_subcommand("explain", "why an instance is where it is, or would be");
  to->add_option("NAME", what->name);
  add_data_dir(to, what->data_dir);
  to->add_option("--project", what->project);
  auto* dry = to->add_flag("--dry-run", what->is_dry_run, "of one that would be created");
  dry->needs(to->add_option("--image", what->image, "its alias")->needs(dry));
  to->add_option("--target", what->target, "MEMBER, or @GROUP")->needs(dry);
  to->add_option("-p,--profile", what->profiles)->needs(dry);
  to->add_option("-c,--config", what->config, "KEY=VALUE")->needs(dry);
  to->callback([what, &how] { how = end_of(explain(*what)); });
}

void add_scriptlet(CLI::App& app, ended& how) {
  const auto what = std::make_shared<explain_options>();
  const auto tried = std::make_shared<scriptlet_options>();
  auto* all = app.add_subcommand("scriptlet", "scriptlets that choose members for instances");
  all->require_subcommand(1);
  auto* to = all->add_subcommand("try", "what one would do with an instance; nothing is created");
  to->add_option("FILE", tried->file)->required()->check(CLI::ExistingFile);
  add_data_dir(to, what->data_dir);
  to->add_option("--name", what->name, "of the instance that is thought of");
  to->add_option("--project", what->project);
  to->add_option("-p,--profile", what->profiles);
  to->add_option("-c,--config", what->config, "KEY=VALUE");
  to->add_option("--reason", tried->reason)
      ->check(CLI::IsMember({"new", "relocation", "evacuation", "rebalance"}));
  const auto all_there = std::make_shared<bool>();
  to->add_flag("--all", *all_there, "where each instance would go if its member were evacuated")
      ->excludes("--name", "--project", "--profile", "--config", "--reason");
  to->callback([=, &how] {
    how = end_of(*all_there ? try_on_all(*what, *tried) : try_scriptlet(*what, *tried));
  });
}

void add_what_if(CLI::App& app, ended& how) {
  const auto data_dir = std::make_shared<std::string>();
  const auto lost = std::make_shared<std::vector<std::string>>();
  const auto evacuated = std::make_shared<std::string>();
  const auto mode = std::make_shared<std::string>();
  auto* to =
      app.add_subcommand("what-if", "Show what the loss or the evacuation of members would do");
  add_data_dir(to, *data_dir);
  auto* lose =
      to->add_option("--lose", *lost, "members, or domain=NAME for all of a failure domain")
          ->delimiter(',');
  auto* evacuate =
      to->add_option("--evacuate", *evacuated, "Show the evacuation plan of this member")
          ->excludes(lose);
  to->add_option("--action", *mode, "As in incus cluster evacuate")->needs(evacuate);
  to->callback([data_dir, lost, evacuated, mode, &how] {
    if (lost->empty() && evacuated->empty()) throw CLI::RequiredError("--lose or --evacuate");
    how = evacuated->empty() ? what_if_lost(*data_dir, *lost)
                             : what_if_evacuated(*data_dir, *evacuated, *mode);
  });
}

void add_rebalance(CLI::App& app, ended& how) {
  const auto data_dir = std::make_shared<std::string>();
  const auto only_look = std::make_shared<bool>();
  auto* to = app.add_subcommand(
      "rebalance", "instances with cluster.rebalance go from the fullest member to the emptiest");
  add_data_dir(to, *data_dir);
  to->add_flag("--dry-run", *only_look, "only say which would");
  to->callback([=, &how] { how = end_of(rebalance(*data_dir, *only_look)); });
}

}  // namespace muster::tools
