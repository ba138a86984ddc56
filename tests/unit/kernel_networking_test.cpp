#include "actors/host/net/daemon_program.hpp"
#include "actors/host/net/links.hpp"
#include "actors/host/net/nftables.hpp"
#include "actors/host/net/programs.hpp"

#include <boost/test/unit_test.hpp>

#include <filesystem>
#include <fstream>
#include <unistd.h>

using namespace muster;
using outcome_of_ruleset = host_net::maintained_ruleset::outcome;

namespace {

/// A network namespace for one test. Needs root and nft.
struct scratch_namespace {
  host_net::netns space{std::filesystem::temp_directory_path() /
                        ("kernel_networking_test." + std::to_string(::getpid()))};
  scratch_namespace() { BOOST_REQUIRE(space.create().ok()); }
  scratch_namespace(const scratch_namespace&) = delete;
  scratch_namespace& operator=(const scratch_namespace&) = delete;
  ~scratch_namespace() {
    space.remove();
    ::unlink(space.file().c_str());
  }
  void nft(const std::string& commands) const {
    const auto loaded = host_net::load_ruleset(space, commands);
    BOOST_REQUIRE_MESSAGE(loaded.ok(), commands);
  }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(kernel_networking, scratch_namespace)

BOOST_AUTO_TEST_CASE(input_and_forward_chains_that_drop_by_default_are_found) {
  BOOST_TEST(host_net::firewall_chains(space)->empty());
  nft("table ip filter {\nchain FORWARD { type filter hook forward priority 0; policy drop; }\n"
      "chain DOCKER-USER { }\nchain OUTPUT { type filter hook output priority 0; policy drop; "
      "}\n}\n"
      "table inet own {\nchain input { type filter hook input priority 0; policy accept; }\n"
      "chain late { type filter hook input priority 10; policy drop; }\n}\n");
  std::string found;
  const auto chains = host_net::firewall_chains(space);
  for (const auto& chain : *chains)
    if (chain.drops_by_default && chain.attached_to != host_net::firewall_chain::hook::other)
      found += chain.table.family + " " + chain.table.name + " " + chain.name + "\n";
  BOOST_TEST(found == "ip filter FORWARD\ninet own late\n");
}

BOOST_AUTO_TEST_CASE(ruleset_is_reloaded_only_when_its_own_chains_or_sets_were_changed) {
  const host_net::ruleset_part part{space, {"inet", "shared"}, ".br0"};
  const std::string definition =
      "table inet shared {\nset s.br0 { type ipv4_addr; elements = { 192.0.2.1 } }\n"
      "chain c.br0 { ip saddr @s.br0 drop; }\n}\n";
  host_net::maintained_ruleset ruleset;
  BOOST_CHECK(*ruleset.reconcile(part, definition) == outcome_of_ruleset::updated);
  nft("add chain inet shared c.other.br0\n");
  BOOST_CHECK(*ruleset.reconcile(part, definition) == outcome_of_ruleset::unchanged);
  for (const char* damage :
       {"flush chain inet shared c.br0", "add element inet shared s.br0 { 192.0.2.2 }",
        "insert rule inet shared c.br0 accept"}) {
    nft(damage + std::string("\n"));
    BOOST_CHECK_MESSAGE(*ruleset.reconcile(part, definition) == outcome_of_ruleset::repaired,
                        damage);
  }
  BOOST_CHECK(*ruleset.reconcile(part, {}) == outcome_of_ruleset::updated);
  const auto left = host_net::firewall_chains(space);
  BOOST_REQUIRE(left->size() == 1U);
  BOOST_TEST(left->front().name == "c.other.br0");
}

BOOST_AUTO_TEST_CASE(ip_command_batch_refuses_an_argument_that_is_not_one_word) {
  for (const char* name : {"a b", "a\nlink add dev b type bridge", "\"a\"", "a#", ""}) {
    host_net::batch commands;
    commands.add({"link", "add", "dev", "first", "type", "bridge"});
    commands.add({"link", "add", "dev", name, "type", "bridge"});
    BOOST_TEST(!commands.run(space).ok(), name);
  }
  BOOST_TEST(host_net::links(space)->size() == 1U);
}

BOOST_AUTO_TEST_CASE(stopping_a_program_that_was_killed_removes_its_pid_file) {
  const auto file =
      std::filesystem::temp_directory_path() / ("stale." + std::to_string(::getpid()) + ".pid");
  std::ofstream(file) << "2147483647\n";
  BOOST_TEST(host_net::daemon_program(file.string()).stop().ok());
  BOOST_TEST(!std::filesystem::exists(file));
}

BOOST_AUTO_TEST_SUITE_END()
