#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <iostream>
#include <unistd.h>

namespace muster::tools {

namespace {

struct accept_options {
  std::string data_dir;
  std::string name;
  std::string project = "default";
  std::string member;
  bool is_confirmed = false;
};

status confirm_acceptance(const accept_options& with) {
  if (with.is_confirmed) return ok();
  std::cerr << "Warning: the cluster's record and all replicas of " << with.name
            << " will be replaced by the files that its member has now.\n";
  if (::isatty(STDIN_FILENO) == 0) return ok();
  std::cerr << "Accept these files? (yes/no) [default=no]: ";
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "yes" || answer == "y" ? ok() : fail(errc::refused, "Nothing was changed");
}

status request_acceptance(const accept_options& with) {
  MUSTER_TRY(confirm_acceptance(with));
  json_writer w;
  w.begin_object().field("name", with.name).field("project", with.project);
  w.field("member", with.member).end_object();
  MUSTER_TRY(have_member_do(with.data_dir, "POST", "/internal/recover/accept", w.take()));
  std::cout << with.name << " continues from the files on its member.\n";
  return ok();
}

}  // namespace

void add_accept_files(CLI::App& app, ended& how) {
  const auto with = std::make_shared<accept_options>();
  auto* to = app.add_subcommand(
      "accept-files", "After a rollback, continue from the files of an instance or volume");
  to->add_option("NAME", with->name, "Name of the instance, or POOL/VOLUME")->required();
  to->add_option("--project", with->project, "Project of the instance or volume")
      ->capture_default_str();
  to->add_option("--member", with->member, "Member of the volume, if several have that name");
  to->add_flag("-y,--yes", with->is_confirmed, "Do not ask for confirmation");
  add_data_dir(to, with->data_dir);
  to->callback([with, &how] { how = end_of(request_acceptance(*with)); });
}

}  // namespace muster::tools
