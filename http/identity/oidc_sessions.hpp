#pragma once
#include "actors/oidc/tokens.hpp"
#include "actors/rpc/forwarding.hpp"
#include "actors/state/restrictions/grants.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::http {

/// Remembers with which roles OIDC users have opened consoles and other streams. The users with the
/// same grants form one session. Thread-safe.
class oidc_sessions {
public:
  static std::string name_of(const requestor& who) { return "oidc:" + rpc::grant_list(who.grants); }

  void open(const requestor& who, const state::role_set& roles, const oidc::settings& with) {
    open_.put(name_of(who), {who.grants, roles, with});
  }

  /// Forgets and returns the sessions that have lost a role, or whose OIDC settings have changed.
  std::vector<std::string> take_revoked(const state_view& s) {
    std::vector<std::string> revoked;
    open_.erase_if([&](const std::string& name, const session& one) {
      const auto config = s.only<server_config>().value_or(server_config{}).config;
      if (one.settings == oidc::settings::from(config) &&
          state::roles_of_grants(s, one.grants).includes(one.roles))
        return false;
      revoked.push_back(name);
      return true;
    });
    return revoked;
  }

private:
  struct session {
    std::vector<object_id> grants;
    state::role_set roles;
    oidc::settings settings;
  };
  storage::shared_map<std::string, session> open_;
};

}  // namespace muster::http
