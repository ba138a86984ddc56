#include "actors/networks/host/other_firewalls.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>
#include <unistd.h>

namespace muster::networks {

namespace {

/// Returns whether a table or chain name can be used in an nft command. The operator chooses these
/// names, and nft cannot quote other characters.
bool is_nft_identifier(const std::string& name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("_-./").find(c) != std::string_view::npos;
  });
}

}  // namespace

other_firewalls::other_firewalls(const std::string& data_dir)
    : comment_("muster " + sha256_hex(data_dir).substr(0, 8) + " "),
      legacy_mark_(data_dir + paths::forwards) {}

/// Returns the nft commands that put muster's accept rules at the end of the chain; empty if they
/// are already there. Each rule's comment ends in a hash of the rule, by which it is recognized
/// after the ruleset was saved and restored.
result<std::string> other_firewalls::changes_to(const host_net::firewall_chain& chain,
                                                const std::vector<std::string>& matches) const {
  const auto rules = host_net::firewall_rules({}, chain.table, chain.name);
  MUSTER_TRY(rules);
  const auto comment_for = [&](const std::string& match) {
    return comment_ + sha256_hex(match).substr(0, 4);
  };
  const bool takes_legacy = !matches.empty() || ::access(legacy_mark_.c_str(), F_OK) == 0;
  const auto place = chain.table.family + " " + chain.table.name + " " + chain.name + " ";
  std::string commands;
  std::vector<std::string> present;
  bool is_last = true;
  for (const auto& rule : *rules) {
    if (rule.comment.starts_with(comment_) || (rule.comment == "muster" && takes_legacy)) {
      present.push_back(rule.comment);
      commands += "delete rule " + place + "handle " + std::to_string(rule.handle) + "\n";
    } else if (!present.empty() && !rule.comment.starts_with("muster ")) {
      is_last = false;
    }
  }
  std::vector<std::string> wanted;
  for (const auto& match : matches) {
    wanted.push_back(comment_for(match));
    commands += "add rule " + place + match + " accept comment \"" + wanted.back() + "\"\n";
  }
  if (is_last && present == wanted) return std::string{};
  if (!is_nft_identifier(chain.table.name) || !is_nft_identifier(chain.name))
    return fail(errc::refused, "the chain's name cannot be used in an nft command");
  return commands;
}

status other_firewalls::reconcile(const firewall_openings& wanted) {
  using hook = host_net::firewall_chain::hook;
  const auto generation = host_net::ruleset_generation({});
  MUSTER_TRY(generation);
  if (generation_ == *generation && applied_ == wanted) return ok();
  const auto chains = host_net::firewall_chains({});
  MUSTER_TRY(chains);
  status all = ok();
  for (const auto& chain : *chains) {
    const auto& family = chain.table.family;
    if (chain.attached_to == hook::other || (family != "inet" && family != "ip" && family != "ip6"))
      continue;
    const auto& matches = chain.attached_to == hook::input ? wanted.input : wanted.forward;
    const auto commands =
        changes_to(chain, chain.drops_by_default ? matches : decltype(wanted.input){});
    const auto done = !commands           ? status(commands.error())
                      : commands->empty() ? ok()
                                          : host_net::load_ruleset({}, *commands);
    if (!done)
      all = fail(errc::refused, "Failed to add rules to the chain " + chain.name + " of table " +
                                    family + " " + chain.table.name +
                                    ". Add them yourself and set network.firewall_rules=false: " +
                                    done.error().detail);
  }
  MUSTER_TRY(all);
  ::unlink(legacy_mark_.c_str());
  applied_ = wanted;
  generation_ = *generation;
  return ok();
}

}  // namespace muster::networks
