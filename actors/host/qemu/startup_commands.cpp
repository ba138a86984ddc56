#include "actors/host/qemu/startup_commands.hpp"

#include "actors/host/qemu/command_line.hpp"
#include "actors/host/qemu/confined_requests.hpp"
#include "actors/host/qemu/nvram.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>

namespace muster::instances::vms {

namespace {

/// A file in the run directory, from which the scriptlet's later stages get QEMU's configuration.
constexpr const char* setup_name = "/qemu.json";

/// Calls the scriptlet, and returns QEMU's configuration after the call.
/// @param qemu null before QEMU runs
result<std::string> call_qemu_hook(const virtual_machine& c, const base_hardware& of,
                                   const std::string& stage, const std::string& setup, qmp* qemu) {
  const auto source = value_in(c.config, "raw.qemu.scriptlet");
  if (source.empty()) return setup;
  const nvram variables(c, of, files_of(c));
  const auto image =
      firmware_variables(of).empty() ? result<std::string>(std::string{}) : variables.image();
  MUSTER_TRY(image);
  const auto after = ask_confined(
      {"hook", source, value_in(c.config, scriptlet_instance_key), stage, setup, *image}, 2,
      container_directory(c.data_dir, c.id) + run_name + "/qemu.log", qemu);
  MUSTER_TRY(after);
  const auto stored = qemu || after->back() == *image ? ok() : variables.store(after->back());
  return stored ? result<std::string>(after->front()) : stored.error();
}

}  // namespace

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

status run_startup_commands(qmp& to, const virtual_machine& c, const base_hardware& of,
                            const std::string& stage) {
  const auto key = "raw.qemu.qmp." + stage;
  const auto all = startup_commands_of(c.config, key);
  MUSTER_TRY(all);
  for (const auto& command : *all) MUSTER_TRY(to.query_json(command.json()).context(key));
  if (value_in(c.config, "raw.qemu.scriptlet").empty()) return ok();
  const auto setup =
      storage::read_file(container_directory(c.data_dir, c.id) + run_name + setup_name);
  MUSTER_TRY(setup);
  MUSTER_TRY(call_qemu_hook(c, of, stage, *setup, &to));
  return ok();
}

result<qemu_setup> customized_setup(const virtual_machine& c, const base_hardware& of) {
  const auto overrides = value_in(c.config, "raw.qemu.conf");
  auto words = arguments_for(of, c);
  if (!of.has_startup_commands || (overrides + value_in(c.config, "raw.qemu.scriptlet")).empty())
    return qemu_setup{words};
  words.resize(words.size() - of.raw.size());
  const auto first = ask_confined({"configure", json_writer().value(words).take(),
                                   json_writer().value(of.raw).take(), overrides},
                                  1);
  const auto text =
      first ? call_qemu_hook(c, of, "config", first->front(), nullptr) : first.error();
  const auto setup = text ? json_object::parse(*text) : text.error();
  MUSTER_TRY(setup);
  const auto run = container_directory(c.data_dir, c.id) + run_name;
  MUSTER_TRY(storage::write_passing_file(run + setup_name, *text));
  MUSTER_TRY(storage::write_passing_file(run + "/qemu.conf", setup->text("file")));
  return qemu_setup{setup->list("arguments").value_or(std::vector<std::string>{}),
                    setup->text("file")};
}

}  // namespace muster::instances::vms
