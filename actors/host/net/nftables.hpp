#pragma once
#include "actors/host/net/netns.hpp"

#include <chrono>
#include <optional>
#include <vector>

/// Accesses the nftables ruleset. Changes are loaded as text with `nft`; reads use netlink.
namespace muster::host_net {

/// Applies nft commands in one transaction. The commands must have been generated from parsed
/// values, never from unchecked input.
/// @errors errc::refused with nft's message
status load_ruleset(const netns& where, const std::string& commands);
/// Returns a number that changes with every nftables transaction in the namespace.
result<std::uint32_t> ruleset_generation(const netns& where);

struct table_name {
  std::string family;  ///< "inet", "ip", "ip6", "bridge", "arp" or "netdev"
  std::string name;
  auto operator<=>(const table_name&) const = default;
};

struct firewall_chain {
  enum class hook : unsigned char { other, input, forward };
  table_name table;
  std::string name;
  hook attached_to = hook::other;
  bool drops_by_default = false;
};

struct firewall_rule {
  std::string chain;
  std::uint64_t handle = 0;
  std::string comment;
  std::string expressions;  ///< the rule's expressions, in the kernel's netlink encoding
};

result<std::vector<firewall_chain>> firewall_chains(const netns& where);
/// Returns the rules of a table in order, or only those of one chain.
result<std::vector<firewall_rule>> firewall_rules(const netns& where, const table_name& table,
                                                  const std::string& chain = {});

/// Returns whether a rule or a set of the table mentions the interface.
result<bool> names_interface(const netns& where, const table_name& table, const std::string& name);

/// The chains and sets of an nftables table that one component of muster maintains.
struct ruleset_part {
  netns where;
  table_name table;
  /// Selects the chains and sets whose names, from their first dot on, equal this suffix. An empty
  /// suffix selects the whole table.
  std::string suffix{};
};
/// Returns a hash of the chains that `part` selects, their rules, and the elements of the selected
/// sets; empty if the kernel has none of them.
result<std::string> digest_of(const ruleset_part& part);
/// Returns the nft commands that delete the chains and sets that `part` selects; empty if none
/// exist.
result<std::string> deletion_of(const ruleset_part& part);

/// Keeps a part of the nftables ruleset equal to a definition in nft syntax. Not thread-safe.
class maintained_ruleset {
public:
  enum class outcome : unsigned char { unchanged, updated, repaired };
  /// Reloads the chains and sets that `part` selects if `definition` is new, or if another program
  /// has changed them. Costs one netlink request while the ruleset has not changed. A definition
  /// that fails to load is retried with exponential backoff.
  /// @param definition commands that create the chains and sets; if empty, they are deleted
  result<outcome> reconcile(const ruleset_part& part, const std::string& definition);

private:
  result<bool> load(const ruleset_part& part, const std::string& definition);

  struct failed_load {
    std::string definition;
    failure why;
    std::chrono::milliseconds delay;
    std::chrono::steady_clock::time_point retry_at;
  };

  std::optional<failed_load> failed_;
  std::optional<std::string> definition_;
  std::string digest_;
  std::uint32_t generation_ = 0;
  std::uint64_t namespace_ = 0;
};

}  // namespace muster::host_net
