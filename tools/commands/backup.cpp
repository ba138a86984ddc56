#include "tools/commands/commands.hpp"
#include "tools/offline/offline.hpp"

namespace muster::tools {

void add_backup(CLI::App& app, ended& how) {
  const auto data_dir = std::make_shared<std::string>();
  const auto file = std::make_shared<std::string>();
  auto* to = app.add_subcommand(
      "backup", "Save the cluster's records, with secrets but without instance files");
  to->add_option("FILE", *file, "File to create")->required();
  add_data_dir(to, *data_dir);
  to->callback([data_dir, file, &how] { how = end_of(back_up(*data_dir, *file)); });
}

void add_restore(CLI::App& app, ended& how) {
  const auto with = std::make_shared<restore_options>();
  auto* to =
      app.add_subcommand("restore", "Restore the records of a lost cluster on this empty server");
  to->add_option("FILE", with->file, "File that muster backup has created")->required();
  add_data_dir(to, with->data_dir);
  to->add_option("--name", with->name, "Make this server the member of this name");
  to->add_flag("--dry-run", with->is_dry_run, "Verify the file, and change nothing");
  to->callback([with, &how] { how = end_of(restore(*with)); });
}

}  // namespace muster::tools
