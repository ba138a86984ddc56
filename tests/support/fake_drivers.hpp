#pragma once
#include "actors/keeper/pools/pool_driver.hpp"

/// A storage driver that makes nothing: it remembers what was asked of it, and answers as a test
/// wants.
namespace muster::keeper {

struct fake {
  std::vector<wish> made;            ///< each call
  std::vector<std::string> removed;  ///< names
  string_map chosen;                 ///< keys that it gives its part
  std::string cannot;                ///< why calls fail; empty: they do not
};

/// @param f outlives it
inline pool_driver fake_pool(fake& f) {
  pool_driver d;
  d.name = "fake";
  d.keys = {{"size", values::size, effect::acts, secrecy::harmless, tenant_access::denied, "Size"}};
  d.make = [&f](const wish& w) -> result<string_map> {
    f.made.push_back(w);
    if (!f.cannot.empty()) return fail(errc::refused, f.cannot);
    return f.chosen;
  };
  d.remove = [&f](const wish& w) {
    f.removed.push_back(w.name);
    return f.cannot.empty() ? ok() : status(fail(errc::refused, f.cannot));
  };
  return d;
}

}  // namespace muster::keeper
