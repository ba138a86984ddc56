#pragma once
#include "http/config/keys.hpp"
#include "schemas/spread.hpp"

#include <functional>

/// The configuration keys of pools and networks. Pure.
namespace muster::http {

/// What one kind of row is called in texts and paths.
struct spread_noun {
  table where;
  const char* path;     ///< "/1.0/storage-pools"
  const char* noun;     ///< "storage pool"
  const char* title;    ///< "Storage pool", as 404 begins
  const char* pending;  ///< "Pool", as texts about pending definitions begin
  errc misplaced;       ///< code of a key that is given in the wrong place
};
extern const spread_noun pool_noun;
extern const spread_noun network_noun;

/// One table a driver of pools, and a type of networks.
const std::vector<key_table>& spread_keys();
/// @errors errc::bad_request for drivers and types that are not there.
status check_kind(const spread_noun& n, const std::string& kind);
/// Whether all members of a cluster at that level know it. @errors errc::unavailable
status check_known(const spread_noun& n, const std::string& kind, std::uint32_t level);
/// @errors errc::bad_request for unknown keys and bad values.
status check_keys(const spread_noun& n, const std::string& kind, const std::string& name,
                  const string_map& config);
/// What one key says about another. Looks at pairs of which something has changed.
/// @errors errc::bad_request
status check_together(const spread_noun& n, std::string_view kind, const string_map& before,
                      const string_map& config);
/// Fills in what a new one has without being asked. `chance` gives any number.
void fill_defaults(const spread_noun& n, std::string_view kind, const state_view& state,
                   string_map& config, const std::function<std::uint64_t()>& chance);

/// Refuses the keys that members of earlier releases would ignore.
status check_keys_known_to_all(const state_view& s, const string_map& config);

/// Refuses the keys of a pool that cannot take effect on one of its members.
/// @param before the configuration with which the pool was set up; null for a new pool
status check_pool_keys_apply(const object& row, const string_map* before);

}  // namespace muster::http
