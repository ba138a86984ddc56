#include "tools/box/qemu/cpu_probe.hpp"

#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/child_process.hpp"

#include <algorithm>
#include <filesystem>
#include <set>

namespace muster::instances::vms {

namespace {

string_map nearly_usable_models(const result<json_object>& definitions) {
  constexpr std::size_t missing_max = 16;
  string_map all;
  for (const auto& model : list_of(definitions)) {
    const auto listed = model.list("unavailable-features").value_or(std::vector<std::string>{});
    const std::set missing(listed.begin(), listed.end());
    if (missing.size() > missing_max) continue;
    auto& text = all[model.text("name")];
    for (const auto& flag : missing)
      text += (text.empty() ? "" : ",") + (flag.empty() ? "unnamed" : flag);
  }
  return all;
}

status print_cpu_of(qmp qemu) {
  // With KVM, "max" is the host's CPU without the features that prevent a migration.
  const auto host = qemu.query("query-cpu-model-expansion",
                               {{"type", "static"}, argument::object("model", {{"name", "max"}})});
  const auto definitions = host ? qemu.query("query-cpu-definitions") : host;
  MUSTER_TRY(definitions);
  const auto properties = host->object("return").object("model").object("props");
  auto flags = properties.names();
  std::erase_if(flags, [&](const std::string& name) { return !properties.flag(name); });
  std::sort(flags.begin(), flags.end());
  json_writer w;
  w.begin_object().field("vendor", properties.text("vendor")).field("flags", flags);
  w.field("models", nearly_usable_models(definitions)).end_object();
  return storage::write_all(STDOUT_FILENO, w.text()) ? ok() : errno_failure("report the CPU");
}

}  // namespace

status print_host_cpu(const std::string& accelerator) {
  std::string directory = "/run/muster-cpu.XXXXXX";
  if (!::mkdtemp(directory.data())) return errno_failure("create a directory in /run");
  const auto listens = listen_on_unix_socket(directory, "qmp");
  const auto become_qemu = [&] {
    exec_unprivileged({qemu_program, "-S", "-nodefaults", "-no-user-config", "-display", "none",
                       "-machine", pinned_machine_type, "-accel", accelerator, "-chardev",
                       "socket,id=qmp,fd=3,server=on,wait=off", "-mon", "mode=control,chardev=qmp"},
                      user_of({}), {*listens});
  };
  auto child = listens ? child_process::start(become_qemu) : child_process();
  if (listens) ::close(*listens);
  auto done = child ? print_cpu_of(qmp(directory)) : errno_failure("start QEMU");
  child.kill_and_reap();
  std::error_code ignored;
  std::filesystem::remove_all(directory, ignored);
  return done;
}

}  // namespace muster::instances::vms
