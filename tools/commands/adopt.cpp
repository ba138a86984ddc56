#include "schemas/basic/text_rules.hpp"
#include "schemas/keys/vm_device_models.hpp"
#include "storage/data_layout.hpp"
#include "storage/identity.hpp"
#include "tools/adopt/disk_checks.hpp"
#include "tools/adopt/file_types.hpp"
#include "tools/commands/commands.hpp"

#include <csignal>
#include <filesystem>
#include <iostream>

namespace muster::tools {

namespace {

struct adopt_options {
  adopt::adopt_context context{};
  std::string data_dir;
  std::vector<std::string> config;
  std::string certificate;
  std::string key;
};

/// Returns the import function for a source. Files are recognised by content, not by name.
result<adopt::adopter> source_of(const std::string& what) {
  namespace fs = std::filesystem;
  std::error_code none;
  if (what.starts_with("https://") || fs::is_socket(what, none) ||
      fs::is_socket(what + "/unix.socket", none))
    return adopt::adopt_server;
  if (!fs::is_regular_file(what, none) && !fs::is_block_file(what, none))
    return fail(errc::not_found,
                what + " is not a file, not the socket of a server, and not an https:// address");
  return adopt::adopter_for_file(what);
}

status run_adopt(const adopt_options& given) {
  auto with = given.context;
  with.local_server.socket = given.data_dir + paths::unix_socket;
  for (const auto& one : given.config) {
    if (one.find('=') == std::string::npos)
      return fail(errc::bad_request, "-c takes KEY=VALUE, not " + one);
    with.config[one.substr(0, one.find('='))] = one.substr(one.find('=') + 1);
  }
  if (with.what.starts_with("https://")) {
    const auto certificate = storage::read_file(given.certificate);
    const auto key = storage::read_file(given.key);
    if (!certificate || !key)
      return fail(errc::bad_request,
                  "name a certificate that the server trusts: --certificate FILE --key FILE");
    with.source_server.client = {*certificate, *key};
  }
  const auto source = source_of(with.what);
  MUSTER_TRY(source);
  MUSTER_TRY(with.local_server.show("/1.0/projects/" + text_rules::percent_encode(with.project)));
  MUSTER_TRY(adopt::check_options(with));
  if (with.is_confirmed && *source != adopt::adopt_server && *source != adopt::adopt_disk)
    MUSTER_TRY(adopt::check_gzip_checksum(with.what));
  (void)std::signal(SIGPIPE, SIG_IGN);
  auto done = (*source)(with);
  if (done)
    std::cout << (with.is_confirmed ? "The import is complete. The new instances are stopped\n"
                                    : "nothing was changed: --yes adopts it\n");
  return done;
}

}  // namespace

void add_adopt(CLI::App& app, ended& how) {
  const auto with = std::make_shared<adopt_options>();
  auto& w = with->context;
  w.project = "default";
  w.work_dir = "/var/tmp";
  auto* to = app.add_subcommand(
      "adopt", "Import a disk, an OVA, a Proxmox backup, an export, or an Incus or LXD server");
  to->add_option("WHAT", w.what,
                 "A file, or the socket, data directory or https:// address of a server")
      ->required();
  to->add_flag("--yes", w.is_confirmed, "Import now. Without this flag, only show a preview");
  to->add_option("--name", w.name, "Name the new instance");
  to->add_option("--project", w.project, "Import a file into this project")->capture_default_str();
  to->add_option("--storage", w.pool, "Put all disks into this pool");
  to->add_option("--network", w.network, "Connect all NICs to this network");
  to->add_option("--firmware", w.firmware, "Use this firmware for a VM, not the detected one")
      ->check(CLI::IsMember({"bios", "uefi"}));
  to->add_option("--bus", w.bus,
                 "Attach a VM's disks to this bus. Use sata if the guest lacks virtio drivers")
      ->check(CLI::IsMember(model_names(vm_disk_models)));
  to->add_option("--nic", w.nic_model, "Give a VM's NICs this model")
      ->check(CLI::IsMember(model_names(vm_nic_models)));
  to->add_option("-c,--config", with->config, "Set KEY=VALUE on each instance")
      ->allow_extra_args(false);
  to->add_option("--work-dir", w.work_dir, "Unpack disks in this directory")->capture_default_str();
  to->add_option("--certificate", with->certificate,
                 "Authenticate to an https:// server with this client certificate");
  to->add_option("--key", with->key, "Private key of that certificate");
  to->add_option("--fingerprint", w.source_server.fingerprint,
                 "Expect this fingerprint of the server's certificate");
  add_data_dir(to, with->data_dir);
  to->callback([with, &how] { how = end_of(run_adopt(*with)); });
}

}  // namespace muster::tools
