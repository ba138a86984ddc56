#include "actors/host/qemu/startup_commands.hpp"

#include <algorithm>

namespace muster::instances::vms {

result<std::vector<json_object>> startup_commands_of(const string_map& config,
                                                     const std::string& key) {
  const auto text = value_in(config, key);
  if (text.empty()) return std::vector<json_object>{};
  const auto parsed = json_object::parse(R"({"commands":)" + text + "}");
  const auto all =
      parsed && parsed->names().size() == 1 ? parsed->objects("commands") : std::nullopt;
  if (all && parsed->good() && std::ranges::none_of(*all, [](const json_object& command) {
        return command.text("execute").empty();
      }))
    return *all;
  return fail(errc::bad_request,
              key + R"( must be a JSON list such as [{"execute": "query-status"}])");
}

status run_startup_commands(qmp& to, const string_map& config, const std::string& stage) {
  const auto key = "raw.qemu.qmp." + stage;
  const auto all = startup_commands_of(config, key);
  if (!all) return all.error();
  for (const auto& command : *all)
    if (const auto reply = to.query_json(command.json()); !reply)
      return fail(reply.error().code, key + ": " + reply.error().detail);
  return ok();
}

}  // namespace muster::instances::vms
