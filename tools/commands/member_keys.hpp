#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/json/json_writer.hpp"

#include <vector>

/// The options --network and --pool of a server that joins: NAME:KEY=VALUE.
namespace muster::tools {

/// Writes the field `member_config`. @errors errc::bad_request
status write_member_config(json_writer& w, const std::vector<std::string>& networks,
                           const std::vector<std::string>& pools);
/// Does what `muster join` does.
status join_with_keys(const std::string& data_dir, const std::string& token,
                      const std::string& address, const std::vector<std::string>& networks,
                      const std::vector<std::string>& pools);

}  // namespace muster::tools
