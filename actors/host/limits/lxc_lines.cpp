#include "actors/host/limits/lxc_lines.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <array>

namespace muster::instances {

namespace {

using std::string_view;

constexpr string_view of_limits = "limits.kernel.";
constexpr string_view of_sysctl = "linux.sysctl.";
constexpr string_view to_sysctl = "lxc.sysctl.";

/// What muster sets itself and counts on, with all that is behind a dot, and what to use instead.
struct kept_key {
  string_view name;
  string_view instead;
};
constexpr kept_key kept[]{{"lxc.log", ""},
                          {"lxc.logfile", ""},
                          {"lxc.loglevel", ""},
                          {"lxc.syslog", ""},
                          {"lxc.ephemeral", ""},
                          {"lxc.console", ""},
                          {"lxc.rootfs", ""},
                          {"lxc.uts", ""},
                          {"lxc.utsname", ""},
                          {"lxc.monitor", ""},
                          {"lxc.cgroup.dir", ""},
                          {"lxc.cgroup.relative", ""},
                          {"lxc.idmap", "security.privileged"},
                          {"lxc.id_map", "security.privileged"},
                          {"lxc.include", "the contents of that file"},
                          {"lxc.net", "a device of type nic"},
                          {"lxc.network", "a device of type nic"},
                          {"lxc.prlimit", "limits.kernel.*"}};

bool is_in(string_view key, string_view name) {
  return key.starts_with(name) && (key.size() == name.size() || key[name.size()] == '.');
}

/// Only root of the server may set it, from outside: the kernel keeps the container's from some,
/// and a privileged one sees those that it shares with the server to read only.
bool is_set_from_outside(string_view name, bool is_privileged) {
  return name == "kernel.domainname" || (is_privileged && !name.starts_with("net."));
}

string_view without_blanks(string_view text) {
  constexpr string_view blank = " \t\r";
  const auto first = text.find_first_not_of(blank);
  if (first == string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(blank) - first + 1);
}

}  // namespace

bool is_process_limit(string_view name) {
  constexpr std::array<string_view, 16> all{
      "as",   "core",   "cpu",   "data", "fsize",  "locks",      "memlock", "msgqueue",
      "nice", "nofile", "nproc", "rss",  "rtprio", "sigpending", "stack",   "rttime"};
  return std::find(all.begin(), all.end(), name) != all.end();
}

bool is_own_sysctl(string_view name) {
  constexpr std::array<string_view, 9> kernel{
      "kernel.domainname", "kernel.msgmax", "kernel.msgmnb", "kernel.msgmni",         "kernel.sem",
      "kernel.shmall",     "kernel.shmmax", "kernel.shmmni", "kernel.shm_rmid_forced"};
  if (name.find('/') != string_view::npos || name.find("..") != string_view::npos) return false;
  return name.starts_with("net.") || name.starts_with("fs.mqueue.") ||
         std::find(kernel.begin(), kernel.end(), name) != kernel.end();
}

bool is_plain_sysctl(string_view name, string_view value) {
  constexpr string_view plain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._- \t";
  return name.find_first_not_of(plain) == string_view::npos &&
         value.find_first_not_of(plain) == string_view::npos;
}

result<lxc_lines> raw_lines(string_view text) {
  lxc_lines all;
  for (std::size_t at = 0; at <= text.size();) {
    const auto line = without_blanks(text.substr(at, text.find('\n', at) - at));
    at = std::min(text.find('\n', at), text.size()) + 1;
    if (line.empty() || line.front() == '#') continue;
    const auto equals = line.find('=');
    if (equals == string_view::npos)
      return fail(errc::bad_request, "Invalid raw.lxc line: " + std::string(line.substr(0, 100)));
    auto key = text_rules::lower(without_blanks(line.substr(0, equals)));
    for (const auto& one : kept)
      if (is_in(key, one.name))
        return fail(errc::bad_request,
                    "Setting " + key + " is not allowed in raw.lxc" +
                        (one.instead.empty() ? "" : ": use " + std::string(one.instead)));
    all.emplace_back(std::move(key), without_blanks(line.substr(equals + 1)));
  }
  return all;
}

string_map sysctls_set_by_host(const string_map& config) {
  string_map all;
  const bool is_privileged = units::is_true(value_in(config, "security.privileged"));
  for (const auto& [key, value] : config)
    if (const auto name = key.substr(std::min(key.size(), of_sysctl.size()));
        key.starts_with(of_sysctl) && !value.empty() && is_own_sysctl(name) &&
        is_set_from_outside(name, is_privileged))
      all[name] = value;
  return all;
}

lxc_lines lines_of(const string_map& config) {
  lxc_lines all;
  const auto each = [&](string_view prefix, const char* to, bool (*is_good)(string_view)) {
    for (auto at = config.lower_bound(std::string(prefix));
         at != config.end() && at->first.starts_with(prefix); ++at)
      if (const auto name = at->first.substr(prefix.size()); is_good(name) && !at->second.empty())
        all.emplace_back(to + name, at->second);
  };
  each(of_limits, "lxc.prlimit.", is_process_limit);
  each(of_sysctl, to_sysctl.data(), is_own_sysctl);
  for (const auto& [name, value] : sysctls_set_by_host(config))
    std::erase(all, std::pair{std::string(to_sysctl) + name, value});
  // Without mounts of proc and sys that nothing covers, nobody can make new ones in there.
  if (units::is_true(value_in(config, "security.nesting"))) {
    all.emplace_back("lxc.mount.entry", "proc dev/.lxc/proc proc create=dir,optional 0 0");
    all.emplace_back("lxc.mount.entry", "sys dev/.lxc/sys sysfs create=dir,optional 0 0");
  }
  if (auto raw = raw_lines(value_in(config, "raw.lxc")))
    all.insert(all.end(), raw->begin(), raw->end());
  return all;
}

}  // namespace muster::instances
