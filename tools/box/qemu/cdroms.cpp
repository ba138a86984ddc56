#include "tools/box/qemu/cdroms.hpp"

#include "actors/host/qemu/agent_messages.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/box/nic_text.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"
#include "tools/box/files/template_files.hpp"
#include "tools/box/qemu/agent_installer.hpp"
#include "tools/box/qemu/shares.hpp"

#include <archive.h>
#include <archive_entry.h>

#include <algorithm>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

status write_cdrom(const std::string& path, const char* label, const string_map& files) {
  const std::unique_ptr<archive, int (*)(archive*)> out(archive_write_new(), archive_write_free);
  archive_write_set_format_iso9660(out.get());
  archive_write_set_option(out.get(), "iso9660", "volume-id", label);
  bool is_good = archive_write_open_filename(out.get(), path.c_str()) == ARCHIVE_OK;
  for (const auto& [name, content] : files) {
    const std::unique_ptr<archive_entry, void (*)(archive_entry*)> entry(archive_entry_new(),
                                                                         archive_entry_free);
    archive_entry_set_pathname(entry.get(), name.c_str());
    archive_entry_set_mode(entry.get(), AE_IFREG | 0500);
    archive_entry_set_nlink(entry.get(), 1);
    archive_entry_set_size(entry.get(), static_cast<la_int64_t>(content.size()));
    is_good = is_good && archive_write_header(out.get(), entry.get()) == ARCHIVE_OK &&
              archive_write_data(out.get(), content.data(), content.size()) >= 0;
  }
  if (is_good && archive_write_close(out.get()) == ARCHIVE_OK) return ok();
  const char* why = archive_error_string(out.get());
  return fail(errc::refused, "cannot write " + path + ": " + (why ? why : "unknown error"));
}

/// Cloud images have a template for cloud-init's seed, with the VM's name as instance id. That id
/// would replace the CD-ROM's at the second boot, and cloud-init would set the guest up again.
void use_instance_id(const virtual_machine& c, rendered_file& f) {
  if (f.path.find("var/lib/cloud/seed/") == f.path.npos || !f.path.ends_with("/meta-data")) return;
  if (const auto at = ("\n" + f.text).find("\ninstance-id:"); at != f.text.npos)
    f.text.replace(at, f.text.find('\n', at) - at,
                   "instance-id: " + value_in(c.config, "volatile.cloud-init.instance-id"));
}

status make_agent_cdrom(const virtual_machine& c, const hardware& of, const std::string& path) {
  constexpr std::size_t program_bytes_max = 40U << 20;  // guests have 50 MB of space for the agent
  auto program = storage::read_file(agent_program(), program_bytes_max);
  MUSTER_TRY(program);
  const auto files = render_templates(c);
  MUSTER_TRY(files);
  std::vector<std::string> words{c.uuid + " " + std::to_string(wall_ms())};
  for (auto f : *files) {
    std::erase(f.text, '\0');
    use_instance_id(c, f);
    words.insert(words.end(), {"/" + f.path, f.create_only ? "new" : "", std::to_string(f.uid),
                               std::to_string(f.gid), std::to_string(f.mode), f.text});
  }
  std::vector<std::string> nics;
  if (units::is_true(value_in(c.config, "agent.nic_config")))
    for (const auto& n : c.nics)
      nics.insert(nics.end(), {text_rules::lower(n.hwaddr), n.name.empty() ? n.device : n.name,
                               nic_text::format(n.mtu ? n.mtu : n.bridge_mtu)});
  return write_cdrom(path, "incus-agent",
                     {{"incus-agent", *std::move(program)},
                      {"install.sh", agent_installer},
                      {nic_settings_name, encode_strings(nics)},
                      {first_files_name, encode_strings(words)},
                      {first_mounts_name, mount_request(of.devices)}});
}

status make_cloud_init_cdrom(const virtual_machine& c, const std::string& path) {
  string_map files;
  files["meta-data"] = "instance-id: " + value_in(c.config, "volatile.cloud-init.instance-id") +
                       "\nlocal-hostname: " + c.host_name + "\n" +
                       value_in(c.config, "user.meta-data") + "\n";
  for (const std::string name : {"user-data", "vendor-data", "network-config"}) {
    auto text = value_in(c.config, "cloud-init." + name);
    if (text.empty()) text = value_in(c.config, "user." + name);
    if (text.empty() && name != "network-config") text = "#cloud-config\n{}\n";
    if (!text.empty()) files[name] = text;
  }
  return write_cdrom(path, "cidata", files);
}

}  // namespace

std::string agent_program() {
  std::error_code none;
  const auto path =
      std::filesystem::read_symlink("/proc/self/exe", none).parent_path() / "muster-agent";
  return path_exists(path) ? path.string() : "";
}

std::string cdrom_path(const std::string& directory, const std::string& name) {
  return directory + name + ".iso";
}

status make_cdroms(const virtual_machine& c, const hardware& of, const std::string& directory) {
  auto made = of.devices.contains(agent_part)
                  ? make_agent_cdrom(c, of, cdrom_path(directory, agent_part))
                  : ok();
  if (!made || !of.devices.contains(cloud_init_part)) return made;
  return make_cloud_init_cdrom(c, cdrom_path(directory, cloud_init_part));
}

result<int> open_config_share(const virtual_machine& c, const std::string& directory) {
  constexpr mode_t for_qemu = 0550;
  const auto path = directory + "/config";
  ::mkdir(path.c_str(), for_qemu);
  storage::descriptor share(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (share.fd < 0 || ::fchown(share.fd, 0, user_of(c.id)) != 0)
    return errno_failure("create " + path);
  const auto cdrom = cdrom_path(directory, agent_part);
  if (!path_exists(cdrom)) return std::exchange(share.fd, -1);
  const std::unique_ptr<archive, int (*)(archive*)> in(archive_read_new(), archive_read_free);
  archive_read_support_format_iso9660(in.get());
  int state = archive_read_open_filename(in.get(), cdrom.c_str(), 64U << 10);
  for (archive_entry* entry = nullptr;
       state == ARCHIVE_OK && (state = archive_read_next_header(in.get(), &entry)) == ARCHIVE_OK;) {
    if (archive_entry_filetype(entry) != AE_IFREG) continue;
    const auto name = std::filesystem::path(archive_entry_pathname(entry)).filename();
    const storage::descriptor file(
        ::openat(share.fd, name.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, for_qemu));
    if (file.fd < 0 || ::fchown(file.fd, 0, user_of(c.id)) != 0)
      return errno_failure("write to " + path);
    state = archive_read_data_into_fd(in.get(), file.fd);
  }
  if (state != ARCHIVE_EOF) return errno_failure("unpack " + cdrom);
  return std::exchange(share.fd, -1);
}

}  // namespace muster::instances::vms
