#pragma once
#include "actors/networks/chassis_keeper.hpp"
#include "actors/networks/encryption/wireguard.hpp"
#include "actors/networks/health/health_watch.hpp"
#include "actors/networks/host_doors.hpp"
#include "actors/networks/rules/doors.hpp"
#include "actors/networks/rules/mesh_ways.hpp"
#include "actors/networks/tunnel_watch.hpp"
#include "schemas/acting_member.hpp"

#include <map>

namespace muster::networks {

/// Has the routers of this server know who is where: tunnels and routes to other members, names,
/// rules, and ways in from outside. For one thread.
class mesh_follower {
public:
  /// @param on_news a backend has turned out to answer, or not to
  mesh_follower(std::string data_dir, std::function<void()> on_news);
  /// What could not be done, by network.
  std::map<row_key, std::string> follow(const acting_member& me);
  /// What is wrong with the ways to other members; empty texts: nothing.
  [[nodiscard]] std::map<member_id, std::string> ways() const { return watch_.found(); }
  /// Networks with addresses for outside that this member cannot answer for, and why.
  [[nodiscard]] const std::map<row_key, std::string>& unanswered() const { return unanswered_; }

private:
  /// What a router was told last.
  struct told {
    std::uint64_t router = 0;  ///< inode of its network namespace: another one knows nothing
    log_index seen{};          ///< records that the cards are of
    std::vector<mesh_card> cards{};
    std::string tunnel{};
    std::vector<mesh_peer> peers{};
    std::map<std::string, std::string> ways{};
    std::optional<std::set<std::string>> ranges{};  ///< that lead to containers
    std::string names{};
    std::string rules{};
    std::string doors{};  ///< routes of the server to it
  };
  /// One network, with what is to be done about it at hand.
  struct subject {
    const acting_member& me;
    const network& of;
    const std::vector<mesh_card>& cards;
    std::vector<mesh_peer> peers;  ///< all other members
    std::vector<door> doors;
    std::string router;  ///< the file by which it is entered
  };
  status follow_one(const subject& n, told& last);
  status follow_others(const subject& n, told& last);
  status follow_rules(const subject& n, told& last);
  status follow_tunnel(const subject& n, mesh_peer here, told& last) const;
  status follow_peers(const subject& n, told& last) const;
  status follow_ways(const subject& n, told& last) const;
  status follow_ranges(const subject& n, told& last) const;
  /// Unless it is of this kind.
  static void drop_tunnel(const subject& n, told& last, const std::string& kept);
  status follow_names(const subject& n, told& last) const;
  status follow_doors(const subject& n, told& last) const;
  /// @param router where; empty: on the server itself
  status batch(const std::vector<std::string>& program, const std::string& router,
               const std::string& lines) const;

  std::string data_dir_;
  std::map<row_key, told> told_;
  std::map<row_key, std::string> unanswered_;
  unsigned generation_;  ///< of rules
  host_doors host_;
  chassis_keeper chassis_;
  wireguard wireguard_;
  tunnel_watch watch_;
  health_watch health_;
};

}  // namespace muster::networks
