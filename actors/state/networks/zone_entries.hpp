#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <string>

/// Formats the values of user-defined DNS records in zone file syntax. Does no I/O.
namespace muster::state {

/// Returns the entry's value as its type requires: names fully qualified, texts quoted. A malformed
/// value would make the DNS server reject the whole zone.
/// @errors errc::bad_request
result<std::string> entry_text(const zone_entry& e);
/// Returns whether the entry is a CAA entry with more than one value, which `entry_text` accepts
/// but nsd does not.
bool has_several_caa_values(const zone_entry& e);
/// Returns whether the name consists of letters, digits, hyphens and underscores, separated by
/// dots. A trailing dot is allowed.
bool is_domain_name(std::string_view name);

}  // namespace muster::state
