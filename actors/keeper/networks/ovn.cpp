#include "actors/keeper/networks/ovn.hpp"

#include "actors/instances/box/process.hpp"
#include "actors/instances/devices/ends/link_commands.hpp"
#include "actors/instances/devices/reservations.hpp"
#include "actors/keeper/networks/bridge.hpp"
#include "actors/keeper/networks/dhcp.hpp"
#include "actors/networks/encryption/key_pair.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/tunnel_keys.hpp"
#include "storage/identity.hpp"

#include <filesystem>
#include <sys/mount.h>
#include <unistd.h>

/// A network that is the same on all members. What is here is its router on this server; the ways
/// to other members, names and rules follow the records: actors/networks.
namespace muster::keeper {

namespace {

std::string router_file(const wish& w) { return instances::router_of(w.data_dir, w.name); }

status make_router(const wish& w) {
  if (instances::is_network(router_file(w))) return ok();
  const auto file = router_file(w);
  std::error_code failed;
  std::filesystem::create_directories(std::filesystem::path(file).parent_path(), failed);
  if (failed) return fail(errc::refused, "cannot make " + file + ": " + failed.message());
  if (auto there = storage::write_passing_file(file, ""); !there) return there;
  return instances::run({"unshare", "--net=" + file, "true"});
}

/// @param in the router; else the server's own network
status say(const wish& w, const std::string& script, bool in) {
  const auto file = w.data_dir + "/networks/" + w.name + "/script";
  if (auto written = storage::write_passing_file(file, script); !written) return written;
  const instances::command_words shell{"sh", file};
  auto done = in ? instances::run_in(router_file(w), shell) : instances::run(shell);
  ::unlink(file.c_str());
  return done;
}

result<string_map> make_ovn(const wish& w) {
  if (::geteuid() != 0)
    return fail(errc::refused, "a network needs root: this server runs as an ordinary user");
  // Else an address that was another's is given to no container until that lease ends.
  if (!instances::has_program("dhcp_release"))
    return fail(errc::refused,
                "the program dhcp_release is missing: install the Debian package dnsmasq-utils");
  if (auto there = make_router(w); !there) return there.error();
  if (auto made = say(w, router_script(w), true); !made) return made.error();
  if (auto led = say(w, way_out_script(w, router_file(w)), false); !led) return led.error();
  if (w.value("ipv6.address", "none") != "none" && w.value("network") != "none") forward_v6();
  if (auto served = serve_router(w); !served) return served.error();
  if (!units::is_true(w.value(encryption_key))) return string_map{};
  const auto keys = networks::key_pair_of(w.data_dir, w.cluster);
  if (!keys) return keys.error();
  return string_map{{public_tunnel_key, keys->shown}};
}

/// Its interfaces go first: a network namespace ends some time after it is told to.
status remove_ovn(const wish& w) {
  if (::geteuid() != 0) return ok();  // it was never made
  const auto file = router_file(w);
  if (instances::is_network(router_file(w))) {
    for (const char* one : {"tun0", "out0", "gw0"})
      (void)instances::run_in(file, {"ip", "link", "del", "dev", one}).ok();
    ::umount2(file.c_str(), MNT_DETACH);
  }
  (void)instances::run({"ip", "link", "del", "dev", way_out_of(w.data_dir, w.number).name}).ok();
  end_dhcp(w);
  return ok();
}

std::string missing_of_ovn(const wish& w) {
  if (::geteuid() != 0) return {};
  if (!instances::is_network(router_file(w))) return "its router was gone";
  if (instances::dhcp_server_of(w.data_dir, w.name) == 0) return "its DHCP server had ended";
  return {};
}

/// Only what the log gives to containers: its DHCP server remembers those that are gone, too.
std::vector<lease> leases_here(const std::string& data_dir, const network& n) {
  auto all = leases_on(data_dir, n);
  std::erase_if(all, [](const lease& l) { return std::string_view(l.type) == "dynamic"; });
  return all;
}

}  // namespace

network_driver ovn_driver() {
  network_driver d;
  d.name = "ovn";
  d.keys = ovn_keys();
  d.fill = fill_ovn;
  d.check = check_ovn;
  d.since_level = levels::fourth;
  d.make = make_ovn;
  d.remove = remove_ovn;
  d.missing = missing_of_ovn;
  d.leases = leases_here;
  return d;
}

}  // namespace muster::keeper
