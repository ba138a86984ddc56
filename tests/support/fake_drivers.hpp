#pragma once
#include "actors/keeper/networks/network_driver.hpp"
#include "actors/keeper/pools/pool_driver.hpp"

/// A storage driver and a type of network that make nothing: they remember what was asked of them,
/// and answer as a test wants.
namespace muster::keeper {

struct fake {
  std::vector<wish> made;            ///< each call
  std::vector<std::string> removed;  ///< names
  string_map chosen;                 ///< keys that it gives its part
  std::string cannot;                ///< why calls fail; empty: they do not
  std::string missing;               ///< of networks: what others have taken away
  std::string kept;                  ///< of networks: what a firewall drops
  std::vector<lease> leases;         ///< of networks
};

/// @param f outlives it
template <class Driver>
Driver fake_driver(fake& f) {
  Driver d;
  d.name = "fake";
  d.keys = {{"size", values::size, effect::acts, secrecy::harmless, tenant_access::denied, "Size"}};
  d.make = [&f](const wish& w) -> result<string_map> {
    f.made.push_back(w);
    if (!f.cannot.empty()) return fail(errc::refused, f.cannot);
    f.missing.clear();
    return f.chosen;
  };
  d.remove = [&f](const wish& w) {
    f.removed.push_back(w.name);
    return f.cannot.empty() ? ok() : status(fail(errc::refused, f.cannot));
  };
  return d;
}

inline pool_driver fake_pool(fake& f) { return fake_driver<pool_driver>(f); }

inline network_driver fake_network(fake& f) {
  auto d = fake_driver<network_driver>(f);
  d.missing = [&f](const wish&) { return f.missing; };
  d.kept_from = [&f](const std::string&) { return f.kept; };
  d.leases = [&f](const std::string&, const network&) { return f.leases; };
  return d;
}

}  // namespace muster::keeper
