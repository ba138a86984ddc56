#include "tools/placement/placement.hpp"

#include "tools/commands/commands.hpp"
#include "tools/status/what_if.hpp"

namespace muster::tools {

void add_explain(CLI::App& app, ended& how) {
  const auto what = std::make_shared<explain_options>();
  auto* to =
      app.add_subcommand("explain", "Explain on which member an instance was or would be placed");
  to->add_option("NAME", what->name, "Name of the instance");
  add_data_dir(to, what->data_dir);
  to->add_option("--project", what->project, "Project of the instance");
  auto* dry = to->add_flag("--dry-run", what->is_dry_run,
                           "Explain the placement of a new instance, and create nothing");
  dry->needs(to->add_option("--image", what->image, "Use the image with this alias")->needs(dry));
  to->add_option("--target", what->target, "Ask for this MEMBER or @GROUP")->needs(dry);
  to->add_option("-p,--profile", what->profiles, "Apply this profile")->needs(dry);
  to->add_option("-c,--config", what->config, "Set KEY=VALUE on the instance")->needs(dry);
  add_remote(to);
  add_format(to, what->as_json);
  to->callback([what, &how] { how = end_of(explain(*what)); });
}

void add_scriptlet(CLI::App& app, ended& how) {
  const auto what = std::make_shared<explain_options>();
  const auto tried = std::make_shared<scriptlet_options>();
  auto* all = app.add_subcommand("scriptlet", "Test placement scriptlets");
  all->require_subcommand(1);
  auto* to =
      all->add_subcommand("try", "Show which member a scriptlet would choose, and create nothing");
  to->add_option("FILE", tried->file, "File with the Starlark scriptlet")
      ->required()
      ->check(CLI::ExistingFile);
  add_data_dir(to, what->data_dir);
  to->add_option("--name", what->name, "Give the instance this name");
  to->add_option("--project", what->project, "Project of the instance");
  to->add_option("-p,--profile", what->profiles, "Apply this profile");
  to->add_option("-c,--config", what->config, "Set KEY=VALUE on the instance");
  to->add_option("--reason", tried->reason, "Pass this reason to the scriptlet")
      ->check(CLI::IsMember({"new", "relocation", "evacuation", "rebalance"}));
  const auto all_there = std::make_shared<bool>();
  to->add_flag("--all", *all_there,
               "Show where each instance would go if its member were evacuated")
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
      to->add_option("--lose", *lost,
                     "Simulate the loss of these members, or of a failure domain: domain=NAME")
          ->delimiter(',');
  auto* evacuate =
      to->add_option("--evacuate", *evacuated, "Show the evacuation plan of this member")
          ->excludes(lose);
  to->add_option("--action", *mode, "Plan with this --action of incus cluster evacuate")
      ->needs(evacuate);
  const auto as_json = std::make_shared<bool>();
  add_format(to, *as_json);
  to->callback([data_dir, lost, evacuated, mode, as_json, &how] {
    if (lost->empty() && evacuated->empty()) throw CLI::RequiredError("--lose or --evacuate");
    how = evacuated->empty() ? what_if_lost(*data_dir, *lost, *as_json)
                             : what_if_evacuated(*data_dir, *evacuated, *mode, *as_json);
  });
}

void add_rebalance(CLI::App& app, ended& how) {
  const auto data_dir = std::make_shared<std::string>();
  const auto only_look = std::make_shared<bool>();
  auto* to = app.add_subcommand(
      "rebalance", "Move instances that have cluster.rebalance away from the fullest member");
  add_data_dir(to, *data_dir);
  to->add_flag("--dry-run", *only_look, "Show the moves, and change nothing");
  const auto as_json = std::make_shared<bool>();
  add_format(to, *as_json);
  to->callback([=, &how] { how = end_of(rebalance(*data_dir, *only_look, *as_json)); });
}

}  // namespace muster::tools
