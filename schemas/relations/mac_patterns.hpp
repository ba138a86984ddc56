#pragma once
#include "schemas/state_view.hpp"

/// `network.hwaddr_pattern`. MAC addresses are derived from an instance's UUID, so the pattern is
/// encoded in the UUID. The addresses then survive a change of the pattern, a move and a restore.
namespace muster {

bool is_mac_pattern(std::string_view text);
/// Returns the pattern for the new objects of a project, in lower case.
std::string mac_pattern_for(const state_view& s, project_id in);
std::string mac_pattern_in(const std::string& uuid);
/// Returns the UUID for a new instance of the project.
std::string with_mac_pattern(const state_view& s, project_id in, std::string random_uuid);
/// Replaces each x by the next of the hexadecimal digits.
std::string fill_mac_pattern(std::string pattern, std::string_view digits);

}  // namespace muster
