#pragma once
#include "schemas/json/json_reader.hpp"
#include "schemas/records.hpp"

namespace muster::http {

/// Whether the roles that are asked for can be given. Who has read the member before sends back
/// those that it had then: nobody asks for them.
/// @errors errc::bad_request
status check_asked_roles(const json_object& body, const std::vector<std::string>& automatic);
/// Refuses a list of roles that omits the member's role of leader or stand-by.
status check_kept_roles(const json_object& body, const std::vector<std::string>& automatic);

/// What a PUT (all fields) or PATCH (some) makes of a member. @param automatic roles it has from
/// the configuration of the log; users neither give nor take them.
/// @errors errc::bad_request with Incus's text.
result<member> edited_member(member m, const json_object& body, bool is_put,
                             const std::vector<std::string>& automatic);

/// The same for a group, whose members are another matter.
result<cluster_group> edited_group(cluster_group g, const json_object& body, bool is_put);
/// Returns the automatic roles in a body if a read of a member could have shown them.
std::optional<std::vector<std::string>> earlier_automatic_roles(const json_object& body);

}  // namespace muster::http
