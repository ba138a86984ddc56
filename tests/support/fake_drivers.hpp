#pragma once
#include "actors/pools/pool_driver.hpp"

/// A fake storage driver that creates nothing: it records its calls and returns the results that
/// the test sets.
namespace muster::keeper {

struct fake_pool_state {
  std::vector<pool_request> made;    ///< the request of each call that creates or updates a pool
  std::vector<std::string> removed;  ///< the names of removed pools
  string_map chosen;                 ///< the configuration keys that the driver adds to a pool
  std::string error_text;            ///< the error that every call returns; empty for success
};

/// Returns a pool driver backed by `f`, which must outlive the driver.
inline pool_driver fake_pool(fake_pool_state& f) {
  pool_driver d;
  d.name = "fake";
  d.keys = {{"size", values::size, effect::acts, secrecy::harmless, tenant_access::denied, "Size"}};
  d.make = [&f](const pool_request& w) -> result<string_map> {
    f.made.push_back(w);
    if (!f.error_text.empty()) return fail(errc::refused, f.error_text);
    return f.chosen;
  };
  d.remove = [&f](const pool_request& w) {
    f.removed.push_back(w.name);
    return f.error_text.empty() ? ok() : status(fail(errc::refused, f.error_text));
  };
  return d;
}

}  // namespace muster::keeper
