#include "actors/host/link_settings.hpp"

#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

namespace muster::host {

namespace {

struct connector {
  unsigned port;
  unsigned mode_bit;
  const char* name;
};

constexpr connector connectors[]{{PORT_TP, ETHTOOL_LINK_MODE_TP_BIT, "twisted pair"},
                                 {PORT_AUI, ETHTOOL_LINK_MODE_AUI_BIT, "AUI"},
                                 {PORT_MII, ETHTOOL_LINK_MODE_MII_BIT, "media-independent"},
                                 {PORT_FIBRE, ETHTOOL_LINK_MODE_FIBRE_BIT, "fibre"},
                                 {PORT_BNC, ETHTOOL_LINK_MODE_BNC_BIT, "BNC"}};

/// The kernel counts the 32-bit words of a mask of link modes in a signed byte.
constexpr std::size_t mask_words_max = INT8_MAX;

bool call_ethtool(const std::string& interface, void* command) {
  ifreq query{};
  interface.copy(query.ifr_name, IFNAMSIZ - 1);
  query.ifr_data = static_cast<char*>(command);
  const storage::descriptor any(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return ::ioctl(any.fd, SIOCETHTOOL, &query) == 0;
}

/// Returns the name of each bit in a mask of link modes.
std::vector<std::string> link_mode_names(const std::string& interface) {
  std::vector<char> buffer(sizeof(ethtool_gstrings) + mask_words_max * 32 * ETH_GSTRING_LEN);
  auto& strings = *reinterpret_cast<ethtool_gstrings*>(buffer.data());
  strings.cmd = ETHTOOL_GSTRINGS;
  strings.string_set = ETH_SS_LINK_MODES;
  std::vector<std::string> names;
  if (call_ethtool(interface, &strings))
    for (std::size_t n = 0; n < strings.len; ++n)
      names.emplace_back(&buffer[sizeof strings + n * ETH_GSTRING_LEN]);
  return names;
}

}  // namespace

link_settings link_settings_of(const std::string& interface) {
  std::vector<char> buffer(sizeof(ethtool_link_settings) +
                           3 * mask_words_max * sizeof(std::uint32_t));
  auto& link = *reinterpret_cast<ethtool_link_settings*>(buffer.data());
  link.cmd = ETHTOOL_GLINKSETTINGS;
  // The first call returns only the negated size of the masks.
  if (!call_ethtool(interface, &link)) return {};
  link.link_mode_masks_nwords = static_cast<std::int8_t>(-link.link_mode_masks_nwords);
  if (!call_ethtool(interface, &link)) return {};

  const auto supports = [&](std::size_t bit) {
    return (link.link_mode_masks[bit / 32] >> bit % 32 & 1) != 0;
  };
  link_settings found;
  found.has_auto_negotiation = link.autoneg == AUTONEG_ENABLE;
  found.transceiver_type = link.transceiver == XCVR_INTERNAL ? "internal" : "external";
  found.port_type = link.port == PORT_DA ? "direct attach" : "other";
  for (const auto& one : connectors) {
    if (one.port == link.port) found.port_type = one.name;
    if (supports(one.mode_bit)) found.supported_ports.emplace_back(one.name);
  }
  const auto names = link_mode_names(interface);
  for (std::size_t bit = 0; bit < names.size(); ++bit)
    if (supports(bit) && names[bit].find("base") != std::string::npos)
      found.supported_modes.push_back(names[bit]);
  return found;
}

}  // namespace muster::host
