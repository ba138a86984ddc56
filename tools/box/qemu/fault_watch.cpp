#include "tools/box/qemu/fault_watch.hpp"

#include "actors/host/qemu/hardware_file.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "schemas/config_key.hpp"
#include "storage/disk/write_all.hpp"

#include <algorithm>
#include <set>
#include <sys/socket.h>

namespace muster::instances::vms {

namespace {

constexpr const char* status_query = "query-status";
constexpr const char* connections_query = "query-chardev";
constexpr unsigned polls_between_queries = 3;

/// Only a reset ends these run states. The last three need an option in `raw.qemu`.
bool is_dead_end(std::string_view run_state) {
  return values::is_one_of(run_state, {"internal-error", "guest-panicked", "shutdown", "watchdog"});
}

}  // namespace

void fault_watch::on_message(const json_object& message) {
  const auto event = message.text("event");
  if (event == "GUEST_PANICKED") set(vm_fault::panicked, true);
  if (event == "RESET") set(vm_fault::panicked, false);
  const auto id = message.text("id");
  if (id != status_query && id != connections_query) return;
  awaited_replies_ -= std::min(awaited_replies_, 1U);
  if (!message.has("return")) return;
  if (id == status_query)
    set(vm_fault::halted, is_dead_end(message.object("return").text("status")));
  else
    check_helpers(message);
}

void fault_watch::poll() {
  record();
  // The queries to a QEMU that is frozen must not fill the connection.
  if (++polls_ % polls_between_queries != 0 || awaited_replies_ != 0) return;
  ask(status_query);
  ask(connections_query);
}

void fault_watch::set(vm_fault which, bool is_present) {
  if (!unrecorded_.contains(which) && has_fault(run_, which) == is_present) return;
  if (is_present && !unrecorded_.contains(which) && is_crash(which))
    (void)storage::write_all(STDERR_FILENO, describe_fault(which) + "\n");
  unrecorded_[which] = is_present;
  record();
}

void fault_watch::ask(const char* command) {
  const auto text = std::string(R"({"execute":")") + command + R"(","id":")" + command + "\"}\n";
  if (::send(events_, text.data(), text.size(), MSG_DONTWAIT | MSG_NOSIGNAL) > 0)
    ++awaited_replies_;
}

/// QEMU's connection to virtiofsd or swtpm ends when that process exits.
void fault_watch::check_helpers(const json_object& reply) {
  std::set<std::string> closed;
  for (const auto& one : list_of(reply))
    if (const auto name = one.text("filename");
        name.starts_with("disconnected:") && !name.contains("server=on"))
      closed.insert(one.text("label"));
  const auto has = closed.empty() ? result<hardware>(hardware{}) : load_hardware(run_);
  if (!has) return;  // the next poll tries again
  set(vm_fault::tpm_lost, has->base.has_tpm && closed.contains("tpm"));
  set(vm_fault::share_lost, std::ranges::any_of(has->devices, [&](const auto& named) {
        const auto& [name, device] = named;
        return device.kind() == "share" && !device.is_leaving &&
               closed.contains(backend_id_of(name, device));
      }));
}

void fault_watch::record() {
  std::erase_if(unrecorded_,
                [&](const auto& one) { return set_fault(run_, one.first, one.second).ok(); });
}

}  // namespace muster::instances::vms
