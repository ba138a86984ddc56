#include "tools/doctor/doctor.hpp"

#include "tools/commands/commands.hpp"

namespace muster::tools {

void add_doctor(CLI::App& app, ended& how) {
  const auto with = std::make_shared<doctor::options>();
  auto* to = app.add_subcommand("doctor",
                                "Check this host before init or join, or this member afterwards");
  to->footer(
      "Changes nothing, except with --vm. Exits with 0: no warnings or errors, 1: warnings, 2: "
      "errors, 3: invalid "
      "token or address.");
  to->add_option("TOKEN", with->token, "Probe the members in this join token, which stays valid");
  add_data_dir(to, with->data_dir);
  to->add_option(
      "--address", with->address,
      "Check this HOST:PORT or INTERFACE:PORT. Default: musterd's address, or port 8443");
  to->add_flag("--all", with->shows_all,
               "List the passed checks too, with the versions of programs");
  to->add_flag("--vm", with->checks_vms,
               "Check virtual machines instead: boot a test VM on each member, move it live, and "
               "delete it")
      ->excludes("TOKEN", "--address");
  add_format(to, with->as_json);
  to->callback([with, &how] { how = doctor::run(*with); });
}

}  // namespace muster::tools
