#include "actors/host/net/nftables.hpp"

#include "actors/host/net/netlink.hpp"
#include "actors/host/net/programs.hpp"
#include "storage/disk/sha256.hpp"

#include <algorithm>
#include <cstring>
#include <netinet/in.h>
// The kernel's headers must come after netinet/in.h, so that they skip what netinet/in.h already
// defines.
#include "storage/threads/resource_lock.hpp"

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>

namespace muster::host_net {

namespace {

constexpr std::pair<std::string_view, std::uint8_t> table_families[]{
    {"inet", NFPROTO_INET},     {"ip", NFPROTO_IPV4}, {"ip6", NFPROTO_IPV6},
    {"bridge", NFPROTO_BRIDGE}, {"arp", NFPROTO_ARP}, {"netdev", NFPROTO_NETDEV}};

constexpr std::chrono::milliseconds retry_delay_min{100};
constexpr std::chrono::milliseconds retry_delay_max{60'000};

netlink_request nftables_request(unsigned message, unsigned flags, std::string_view family = {}) {
  nfgenmsg header{};
  for (const auto& [name, number] : table_families)
    if (name == family) header.nfgen_family = number;
  return {NFNL_SUBSYS_NFTABLES << 8 | message, flags, header};
}

/// Dumps nftables objects. Returns an empty list if their table does not exist.
template <class Row, class Convert>
result<std::vector<Row>> dump_nftables(const netns& where, const netlink_request& request,
                                       const Convert& convert) {
  auto rows = dump<Row>(where, NETLINK_NETFILTER, request, convert);
  if (!rows && rows.error().code == errc::not_found) return std::vector<Row>{};
  return rows;
}

firewall_chain chain_from(const netlink_reply& reply) {
  const auto& values = reply.values;
  firewall_chain read{{{}, values.text(NFTA_CHAIN_TABLE)}, values.text(NFTA_CHAIN_NAME)};
  for (const auto& [name, number] : table_families)
    if (number == reply.header<nfgenmsg>().nfgen_family) read.table.family = name;
  if (values.bytes(NFTA_CHAIN_HOOK).empty()) return read;
  const auto hook = values.nested(NFTA_CHAIN_HOOK).big_endian(NFTA_HOOK_HOOKNUM);
  if (hook == NF_INET_LOCAL_IN) read.attached_to = firewall_chain::hook::input;
  if (hook == NF_INET_FORWARD) read.attached_to = firewall_chain::hook::forward;
  read.drops_by_default = values.big_endian(NFTA_CHAIN_POLICY) == NF_DROP;
  return read;
}

/// Returns the comment of a rule. nft stores a comment as the first item of the user data; iptables
/// stores it as a match.
std::string comment_of(const attributes& rule) {
  if (const auto data = rule.bytes(NFTA_RULE_USERDATA); data.size() > 2 && data[0] == 0)
    return std::string(data.substr(2, data.find('\0', 2) - 2));
  const auto expressions = rule.nested(NFTA_RULE_EXPRESSIONS);
  for (const auto& [type, bytes] : expressions.all()) {
    const attributes expression(bytes);
    if (expression.text(NFTA_EXPR_NAME) != "match") continue;
    if (const auto match = expression.nested(NFTA_EXPR_DATA);
        match.text(NFTA_MATCH_NAME) == "comment")
      return match.text(NFTA_MATCH_INFO);
  }
  return {};
}

firewall_rule rule_from(const netlink_reply& reply) {
  const auto& values = reply.values;
  return {values.text(NFTA_RULE_CHAIN), values.big_endian(NFTA_RULE_HANDLE), comment_of(values),
          std::string(values.bytes(NFTA_RULE_EXPRESSIONS))};
}

bool is_in_part(const ruleset_part& part, std::string_view name) {
  return part.suffix.empty() || name.substr(std::min(name.find('.'), name.size())) == part.suffix;
}

result<std::vector<firewall_chain>> chains_of(const ruleset_part& part) {
  auto chains = firewall_chains(part.where);
  if (chains)
    std::erase_if(*chains, [&](const firewall_chain& chain) {
      return chain.table != part.table || !is_in_part(part, chain.name);
    });
  return chains;
}

/// Returns the names of the nftables sets that `part` selects. Anonymous sets are skipped by
/// default, because they cannot change unless their rule changes.
result<std::vector<std::string>> set_names_of(const ruleset_part& part,
                                              bool with_anonymous = false) {
  auto request = nftables_request(NFT_MSG_GETSET, NLM_F_DUMP, part.table.family);
  request.add_text(NFTA_SET_TABLE, part.table.name);
  return dump_nftables<std::string>(part.where, request, [&](const netlink_reply& reply) {
    const auto name = reply.values.text(NFTA_SET_NAME);
    const bool is_named = (reply.values.big_endian(NFTA_SET_FLAGS) & NFT_SET_ANONYMOUS) == 0;
    return (is_named || with_anonymous) && is_in_part(part, name) ? std::optional(name)
                                                                  : std::nullopt;
  });
}

/// Returns the set's elements, sorted: the order of a hash set changes when the kernel resizes it.
result<std::string> elements_of(const ruleset_part& part, const std::string& set) {
  auto request = nftables_request(NFT_MSG_GETSETELEM, NLM_F_DUMP, part.table.family);
  request.add_text(NFTA_SET_ELEM_LIST_TABLE, part.table.name);
  request.add_text(NFTA_SET_ELEM_LIST_SET, set);
  const auto pages =
      dump_nftables<std::string>(part.where, request, [](const netlink_reply& reply) {
        return std::string(reply.values.bytes(NFTA_SET_ELEM_LIST_ELEMENTS));
      });
  MUSTER_TRY(pages);
  std::vector<std::string_view> elements;
  for (const auto& page : *pages) {
    const attributes list(page);
    for (const auto& [type, bytes] : list.all()) elements.push_back(bytes);
  }
  std::sort(elements.begin(), elements.end());
  std::string joined;
  for (const auto element : elements) joined += element;
  return joined;
}

/// Returns whether the table has the flag "dormant", which detaches all its chains.
result<bool> is_dormant(const ruleset_part& part) {
  auto request = nftables_request(NFT_MSG_GETTABLE, 0, part.table.family);
  request.add_text(NFTA_TABLE_NAME, part.table.name);
  const auto flags = dump_nftables<std::uint64_t>(
      part.where, request,
      [](const netlink_reply& reply) { return reply.values.big_endian(NFTA_TABLE_FLAGS); });
  MUSTER_TRY(flags);
  return !flags->empty() && (flags->front() & NFT_TABLE_F_DORMANT) != 0;
}

}  // namespace

status load_ruleset(const netns& where, const std::string& commands) {
  return run_with_file(where, {"nft", "-f"}, commands);
}

result<std::uint32_t> ruleset_generation(const netns& where) {
  std::uint32_t generation = 0;
  const auto asked =
      netlink_socket(where, NETLINK_NETFILTER)
          .request_reply(nftables_request(NFT_MSG_GETGEN, 0), [&](const netlink_reply& reply) {
            generation = static_cast<std::uint32_t>(reply.values.big_endian(NFTA_GEN_ID));
          });
  return asked ? result<std::uint32_t>(generation) : asked.error();
}

result<std::vector<firewall_chain>> firewall_chains(const netns& where) {
  return dump_nftables<firewall_chain>(where, nftables_request(NFT_MSG_GETCHAIN, NLM_F_DUMP),
                                       chain_from);
}

result<std::vector<firewall_rule>> firewall_rules(const netns& where, const table_name& table,
                                                  const std::string& chain) {
  auto request = nftables_request(NFT_MSG_GETRULE, NLM_F_DUMP, table.family);
  request.add_text(NFTA_RULE_TABLE, table.name);
  if (!chain.empty()) request.add_text(NFTA_RULE_CHAIN, chain);
  return dump_nftables<firewall_rule>(where, request, rule_from);
}

result<bool> names_interface(const netns& where, const table_name& table, const std::string& name) {
  const auto has_name = [&](const std::string& bytes) {
    // A rule with a wildcard such as "veth*" compares only a prefix of the name. So search for a
    // netlink attribute whose value is exactly a prefix of the name.
    for (std::size_t length = 1; length <= name.size(); ++length) {
      const nlattr header{static_cast<std::uint16_t>(sizeof(nlattr) + length), NFTA_DATA_VALUE};
      std::string value(sizeof header, '\0');
      std::memcpy(value.data(), &header, sizeof header);
      if (bytes.find(value + name.substr(0, length)) != std::string::npos) return true;
    }
    return bytes.find(name + '\0') != std::string::npos;
  };
  const auto rules = firewall_rules(where, table);
  MUSTER_TRY(rules);
  for (const auto& rule : *rules)
    if (has_name(rule.expressions)) return true;
  const auto sets = set_names_of({where, table}, true);
  MUSTER_TRY(sets);
  for (const auto& set : *sets) {
    const auto elements = elements_of({where, table}, set);
    MUSTER_TRY(elements);
    if (has_name(*elements)) return true;
  }
  return false;
}

result<std::string> digest_of(const ruleset_part& part) {
  const auto chains = chains_of(part);
  MUSTER_TRY(chains);
  const auto sets = set_names_of(part);
  MUSTER_TRY(sets);
  if (chains->empty() && sets->empty()) return std::string{};
  const auto dormant = is_dormant(part);
  MUSTER_TRY(dormant);
  std::string content = *dormant ? "dormant" : "active";
  for (const auto& chain : *chains) {
    const auto rules = firewall_rules(part.where, part.table, chain.name);
    MUSTER_TRY(rules);
    content += chain.name + (chain.drops_by_default ? " drop" : " accept");
    for (const auto& rule : *rules) content += rule.expressions;
    content = sha256_hex(content);
  }
  for (const auto& set : *sets) {
    const auto elements = elements_of(part, set);
    MUSTER_TRY(elements);
    content = sha256_hex(content + set + *elements);
  }
  return content;
}

result<std::string> deletion_of(const ruleset_part& part) {
  const auto chains = chains_of(part);
  MUSTER_TRY(chains);
  const auto sets = set_names_of(part);
  MUSTER_TRY(sets);
  const auto table = part.table.family + " " + part.table.name;
  if (chains->empty() && sets->empty()) return std::string{};
  if (part.suffix.empty()) return "add table " + table + "\ndelete table " + table + "\n";
  std::string commands;
  // Flush all chains first, because a chain that a rule jumps to cannot be deleted.
  for (const char* action : {"flush", "delete"})
    for (const auto& chain : *chains)
      commands += action + (" chain " + table) + " " + chain.name + "\n";
  for (const auto& set : *sets) commands += "delete set " + table + " " + set + "\n";
  return commands;
}

result<maintained_ruleset::outcome> maintained_ruleset::reconcile(const ruleset_part& part,
                                                                  const std::string& definition) {
  const auto generation = ruleset_generation(part.where);
  MUSTER_TRY(generation);
  const bool is_known = definition_ == definition && namespace_ == part.where.inode();
  if (is_known && *generation == generation_) return outcome::unchanged;
  if (is_known) {
    const auto digest = digest_of(part);
    MUSTER_TRY(digest);
    generation_ = *generation;
    if (*digest == digest_) return outcome::unchanged;
  }
  const auto now = std::chrono::steady_clock::now();
  const bool has_failed = failed_ && failed_->definition == definition;
  if (has_failed && now < failed_->retry_at) return failed_->why;
  auto loaded = load(part, definition);
  if (!loaded) {
    const auto delay = has_failed ? std::min(2 * failed_->delay, retry_delay_max) : retry_delay_min;
    failed_ = {definition, loaded.error(), delay, std::chrono::steady_clock::now() + delay};
    return loaded.error();
  }
  failed_.reset();
  return is_known ? outcome::repaired : *loaded ? outcome::updated : outcome::unchanged;
}

/// Replaces the ruleset part with `definition` in one transaction. Returns whether the ruleset was
/// changed.
result<bool> maintained_ruleset::load(const ruleset_part& part, const std::string& definition) {
  // Loads into the host's ruleset are serialized. Otherwise each load would mistake the other's
  // transaction for a change by another program.
  std::optional<storage::resource_lock> turn;
  if (part.where.file().empty())
    turn.emplace(storage::lock_kind::host_ruleset, "", storage::program_lock_timeout);
  if (turn && !*turn) return turn->error();
  definition_.reset();
  const auto generation = ruleset_generation(part.where);
  MUSTER_TRY(generation);
  const auto deletion = deletion_of(part);
  MUSTER_TRY(deletion);
  const bool has_work = !deletion->empty() || !definition.empty();
  if (has_work) MUSTER_TRY(load_ruleset(part.where, *deletion + definition));
  const auto digest = digest_of(part);
  const auto after = ruleset_generation(part.where);
  if (!digest || !after) return digest ? after.error() : digest.error();
  // If another nftables transaction ran between loading the rules and hashing them, the hash may
  // describe rules that someone else has altered. `definition_` then stays unset, so that the next
  // call loads the definition again.
  if (*after == *generation + (has_work ? 1 : 0) || definition.empty()) definition_ = definition;
  digest_ = definition.empty() ? std::string{} : *digest;
  generation_ = definition.empty() ? *generation : *after;
  namespace_ = part.where.inode();
  return has_work;
}

}  // namespace muster::host_net
