#pragma once
#include "http/message/message.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/state_view.hpp"

/// Translates requests to the objects and entitlements of Incus's authorization model. Does no I/O.
namespace muster::http {

struct permission {
  std::string object;  ///< such as instance:default/web
  std::string entitlement;
};

inline const permission server_administration{"server:incus", "can_edit"};

struct request_needs {
  std::vector<permission> required{};
  /// With this permission, the request is served as that of an unrestricted client.
  permission lifts_restrictions = server_administration;
  /// The projects that the request may use if it has the required permissions.
  std::vector<std::string> projects{};
  /// If set, the request also sees each project for which the client has this entitlement.
  std::string project_entitlement{};
};

/// A request that the model does not know needs `server_administration`.
request_needs needs_of(const state_view& s, const request& r);

/// Returns whether the response is a list whose items each need a permission.
bool lists_protected_objects(const request& r);
/// Each returns the permission to see one item of such a list.
permission permission_for_item(const state_view& s, const request& list, const json_object& item);
permission permission_for_url(const state_view& s, const request& list, const std::string& url);
/// Returns the permission to see a line of /1.0/metrics; nothing if the line belongs to no project.
std::optional<permission> permission_for_sample(std::string_view line);

}  // namespace muster::http
