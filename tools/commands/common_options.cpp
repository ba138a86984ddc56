#include "schemas/applications.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

namespace muster::tools {

std::array<CLI::Option*, 2> add_format(CLI::App* to, bool& as_json) {
  auto* format =
      to->add_option_function<std::string>(
            "--format", [&as_json](const std::string& value) { as_json = value == "json"; },
            "Print text or JSON")
          ->check(CLI::IsMember({"text", "json"}));
  return {format,
          to->add_flag("--json", as_json, "Print JSON, as --format json does")->excludes(format)};
}

CLI::Option* add_remote(CLI::App* to) {
  const auto connect = [to](const std::string& remote) {
    // Only an explicit --data-dir conflicts. CLI11's `excludes` would also refuse the value that
    // the environment variable INCUS_DIR sets.
    for (const auto* given : to->parse_order())
      if (given->check_lname("data-dir")) throw CLI::ExcludesError("--remote", "--data-dir");
    use_remote(remote);
  };
  return to->add_option_function<std::string>(
      "--remote", connect, "Connect to this remote of the incus client, not to this server");
}

result<std::vector<std::string>> parse_command_option(const std::string& option,
                                                      const std::string& text) {
  char quote = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '\\' && quote != '\'')
      ++at;
    else if (c == quote)
      quote = 0;
    else if (quote == 0 && (c == '\'' || c == '"'))
      quote = c;
    else if (quote == 0 && std::string_view("|&;<>$`*\n").find(c) != std::string_view::npos)
      return fail(errc::bad_request,
                  option +
                      " contains shell syntax, but no shell runs the command. Use a script, or: " +
                      option + " \"sh -c 'COMMANDS'\"");
  }
  auto words = split_command(text);
  if (!words) return fail(errc::bad_request, option + " has a quote that is not closed");
  return *std::move(words);
}

}  // namespace muster::tools
