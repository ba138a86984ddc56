#pragma once
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/state_view.hpp"

/// The uplink networks and BGP sessions in the overview of the cluster.
namespace muster::http {

/// Writes the field "bgp" of one member's part of the overview.
void write_own_sessions(json_writer& w, const state_view& s, member_id self,
                        const std::string& data_dir);

/// Writes the fields "uplinks" and "bgp" of the overview.
/// @param parts the members' parts, by the names of the members
void write_external_links(json_writer& w, const state_view& s,
                          const std::map<std::string, json_object>& parts);

}  // namespace muster::http
