#include "tools/box/oci/application_start.hpp"

#include "actors/host/limits/user_ids.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/instances/output_log.hpp"
#include "tools/box/devices/disks.hpp"
#include "tools/box/files/file_server.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// The host path of tini, which runs as PID 1 of an application container. tini forwards signals
/// and reaps orphans, which an ordinary program does not.
constexpr const char* tini_here = "/usr/bin/tini-static";
constexpr const char* tini_inside = "dev/.init";

bool is_init_system(const std::string& program) {
  constexpr std::array all{"/init", "/sbin/init", "/s6-init", "/usr/bin/init"};
  return std::find(all.begin(), all.end(), program) != all.end();
}

std::string resolver_text(const string_map& config) {
  const auto said = [&](const char* key, const char* of_network) {
    auto all = units::words(value_in(config, key));
    for (auto& one : units::words(value_in(config, of_network)))
      if (std::ranges::count(all, one) == 0) all.push_back(std::move(one));
    return all;
  };
  std::string text;
  for (const auto& server : said("oci.dns.nameservers", dhcp_name_servers_key))
    text += "nameserver " + server + "\n";
  auto domains = said("oci.dns.search", dhcp_search_key);
  if (const auto own = value_in(config, "oci.dns.domain"); !own.empty())
    domains.insert(domains.begin(), own);
  for (const auto& domain : domains)
    text += (&domain == &domains.front() ? "search " : " ") + domain;
  return text + (domains.empty() ? "" : "\n");
}

/// Returns whether the variable could influence liblxc's hooks, which get the container's
/// environment but run in the host's file system.
bool affects_hooks(const std::string& name, std::string value) {
  if (name == "PATH" || name == "LD_LIBRARY_PATH") {
    std::replace(value.begin(), value.end(), ':', ',');
    const auto directories = units::list(value);
    return (value + ",").find(",,") != std::string::npos || value.starts_with(',') ||
           std::any_of(directories.begin(), directories.end(), [](const std::string& one) {
             constexpr std::array usual{"/usr/local/", "/usr/bin", "/usr/sbin",
                                        "/bin",        "/sbin",    "/opt/"};
             return one.find_first_of(";$ ") != std::string::npos ||
                    one.find("..") != std::string::npos ||
                    std::none_of(usual.begin(), usual.end(),
                                 [&](auto at) { return one.starts_with(at); });
           });
  }
  constexpr std::array starts{"LD_",    "BASH",    "SHELLOPTS", "PS4", "GCONV_",
                              "GLIBC_", "LOCPATH", "LXC_",      "NVC_"};
  return name == "ENV" ||
         std::any_of(starts.begin(), starts.end(), [&](auto s) { return name.starts_with(s); });
}

status check_environment(const string_map& config) {
  constexpr std::string_view start = "environment.";
  if (!units::is_true(value_in(config, "nvidia.runtime")) &&
      value_in(config, "raw.lxc").find("lxc.hook.") == std::string::npos)
    return ok();
  for (const auto& [key, value] : config)
    if (key.starts_with(start) && affects_hooks(key.substr(start.size()), value))
      return fail(
          errc::refused,
          key + " would affect the nvidia.runtime or raw.lxc hooks that run on the host: unset it");
  return ok();
}

/// Replaces any file at `path` with the text. Write errors are ignored.
void replace_container_file(const char* path, const std::string& text) {
  if (text.empty()) return;
  ::unlink(path);
  const storage::descriptor file(::open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644));
  (void)storage::write_all(file.fd, text);
}

/// Deletes the empty mount points of files that `oci.files.*` no longer configures. Such a leftover
/// on the root disk would hide from the program that the file was unset. The mounted paths are
/// listed in the container's /etc/.oci-files for the next start.
void remove_unused_mount_points(const std::vector<configured_file>& files) {
  constexpr const char* list = "/etc/.oci-files";
  constexpr std::size_t list_bytes_max = 1U << 17;
  std::vector<std::string> paths;
  paths.reserve(files.size());
  for (const auto& file : files) paths.push_back(file.path);
  std::string listed(list_bytes_max, '\0');
  const storage::descriptor in(::open(list, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC));
  listed.resize(storage::read_at(in.fd, 0, listed.data(), listed.size()).value_or(0));
  for (const auto& path : split_command(listed).value_or(std::vector<std::string>{}))
    if (struct stat about{}; std::ranges::count(paths, path) == 0 &&
                             ::lstat(path.c_str(), &about) == 0 && about.st_mode == S_IFREG &&
                             about.st_size == 0)
      ::unlink(path.c_str());
  if (in.fd >= 0) ::unlink(list);
  replace_container_file(list, join_command(paths));
}

bool is_variable_name(const std::string& name) {
  return name.find_first_not_of(
             "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_") ==
             std::string::npos &&
         !affects_hooks(name, "");
}

/// Writes the files of `oci.files.*` to a tmpfs, so that no snapshot or image of the container
/// contains the files, and adds the liblxc configuration lines that mount the files. The tmpfs is
/// unmounted together with the container's disks.
status add_configured_files(const container& c, const id_range& ids, lxc_lines& lines) {
  const auto files = configured_files_of(c.config);
  if (!files || files->empty()) return files ? ok() : status(files.error());
  const auto place = container_directory(c.data_dir, c.id) + "/disks/.oci files";
  std::error_code failed;
  std::filesystem::create_directories(place, failed);
  if (::mount("tmpfs", place.c_str(), "tmpfs", MS_NODEV | MS_NOSUID, "mode=711") != 0)
    return fail(errc::refused,
                std::string("Failed to mount a tmpfs for oci.files: ") + std::strerror(errno));
  const auto owner = [&](const char* key) {
    const auto id = static_cast<unsigned>(units::number(value_in(c.config, key)).value_or(0));
    return ids.base + (ids.count == 0 || id < ids.count ? id : 0);
  };
  for (const auto& file : *files) {
    const auto path = place + "/" + file.name;
    const storage::descriptor out(
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (out.fd < 0 || !storage::write_all(out.fd, file.content) ||
        ::fchown(out.fd, owner("oci.uid"), owner("oci.gid")) != 0 ||
        ::fchmod(out.fd, file.mode) != 0)
      return fail(errc::refused,
                  "Failed to write oci.files." + file.name + ": " + std::strerror(errno));
    lines.emplace_back("lxc.mount.entry",
                       as_fstab_field(path) + " " +
                           as_fstab_field(file.path.substr(file.path.find_first_not_of('/'))) +
                           " none bind,ro,create=file 0 0");
  }
  return ok();
}

}  // namespace

result<std::vector<std::string>> first_process_of(const container& c) {
  auto words = split_command(value_in(c.config, "oci.entrypoint"));
  if (!words || words->empty())
    return fail(errc::refused,
                "the application container has no command to run: set oci.entrypoint");
  MUSTER_TRY(check_environment(c.config));
  if (!is_init_system(words->front())) {
    if (::access(tini_here, X_OK) != 0)
      return fail(errc::refused, "application containers need the Debian package tini: install it");
    words->insert(words->begin(), {std::string("/") + tini_inside, "--"});
  }
  return *std::move(words);
}

status write_hostname_and_resolver(const container& c, layout how) {
  std::string own = "127.0.1.1";
  for (const auto& n : c.nics)
    if (n.own && own == "127.0.1.1") own = n.own->host.text();
  const auto write = [&] {
    for (const char* directory : {"/etc", "/proc", "/sys", "/dev"}) ::mkdir(directory, 0755);
    replace_container_file("/etc/hostname", c.host_name + "\n");
    replace_container_file("/etc/hosts",
                           "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n" + own +
                               " " + c.host_name + "\n");
    replace_container_file("/etc/resolv.conf", resolver_text(c.config));
    if (const auto files = configured_files_of(c.config)) remove_unused_mount_points(*files);
  };
  if (how == layout::copy || ::geteuid() != 0)
    return work_inside(c, how, [&] {
      write();
      return ok();
    });
  const auto ids = take_ids(c);
  MUSTER_TRY(ids);
  return add_inside(container_directory(c.data_dir, c.id) + "/rootfs", *ids, write);
}

result<lxc_lines> application_lxc_config(const container& c, const id_range& ids) {
  const auto set = [&](const char* key, const char* otherwise) {
    const auto value = value_in(c.config, key);
    return value.empty() ? std::string(otherwise) : value;
  };
  const auto words = split_command(set("oci.entrypoint", "")).value_or(std::vector<std::string>{});
  const bool has_init = !words.empty() && is_init_system(words.front());
  const bool is_its_user = set("oci.uid", "0") == set("image.oci.uid", "0");
  const auto groups = is_its_user ? set("image.oci.groups", "") : std::string{};
  lxc_lines all{
      {"lxc.init.cwd", set("oci.cwd", "/")},
      {"lxc.init.uid", set("oci.uid", "0")},
      {"lxc.init.gid", set("oci.gid", "0")},
      {"lxc.console.buffer.size", ""},  // a buffer would overwrite the output of earlier runs
      {"lxc.console.size", std::to_string(output_file_bytes)},
      {"lxc.mount.entry",
       std::string(tini_here) + " " + tini_inside + " none bind,ro,create=file,optional 0 0"},
      {"lxc.mount.entry", "shm dev/shm tmpfs rw,nosuid,nodev,mode=1777,create=dir,optional 0 0"},
      {"lxc.sysctl.net.ipv4.ip_unprivileged_port_start", "0"},
      {"lxc.sysctl.net.ipv4.ping_group_range",
       "0 " + std::to_string(ids.count == 0 ? INT32_MAX : ids.count - 1)}};
  if (!groups.empty()) all.emplace_back("lxc.init.groups", groups);
  if (const auto signal = set("image.oci.signal", has_init ? "" : "SIGTERM"); !signal.empty())
    all.emplace_back("lxc.signal.halt", signal);
  if (!c.config.contains("environment.HOSTNAME"))
    all.emplace_back("lxc.environment", "HOSTNAME=" + c.host_name);
  for (const auto& name : units::words(set("image.oci.empty_variables", "")))
    if (is_variable_name(name) && !c.config.contains("environment." + name))
      all.emplace_back("lxc.environment", name + "=");
  MUSTER_TRY(add_configured_files(c, ids, all));
  return all;
}

}  // namespace muster::instances
