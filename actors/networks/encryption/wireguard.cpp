#include "actors/networks/encryption/wireguard.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/networks/encryption/key_pair.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/identity.hpp"

#include <filesystem>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::networks {

namespace {

constexpr auto interface_looked_at_every = std::chrono::seconds(2);
/// Room for the largest `bridge.mtu`. What is too large for a link travels in fragments.
constexpr const char* wireguard_mtu = "16500";

}  // namespace

wireguard::wireguard(std::string data_dir)
    : data_dir_(std::move(data_dir)),
      folder_(data_dir_ + "/networks/.wireguard"),
      name_("muw" + sha256_hex(data_dir_).substr(0, 10)) {}

status wireguard::make_space() const {
  if (instances::is_network(space())) return ok();
  ::mkdir(folder_.c_str(), 0700);
  if (auto there = storage::write_passing_file(space(), {}); !there) return there;
  return instances::run({"unshare", "--net=" + space(), "true"});
}

/// Among the server's own interfaces, where its socket stays. A kernel without WireGuard has a
/// program do the work, which ends with its interface.
status wireguard::make_interface() const {
  if (!instances::is_link(name_) &&
      !instances::run({"ip", "link", "add", "dev", name_, "type", "wireguard"}))
    if (auto begun = instances::run_program({"wireguard-go", name_}, std::chrono::seconds(10),
                                            "wireguard-go");
        !begun)
      return fail(errc::refused, "the kernel has no WireGuard, and " + begun.error().detail);
  // The program answers once it has found its interface, which must not leave before.
  if (auto runs = instances::run({"wg", "show", name_, "listen-port"}); !runs) return runs;
  return instances::run({"ip", "link", "set", "dev", name_, "netns", space()});
}

status wireguard::tell(const std::string& text, const mesh_peer& here) const {
  const auto file = folder_ + "/peers";
  if (auto written = storage::write_passing_file(file, text); !written) return written;
  auto done = ok();
  for (const auto& command : std::vector<instances::command_words>{
           {"ip", "addr", "replace", within_wireguard(here).address + "/8", "dev", name_},
           {"ip", "link", "set", "dev", name_, "mtu", wireguard_mtu, "up"},
           {"wg", "syncconf", name_, file}})
    if (done) done = instances::run_in(space(), command);
  ::unlink(file.c_str());
  if (done) return done;
  return fail(errc::refused, "WireGuard, which needs UDP port " +
                                 std::to_string(wireguard_port(here)) +
                                 " for itself: " + done.error().detail);
}

status wireguard::open(const acting_member& me, const std::vector<mesh_peer>& members,
                       const mesh_peer& here) {
  if (auto there = make_space(); !there) return there;
  if (!instances::has_program("wg"))
    return fail(errc::refused,
                "the program wg is missing: install the Debian package wireguard-tools");
  const auto now = std::chrono::steady_clock::now();
  if (told_.empty() || now - looked_at_ >= interface_looked_at_every) {
    looked_at_ = now;
    if (!instances::run_in(space(), {"ip", "link", "show", "dev", name_})) {
      told_.clear();
      if (auto made = make_interface(); !made) return made;
    }
  }
  const auto keys = key_pair_of(data_dir_, me.cluster);
  if (!keys) return keys.error();
  auto text = wireguard_text(me.view->all<network>(), members, here, keys->secret);
  if (text == told_) return ok();
  auto done = tell(text, here);
  if (done) told_ = std::move(text);
  return done;
}

void wireguard::close() {
  told_.clear();
  std::error_code ignored;
  if (!std::filesystem::exists(folder_, ignored)) return;
  (void)instances::run_in(space(), {"ip", "link", "del", "dev", name_}).ok();
  ::umount2(space().c_str(), MNT_DETACH);
  std::filesystem::remove_all(folder_, ignored);
}

}  // namespace muster::networks
