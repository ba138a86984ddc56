#include "actors/instances/devices/ends/host_end.hpp"

#include "actors/instances/devices/ends/link_commands.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <chrono>
#include <filesystem>
#include <fstream>
#include <net/if.h>
#include <thread>

namespace muster::instances {

namespace {

using namespace std::chrono_literals;
/// The kernel takes interfaces away a moment after the container that had them.
constexpr auto gone_within = 1s;
constexpr auto try_every = 10ms;

std::string about(const std::string& name, const char* what) {
  const auto text = storage::read_file("/sys/class/net/" + name + "/" + what);
  return text ? text->substr(0, text->find('\n')) : std::string{};
}

std::string end_mark(const std::string& uuid, const nic& n) {
  return "muster " + uuid + "/" + n.device;
}

bool is_there(const std::string& name) { return ::if_nametoindex(name.c_str()) != 0; }

status set(const std::string& name, const command_words& what) {
  command_words command{"ip", "link", "set", "dev", name};
  command.insert(command.end(), what.begin(), what.end());
  return run(command);
}

}  // namespace

bool is_named_here(const std::string& host_name) {
  constexpr std::string_view digits = "0123456789abcdef";
  const std::size_t at = host_name.starts_with("veth") ? 4 : 3;
  return (at == 4 || host_name.starts_with("inc")) && host_name.size() == (at == 4 ? 12 : 13) &&
         host_name.find_first_not_of(digits, at) == std::string::npos;
}

bool is_named_by_address(const std::string& host_name) {
  return is_named_here(host_name) && host_name.starts_with("inc");
}

std::string first_name(const std::string& uuid, const nic& n) {
  return is_named_here(n.host_name) ? n.host_name
                                    : "veth" + sha256_hex(end_mark(uuid, n)).substr(0, 8);
}

bool is_own_end(const std::string& uuid, const nic& n) {
  if (is_named_here(n.host_name)) return true;
  const auto mark = about(n.host_name, "ifalias");
  if (!mark.empty() || n.link.empty()) return mark == end_mark(uuid, n);
  // An earlier build has made it, and marked none.
  std::error_code none;
  const auto above =
      std::filesystem::read_symlink("/sys/class/net/" + n.host_name + "/master", none);
  return !none && above.filename() == n.link;
}

bool is_surely_own_end(const std::string& uuid, const nic& n) {
  return is_named_here(n.host_name) || about(n.host_name, "ifalias") == end_mark(uuid, n);
}

status check_name_is_free(const std::string& uuid, const nic& n) {
  if (n.type != "veth" || is_named_here(n.host_name)) return ok();
  const auto end = std::chrono::steady_clock::now() + gone_within;
  while (is_there(n.host_name)) {
    const auto mark = about(n.host_name, "ifalias");
    if (!mark.starts_with("muster ") || std::chrono::steady_clock::now() > end)
      return fail(errc::refused, "device \"" + n.device + "\": this server has an interface " +
                                     n.host_name + " already: choose another host_name");
    if (mark == end_mark(uuid, n))  // it was in a container that has ended
      (void)run({"ip", "link", "delete", "dev", n.host_name}).ok();
    else
      std::this_thread::sleep_for(try_every);
  }
  return ok();
}

void mark_end(const std::string& uuid, const nic& n) {
  if (!is_named_here(n.host_name))
    std::ofstream("/sys/class/net/" + n.host_name + "/ifalias") << end_mark(uuid, n) << std::flush;
}

status name_end(const std::string& uuid, const nic& was, const nic& n) {
  if (auto free = check_name_is_free(uuid, n); !free) return free;
  if (set(was.host_name, {"name", n.host_name})) return mark_end(uuid, n), ok();
  // Older kernels rename none that is up.
  if (auto down = set(was.host_name, {"down"}); !down) return down;
  auto named = set(was.host_name, {"name", n.host_name});
  auto up = set(named ? n.host_name : was.host_name, {"up"});
  if (named) mark_end(uuid, n);
  return named ? up : named;
}

}  // namespace muster::instances
