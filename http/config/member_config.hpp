#pragma once
#include "schemas/json/json_reader.hpp"
#include "schemas/spread.hpp"

/// `member_config` of /1.0/cluster: the keys that mean one member alone. Pure.
namespace muster::http {

/// Keys that are set on `self`, without their values: what a server that joins is asked for.
std::string member_config_json(const state_view& s, member_id self);
/// What a server that joins gives. @errors errc::bad_request
result<std::vector<member_key>> read_member_config(const json_object& body);
/// Parses the options --network and --pool, each NAME:KEY=VALUE. @errors errc::bad_request
result<std::vector<member_key>> parse_member_options(const std::vector<std::string>& networks,
                                                     const std::vector<std::string>& pools);

}  // namespace muster::http
