#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <cstdio>

namespace muster::tools {

namespace {

struct log_level_options {
  std::string data_dir;
  std::vector<std::string> wanted;  ///< PART=LEVEL
  bool as_json = false;
};

status set_log_levels(const log_level_options& with) {
  json_writer w;
  w.begin_object();
  for (const auto& one : with.wanted) {
    const auto at = one.find('=');
    if (at == std::string::npos)
      return fail(errc::bad_request, one + " is not PART=LEVEL, such as http=debug");
    w.field(one.substr(0, at), one.substr(at + 1));
  }
  w.end_object();
  const auto now = with.wanted.empty()
                       ? ask_member(with.data_dir, "GET", "/internal/log-levels", "")
                       : ask_member(with.data_dir, "PUT", "/internal/log-levels", w.take());
  if (!now) return now.error();
  if (with.as_json) {
    std::printf("%s\n", now->c_str());
    return ok();
  }
  const auto levels = json_object::parse(*now);
  if (!levels) return levels.error();
  for (const auto& part : levels->names())
    std::printf("%-10s %s\n", part.c_str(), levels->text(part).c_str());
  return ok();
}

}  // namespace

void add_log_level(CLI::App& app, ended& how) {
  const auto with = std::make_shared<log_level_options>();
  auto* to = app.add_subcommand("log-level",
                                "Show or change the log levels of this member, until it restarts");
  add_data_dir(to, with->data_dir);
  to->add_option("LEVELS", with->wanted, "Set a part to debug, info, warning or error")
      ->type_name("PART=LEVEL");
  add_format(to, with->as_json);
  to->callback([with, &how] { how = end_of(set_log_levels(*with)); });
}

}  // namespace muster::tools
