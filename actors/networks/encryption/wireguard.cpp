#include "actors/networks/encryption/wireguard.hpp"

#include "actors/host/net/links.hpp"
#include "actors/host/net/programs.hpp"
#include "actors/host/process/process.hpp"
#include "actors/networks/encryption/key_pair.hpp"
#include "actors/networks/encryption/wireguard_text.hpp"
#include "actors/networks/rules/overlay_addresses.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/threads/resource_lock.hpp"

#include <algorithm>
#include <filesystem>
#include <net/if.h>

namespace muster::networks {

namespace {

/// The MTU of the WireGuard interface, large enough for the largest `bridge.mtu`. Packets that are
/// too large for a physical link are fragmented.
constexpr const char* wireguard_mtu = "16500";

}  // namespace

wireguard::wireguard(std::string data_dir)
    : data_dir_(std::move(data_dir)),
      directory_(data_dir_ + paths::wireguard),
      name_("muw" + sha256_hex(data_dir_).substr(0, 10)) {}

/// Creates the WireGuard interface on the host, where its UDP socket stays, and moves it into the
/// namespace. If the kernel lacks WireGuard, wireguard-go is started, and exits when its interface
/// is deleted.
status wireguard::create_interface() const {
  if (::if_nametoindex(name_.c_str()) == 0 && !host_net::add_link({}, name_, {"type", "wireguard"}))
    if (auto started =
            host::run_program({"wireguard-go", name_}, std::chrono::seconds(10), "wireguard-go");
        !started)
      return fail(errc::refused,
                  "the kernel does not support WireGuard, and " + started.error().detail);
  // Wait until wireguard-go answers, which it does once it has found its interface. The interface
  // must not move to the namespace before that.
  MUSTER_TRY(host_net::run({}, {"wg", "show", name_, "listen-port"}));
  return host_net::set_link({}, name_, {"netns", space().file()});
}

/// Sets the interface's address and MTU, and then WireGuard's port and peers.
/// @param is_address_only leaves the port and the peers as they are
status wireguard::configure(const std::string& text, const state::member_host& self,
                            bool is_address_only) const {
  host_net::batch commands;
  commands.add({"addr", "replace", wireguard_address(self.id).text() + "/8", "dev", name_});
  commands.add({"link", "set", "dev", name_, "mtu", wireguard_mtu, "up"});
  auto done = commands.run(space());
  if (done && !is_address_only)
    done = host_net::run_with_file(space(), {"wg", "syncconf", name_}, text);
  if (done) return done;
  return fail(errc::refused,
              "Failed to configure WireGuard, which needs exclusive use of UDP port " +
                  std::to_string(self.wireguard_port()) + ": " + done.error().detail);
}

/// Returns whether the kernel or wireguard-go still has this configuration from an earlier run of
/// musterd. Setting it again would make wireguard-go reopen its socket, which loses packets.
bool wireguard::has_configuration(const std::string& text, const std::string& public_key) const {
  const auto key = host_net::output_of(space(), {"wg", "show", name_, "public-key"});
  const auto present = host_net::output_of(space(), {"wg", "showconf", name_});
  return key && *key == public_key && present && has_same_port_and_peers(*present, text);
}

status wireguard::open(const std::string& cluster, const network_model& model) {
  const storage::resource_lock one_at_a_time(storage::lock_kind::wireguard, directory_,
                                             storage::program_lock_timeout);
  MUSTER_TRY(one_at_a_time);
  MUSTER_TRY(space().create());
  if (!host::has_program("wg"))
    return fail(errc::refused,
                "the program wg is missing: install the Debian package wireguard-tools");
  const auto link = host_net::link_named(space(), name_);
  MUSTER_TRY(link);
  if (!*link || !(*link)->is_up) configured_.clear();
  if (auto made = *link ? ok() : create_interface(); !made) return made;
  // Skip the update if WireGuard was already configured from the same or a newer cluster state,
  // possibly by another network.
  if (!configured_.empty() && model.applied <= configured_at_) return ok();
  const auto self = std::find_if(model.hosts.begin(), model.hosts.end(),
                                 [&](const auto& host) { return host.id == model.self; });
  const auto keys = key_pair_of(data_dir_, cluster);
  MUSTER_TRY(keys);
  auto text = wireguard_text(model.encrypted_networks, model.hosts, *self, keys->secret);
  const bool is_inherited =
      configured_.empty() && *link && (*link)->is_up && has_configuration(text, keys->public_key);
  auto done = text == configured_ ? ok() : configure(text, *self, is_inherited);
  configured_ = done ? std::move(text) : std::string{};
  configured_at_ = model.applied;
  return done;
}

status wireguard::close(const std::function<bool()>& is_needed) {
  const storage::resource_lock one_at_a_time(storage::lock_kind::wireguard, directory_,
                                             storage::program_lock_timeout);
  MUSTER_TRY(one_at_a_time);
  std::error_code failed;
  if (!std::filesystem::exists(directory_, failed) || is_needed()) return ok();
  configured_.clear();
  if (const auto link = host_net::link_named(space(), name_); link && *link)
    MUSTER_TRY(host_net::delete_link(space(), name_));
  space().remove();
  std::filesystem::remove_all(directory_, failed);
  return ok();
}

}  // namespace muster::networks
