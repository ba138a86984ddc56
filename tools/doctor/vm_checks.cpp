#include "tools/doctor/vm_checks.hpp"

#include "actors/node/secrets.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/image_writer.hpp"
#include "tools/adopt/import_plan.hpp"

#include <csignal>
#include <sys/mman.h>
#include <thread>

namespace muster::doctor {

namespace {

using namespace std::chrono_literals;

/// The guest is a boot sector. It prints "S" on the serial port, and then "#" after each read of
/// its disk, or "E" if the read fails.
constexpr unsigned char guest_code[]{
    0x31, 0xc0, 0x8e, 0xc0, 0xfb,        // xor ax, ax; mov es, ax; sti
    0xb0, 'S',                           // mov al, 'S'
    0xba, 0xf8, 0x03, 0xee,              // print: mov dx, 0x3f8; out dx, al
    0xf4, 0xf4, 0xf4, 0xf4,              // hlt, for four timer ticks
    0xb8, 0x01, 0x02, 0xbb, 0x00, 0x80,  // mov ax, 0x201; mov bx, 0x8000
    0xb9, 0x01, 0x00, 0xba, 0x80, 0x00,  // mov cx, 1; mov dx, 0x80
    0xcd, 0x13,                          // int 0x13
    0xb0, '#',  0x73, 0xe6,              // mov al, '#'; jnc print
    0xb0, 'E',  0xeb, 0xe2,              // mov al, 'E'; jmp print
};

volatile std::sig_atomic_t is_interrupted = 0;

class test_vm {
public:
  explicit test_vm(const adopt::api_server& api) : api_(api) {}

  [[nodiscard]] status create(const std::string& member, const std::string& pool) const {
    std::string disk(std::begin(guest_code), std::end(guest_code));
    disk.resize(510);
    disk.append("\x55\xaa").resize(1U << 20);
    const adopt::import_plan plan{
        name,
        machine_type,
        "Created by muster doctor --vm",
        {{"limits.cpu", "2"},
         {"limits.memory", "256MiB"},
         {"boot.autostart", "false"},
         {"cluster.replicas", "0"}},
        {{"root", {{"type", "disk"}, {"path", "/"}, {"pool", pool}, {"size", "16MiB"}}},
         {"eth0", {{"type", "nic"}, {"nictype", "p2p"}}}}};
    return api_.upload("/1.0/instances" + target(member), [&](int to) -> status {
      auto out = storage::image_writer::begin(to, "lz4");
      MUSTER_TRY(out);
      MUSTER_TRY(out->add_file("backup/index.yaml", adopt::index_of(plan)));
      MUSTER_TRY(out->add_file("backup/virtual-machine.img", disk));
      return out->finish();
    });
  }

  /// Uses the defaults of a VM: secure boot and the host's CPU.
  [[nodiscard]] status boot_uefi() const {
    MUSTER_TRY(change_state("start"));
    const auto seen = await_console("BdsDxe");
    const auto stopped = change_state("stop");
    MUSTER_TRY(seen);
    return stopped;
  }

  [[nodiscard]] status boot_guest() const {
    MUSTER_TRY(api_.request_and_wait(
        "PATCH", url_, R"({"config":{"security.csm":"true","migration.stateful":"true"}})"));
    MUSTER_TRY(change_state("start"));
    MUSTER_TRY(await_console("S##"));
    return ok();
  }

  [[nodiscard]] status move_live(const std::string& member) const {
    const auto moved =
        api_.request_and_wait("POST", url_ + target(member), R"({"migration":true,"live":true})");
    const auto seen = moved ? await_console("####") : moved.error();
    MUSTER_TRY(seen);
    return seen->find_first_of("SE") == std::string::npos
               ? ok()
               : fail(errc::refused, "the guest has rebooted, or cannot read its disk");
  }

  [[nodiscard]] result<json_object> state() const { return api_.show(url_ + "/state"); }

  [[nodiscard]] status remove() const {
    ignore_error(change_state("stop"), "the VM may not be running");
    auto done = api_.request_and_wait("DELETE", url_);
    return done || done.error().code == errc::not_found ? ok() : done;
  }

  const std::string name = "muster-doctor-" + node::random_hex(6);

private:
  static std::string target(const std::string& member) {
    return member.empty() ? "" : "?target=" + text_rules::percent_encode(member);
  }

  [[nodiscard]] status change_state(const std::string& action) const {
    return api_.request_and_wait("PUT", url_ + "/state",
                                 R"({"force":true,"action":")" + action + "\"}");
  }

  [[nodiscard]] result<std::string> await_console(const char* wanted) const {
    for (const auto end = std::chrono::steady_clock::now() + 120s;
         std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(250ms)) {
      if (is_interrupted != 0) return fail(errc::refused, "the check was interrupted");
      const storage::descriptor log(::memfd_create("console", MFD_CLOEXEC));
      MUSTER_TRY(api_.download(url_ + "/console", log.fd));
      std::string text(64U << 10, '\0');
      text.resize(storage::read_at(log.fd, 0, text.data(), text.size()).value_or(0));
      if (text.find(wanted) != text.npos) return text;
    }
    return fail(errc::timed_out,
                "the expected output did not appear on the serial console within 120 s");
  }

  const adopt::api_server& api_;
  const std::string url_ = "/1.0/instances/" + name;
};

class vm_checkup {
public:
  vm_checkup(const adopt::api_server& api, std::string pool) : api_(api), pool_(std::move(pool)) {}

  /// @param members one empty name for a server that is not clustered
  findings run(const std::vector<std::string>& members) {
    std::vector<std::string> able;
    for (const auto& member : members)
      with_vm(member, [&](const test_vm& vm) {
        if (report("vm.uefi", member, "starting UEFI with secure boot", vm.boot_uefi()))
          able.push_back(member);
      });
    for (std::size_t n = 0; n < able.size(); ++n)
      with_vm(able[n], [&](const test_vm& vm) {
        if (!report("vm.boot", able[n], "booting a guest that reads its disk", vm.boot_guest()))
          return;
        report_hardware(able[n], vm.state());
        if (const auto& next = able[(n + 1) % able.size()]; next != able[n])
          report("vm.move", able[n], "a live move to " + next, vm.move_live(next));
        else
          add(level::unchecked, "vm.move", next, "a live move needs a second member that runs VMs");
      });
    if (is_interrupted != 0)
      all_.push_back({level::error, "vm.cluster", "the check was interrupted"});
    return all_;
  }

private:
  void add(level severity, const char* check, const std::string& member, const std::string& text,
           const std::string& fix = {}) {
    all_.push_back({severity, check, member.empty() ? text : member + ": " + text, fix});
  }

  bool report(const char* check, const std::string& member, const std::string& what,
              const status& how) {
    add(how ? level::ok : level::error, check, member,
        what + (how ? " works" : " fails: " + how.error().detail));
    return how.ok();
  }

  void with_vm(const std::string& member, const std::function<void(const test_vm&)>& work) {
    if (is_interrupted != 0) return;
    const test_vm vm(api_);
    if (const auto made = vm.create(member, pool_))
      work(vm);
    else
      report("vm.create", member, "creating a VM", made);
    if (const auto gone = vm.remove(); !gone)
      add(level::warning, "vm.cleanup", member, "the test VM remains: " + gone.error().detail,
          "incus delete --force " + vm.name);
  }

  void report_hardware(const std::string& member, const result<json_object>& state) {
    if (!state || !state->has("hardware"))
      return add(level::unchecked, "vm.kvm", member,
                 "the member does not report the VM's hardware");
    const auto has = state->object("hardware");
    const bool has_kvm = has.text("accelerator") == "kvm";
    add(has_kvm ? level::ok : level::note, "vm.kvm", member,
        (has_kvm ? "KVM, " : "emulated and therefore slow, ") + has.text("machine") + ", CPU " +
            has.text("cpu"));
    for (const auto& [check, name, fast] :
         {std::tuple{"vm.disk", "root", "io_uring"}, {"vm.network", "eth0", "vhost-net"}}) {
      const auto device = has.object("devices").object(name);
      const bool is_fast = device.text("engine") == fast;
      add(is_fast ? level::ok : level::note, check, member,
          fast + std::string(is_fast ? " is in use, " : " is not available, ") +
              std::to_string(device.number("queues")) + " queues" +
              (device.flag("io_thread") ? ", I/O thread" : ""));
    }
  }

  const adopt::api_server& api_;
  const std::string pool_;
  findings all_;
};

/// A VM in a shared pool cannot move live.
result<std::string> local_pool_of(const adopt::api_server& api) {
  const auto pools = api.list("/1.0/storage-pools");
  MUSTER_TRY(pools);
  std::string chosen;
  for (const auto& pool : *pools)
    if (const auto driver = pool.text("driver");
        !driver.starts_with("ceph") && pool.text("status") == "Created" && chosen != "default")
      chosen = pool.text("name");
  if (chosen.empty())
    return fail(errc::not_found, "the test VM needs a storage pool that is not shared");
  return chosen;
}

}  // namespace

findings check_vms(const std::string& data_dir) {
  const adopt::api_server api{data_dir + paths::unix_socket};
  const auto pool = local_pool_of(api);
  const auto cluster = pool ? api.show("/1.0/cluster") : pool.error();
  const auto members = !cluster                   ? cluster.error()
                       : cluster->flag("enabled") ? api.list("/1.0/cluster/members")
                                                  : std::vector<json_object>{};
  if (!members) return {{level::error, "vm.cluster", members.error().detail}};
  findings all;
  std::vector<std::string> names(members->empty() ? 1 : 0);
  for (const auto& m : *members) {
    const auto name = m.text("server_name");
    if (m.flag("witness") || m.text("architecture") != architectures::of_virtual_machines)
      all.push_back(
          {level::note, "vm.create", name + ": is a witness or not x86_64, and runs no VMs"});
    else if (m.text("status") != "Online")
      all.push_back({level::warning, "vm.create",
                     name + ": was not checked, because its status is " + m.text("status")});
    else
      names.push_back(name);
  }
  // The first signal ends the checks after the test VM has been deleted.
  for (const int number : {SIGINT, SIGTERM, SIGHUP})
    (void)std::signal(number, [](int received) {
      is_interrupted = 1;
      (void)std::signal(received, SIG_DFL);
    });
  for (auto& one : vm_checkup(api, *pool).run(names)) all.push_back(std::move(one));
  return all;
}

}  // namespace muster::doctor
