#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

#include <string>

/// Values of DNS records that users have set, as files of zones have them. Pure.
namespace muster::state {

/// The value, with each part as its type asks for: names are whole, texts have quotes around. What
/// is damaged would keep a DNS server from the whole zone. @errors errc::bad_request
result<std::string> entry_text(const zone_entry& e);
/// Whether it is a CAA entry with more than one value, which `entry_text` accepts and nsd does not.
bool has_several_caa_values(const zone_entry& e);
/// Letters, digits, hyphens and underscores with dots between; a dot may stand at the end.
bool is_domain_name(std::string_view name);

}  // namespace muster::state
