#pragma once
#include "http/routing/api.hpp"
#include "schemas/features.hpp"

/// Helpers shared by the instance request handlers.
namespace muster::http {

/// Returns the expiry time in milliseconds: the body's `expires_at`, or else the current time plus
/// `span` (such as "3d", from snapshots.expiry). 0 means never.
/// @errors errc::bad_request
result<std::uint64_t> expiry_in(const json_object& body, const std::string& span);
/// Sets a snapshot's expiry as `expiry_in` does. Also keeps the original text, so that users read
/// back what they wrote.
template <class Snapshot>
status apply_expiry(const state_view& s, const json_object& body, const std::string& span,
                    Snapshot& of) {
  const auto ms = expiry_in(body, span);
  MUSTER_TRY(ms);
  of.expires_ms = *ms;
  const auto sent = body.text("expires_at");
  const bool can_keep = supports(s, feature::verbatim_expiry);
  of.expires_as = *ms != 0 && can_keep && sent != render::time(*ms) ? sent : "";
  return ok();
}
/// Returns how long manually created snapshots are kept.
inline std::string manual_snapshot_lifetime(const string_map& config) {
  const auto own = value_in(config, "snapshots.expiry.manual");
  return own.empty() ? value_in(config, "snapshots.expiry") : own;
}
/// Returns a snapshot's expiry time as shown to clients.
template <class Snapshot>
std::string shown_expiry(const Snapshot& of) {
  return of.expires_as.empty() ? render::time_or_zero(of.expires_ms) : of.expires_as;
}

/// Returns whether the instance has the type that the request's URL or `?instance-type=` asks for.
bool is_in_view(const request& r, const instance& i);
std::optional<instance> find_instance(const state_view& s, const request& r,
                                      const std::string& name);
/// Forwards the request to the leader, and returns the leader's response. Returns nothing if this
/// member is the leader, knows no leader, or got the request from another member.
std::optional<response> forward_to_leader(api& a, const request& r);

/// Handles a request about an instance, on the instance's owner.
using owner_handler = std::function<response(const state_view&, const instance&)>;
/// Calls `then` with the instance that the request names, after a linearizable read. If another
/// member owns the instance, forwards the request to that member instead. Blocks the calling
/// thread.
response at_owner(api& a, const request& r, const char* no_instance, const owner_handler& then);

/// Starts an operation that runs `work`. The operation lists as its resources the instance, and
/// `url` under the resource type `kind`.
response begin_instance_operation(api& a, const state_view& s, const instance& i,
                                  const char* description, const char* kind, std::string url,
                                  std::function<status()> work);

/// Returns the project's id if the client may see the project.
/// @errors errc::not_found, errc::forbidden
result<project_id> visible_project(api& a, const request& r, const state_view& s,
                                   const std::string& name);

}  // namespace muster::http
