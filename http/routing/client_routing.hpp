#pragma once
#include "actors/scheduler/scriptlet/authorizer.hpp"
#include "http/routing/api.hpp"
#include "http/routing/entitlements.hpp"

/// `authorization.client.*` and `authorization.scriptlet`. The member to which a client connects
/// decides, and passes the resulting rights on to other members.
namespace muster::http {

/// Returns whether the request is from root or the daemon's own user, whom no route can lock out.
bool is_local_administrator(const request& r);
/// Returns allow, deny, scriptlet or tls; empty if certificates and grants decide.
std::string client_route(std::string_view client_class, const string_map& config);
bool has_scriptlet_route(const string_map& config);

/// Applies the route of the client's class. A client with `is_scripted` has no rights until
/// `scripted_authorization::authorize` has run.
caller routed(const request& r, caller client, const string_map& config);

/// Returns a text that changes whenever the settings that authorize a class of clients change.
std::string routing_policy(std::string_view client_class, const string_map& config);

/// Blocks. Thread-safe.
class scripted_authorization {
public:
  /// Checks the configuration that a change would result in. @errors errc::bad_request
  status check(const string_map& config);
  /// Returns the client with the rights for this one request.
  caller authorize(const state_view& s, const request& r, caller client);
  /// Removes the items that the client may not view from a list, or from the metrics.
  void filter(const state_view& s, const request& r, response& list);
  /// Returns the users that the scriptlet lists for a project, or for an instance if it is named.
  result<std::vector<std::string>> users_with_access(const state_view& s,
                                                     const std::string& project,
                                                     const std::string& instance);

  void stop() { process_.stop(); }

private:
  result<std::vector<std::string>> run(const string_map& config, const std::string& query);
  result<std::vector<bool>> ask(const state_view& s, const request& r, const caller& client,
                                const std::vector<permission>& permissions);
  void filter_metrics(const state_view& s, const request& r, response& page);

  scriptlet::authorizer process_;
};

}  // namespace muster::http
