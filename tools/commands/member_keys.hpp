#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/json/json_writer.hpp"

#include <vector>

/// Handles the options --network and --pool of a joining server, which set member-specific keys in
/// the form NAME:KEY=VALUE.
namespace muster::tools {

/// Writes the values of --network and --pool as the JSON field `member_config`.
/// @errors errc::bad_request
status write_member_config(json_writer& w, const std::vector<std::string>& networks,
                           const std::vector<std::string>& pools);
/// Joins this server to a cluster with the given member-specific keys, as `muster join` does.
status join_with_keys(const std::string& data_dir, const std::string& token,
                      const std::string& address, const std::vector<std::string>& networks,
                      const std::vector<std::string>& pools);

}  // namespace muster::tools
