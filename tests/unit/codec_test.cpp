#include "schemas/codec/codec.hpp"

#include "schemas/codec/levels.hpp"

#include <boost/test/unit_test.hpp>

#include <fstream>
#include <random>

using namespace muster;

namespace {

/// One filled row of every table.
std::vector<object> samples() {
  const record_head head{{7}, {3}, {11}, {12}, 1'700'000'000'000, 1'700'000'000'500};
  std::vector<object> all;
  all.emplace_back(counters{head, 5, 6, 7});
  all.emplace_back(cluster{head, "uuid", true, "pem", 2, 3, 4});
  all.emplace_back(server_config{head, {{"user.a", "b"}}});
  member m;
  m.head = head;
  m.name = "n1";
  m.address = "10.0.0.1:8443";
  m.fingerprint = "ab";
  m.config = {{"k", "v"}};
  m.roles = {"event-hub"};
  m.state = member_state::evacuated;
  all.emplace_back(m);
  certificate c;
  c.head = head;
  c.fingerprint = "cd";
  c.projects = {"p"};
  c.restricted = true;
  all.emplace_back(c);
  token t;
  t.head = head;
  t.kind = token_kind::trust;
  t.uuid = "u";
  t.addresses = {"a", "b"};
  t.expires_ms = 9;
  all.emplace_back(t);
  all.emplace_back(project{head, "p", "d", {{"features.images", "true"}}});
  all.emplace_back(profile{head, "default", "d", {{"a", "b"}}, {{"root", {{"type", "disk"}}}}});
  all.emplace_back(storage_pool{head, "default", "dir", "", {}});
  all.emplace_back(network{head, "br0", "bridge", "", {}});
  image i;
  i.head = head;
  i.fingerprint = "ef";
  i.size_bytes = 1 << 20;
  i.locations = {{1}, {3}};
  all.emplace_back(i);
  all.emplace_back(image_alias{head, "tiny", "", {7}});
  instance n;
  n.head = head;
  n.name = "c1";
  n.owner = {2};
  n.generation = 4;
  n.wanted = power::frozen;
  n.status = instance_status::running;
  n.devices = {{"root", {{"pool", "default"}}}};
  all.emplace_back(n);
  all.emplace_back(proposer{head, {3}, 4, 5});
  all.emplace_back(seen_request{head, 9, {false, {errc::conflict, "taken"}, {8}, "x"}});
  all.emplace_back(event{head,
                         6,
                         "instance-created",
                         "/1.0/instances/c1",
                         "c1",
                         "default",
                         {{"k", "v"}},
                         {"root", "unix", "@"},
                         {2}});
  all.emplace_back(member_standing{head, true, 7, "voter", "a place is free", 8, 0});
  all.emplace_back(cluster_group{head, "g", "d", {{"user.a", "b"}}});
  all.emplace_back(removed_member{head, "ab", "n9", "10.0.0.9:8443", true, "root"});
  all.emplace_back(warning{head,
                           "u",
                           "t",
                           {2},
                           {table::network, {}, {4}},
                           "m",
                           severity::high,
                           warning_status::acknowledged,
                           3,
                           9});
  all.emplace_back(leftover{head, {table::storage_pool, {}, {4}}, "p", {2}, "busy"});
  n.head = {};
  n.tree = "tree-u";
  all.emplace_back(instance_snapshot{head, {3}, "snap0", "u", 9, n});
  all.emplace_back(backup{head, {3}, "backup0", "u", 9, true});
  all.emplace_back(volume{head, "v", "u", {4}, {2}, "d", {{"size", "1GiB"}}});
  all.emplace_back(volume_snapshot{head, {3}, "snap0", "u", 9, "d", {{"size", "1GiB"}}});
  const acl_rule rule{"allow", "$s", "web", "tcp", "1", "2-3", "4", "5", "d", "logged"};
  all.emplace_back(network_acl{head, "web", "d", {{"user.a", "b"}}, {rule}, {rule, {}}});
  all.emplace_back(address_set{head, "s", "d", {}, {"10.0.0.1", "fd42::/64"}});
  all.emplace_back(network_lease{head, "10.0.0.1", {4}, "eth0"});
  all.emplace_back(network_forward{
      head, {3}, "192.0.2.1", "d", {}, {{"tcp", "80", "10.0.0.1", "81", "d", true}}, {2}});
  all.emplace_back(load_balancer{head,
                                 {3},
                                 "192.0.2.1",
                                 "d",
                                 {},
                                 {{"a", "d", "10.0.0.1", "80"}},
                                 {{"d", "tcp", "80", {"a"}}}});
  all.emplace_back(network_zone{head, "example.org", "d", {{"dns.contact", "a"}}});
  all.emplace_back(zone_record{head, {3}, "www", "d", {}, {{"A", "192.0.2.1", 60}}});
  all.emplace_back(vault{head, "nas", "u", "d", {{"to", "/mnt"}}, {{"key", "k"}}, 2});
  all.emplace_back(vault_note{head, {3}, "u", "p/c", "n1", 4, 5, 6, "n2", "e", 7, 8, "c", {"f"}});
  all.emplace_back(host_report{head, {"a"}, {"r"}, {"g"}, {"l"}, {"s"}, "t"});
  all.emplace_back(event_share{head, 3, 2, 1});
  all.emplace_back(evacuation_plan{
      head, "m", true, {{{table::instance, {1}, {2}}, {3}, true, true, true, "r"}}});
  all.emplace_back(application_revision{head,
                                        {3},
                                        "v",
                                        "i",
                                        {{"a", "b"}},
                                        {{"d", {{"k", "v"}}}},
                                        {{"c", "d"}},
                                        {{"e", {{"k", "v"}}}},
                                        true,
                                        "f",
                                        {4},
                                        {{5}}});
  all.emplace_back(
      network_peer{head, {3}, "p", "d", {}, "shop", "lan", {table::network, {1}, {2}}});
  all.emplace_back(device_report{head, {{"usb", "1-2", "v", "p", "s", "n", "g", "h"}}});
  all.emplace_back(access_grant{head, "user:a", {{{3}, access_role::user}}});
  all.emplace_back(oidc_provider{head, "i", "a", "t", "r", {"k"}});
  all.emplace_back(acme_state{head, "c", "k", "i", {{"a", "b"}}, true, {{"t", "r"}}, "s", 4, 5});
  all.emplace_back(open_problem{head, "n", "s", {2}, {{3}}});
  all.emplace_back(delivery_cursor{head, "n", 7});
  all.emplace_back(
      drill_result{head, drill_kind::restore, drill_outcome::failed, {2}, "r", {"m"}, 3, 4, 5});
  all.emplace_back(maintenance_plan{head,
                                    "u",
                                    {"c"},
                                    {"r"},
                                    true,
                                    9,
                                    maintenance_state::paused,
                                    {{2}},
                                    {{3}, maintenance_step::reboot, 1, true, "b", {{4}}},
                                    {{5}},
                                    "m",
                                    "o"});
  all.emplace_back(volume_replica{head, 7, true});
  all.emplace_back(file_position{head, "1 t", 7, {8}, file_fault::older, {{2}}, true});
  all.emplace_back(pending_failover{head, 7, true});
  return all;
}

std::string hex(std::string_view bytes) {
  std::string text;
  for (const unsigned char b : bytes) {
    char two[3];
    std::snprintf(two, sizeof two, "%02x", b);
    text += two;
  }
  return text;
}

std::string unhex(const std::string& text) {
  std::string bytes;
  for (std::size_t i = 0; i + 1 < text.size(); i += 2)
    bytes += static_cast<char>(std::stoi(text.substr(i, 2), nullptr, 16));
  return bytes;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(codec_of_rows)

BOOST_AUTO_TEST_CASE(every_table_has_a_sample_and_comes_back_as_it_was) {
  const auto all = samples();
  BOOST_TEST(all.size() == std::variant_size_v<object>);
  for (const auto& row : all) {
    auto back = codec::decode_row(codec::encode(row).bytes());
    BOOST_REQUIRE(back.ok());
    BOOST_CHECK(*back == row);
  }
}

/// The samples above stand as older builds wrote them.
BOOST_AUTO_TEST_CASE(fields_added_later_come_back) {
  member m;
  m.own_config = {{"core.metrics_address", ":8444"}};
  cluster c;
  c.fingerprint = "ab";
  image i;
  i.root_at = 404;
  i.last_used_ms = 5;
  i.origin = {"https://images", "simplestreams", "pem", "debian/12"};
  BOOST_TEST(codec::level_of(create_object{i}) == levels::second);
  i.origin_is_trusted = true;
  BOOST_TEST(codec::level_of(create_object{i}) == levels::third);
  BOOST_TEST(codec::level_of(replace_object{i, {}}) == levels::third);
  for (const object& row : {object{m}, object{c}, object{i}})
    BOOST_CHECK(*codec::decode_row(codec::encode(row).bytes()) == row);
}

BOOST_AUTO_TEST_CASE(parts_come_back) {
  storage_pool p;
  p.across = {true, 4, {{{2}, {{{"source", "/x"}}, part_state::errored, "no", 3}}, {{7}, {}}}};
  network n;
  n.across = p.across;
  for (const object& row : {object{p}, object{n}}) {
    auto back = codec::decode_row(codec::encode(row).bytes());
    BOOST_REQUIRE(back.ok());
    BOOST_CHECK(*back == row);
  }
}

BOOST_AUTO_TEST_CASE(a_cut_row_is_refused_or_harmless) {
  for (const auto& row : samples()) {
    const auto whole = codec::encode(row);
    for (std::size_t size = 0; size < whole.size_bytes(); size += 3)
      (void)codec::decode_row(whole.bytes().substr(0, size)).ok();
    BOOST_CHECK(!codec::decode_row({}).ok());
  }
}

BOOST_AUTO_TEST_CASE(flipped_bits_are_refused_or_harmless) {
  std::mt19937 chance(1);
  for (const auto& row : samples()) {
    const auto whole = std::string(codec::encode(row).bytes());
    for (int i = 0; i < 400; ++i) {
      auto bytes = whole;
      bytes[chance() % bytes.size()] ^= static_cast<char>(1 << chance() % 8);
      (void)codec::decode_row(bytes).ok();
    }
  }
}

/// Rows as an older build has written them are read as they were meant. MUSTER_WRITE_GOLDEN=1
/// appends nothing and changes nothing: it writes the file anew, which only a new table justifies.
BOOST_AUTO_TEST_CASE(rows_of_older_builds_are_read) {
  const auto all = samples();
  if (std::getenv("MUSTER_WRITE_GOLDEN")) {
    std::ofstream out(MUSTER_GOLDEN);
    for (const auto& row : all) out << hex(codec::encode(row).bytes()) << "\n";
  }
  std::ifstream in(MUSTER_GOLDEN);
  std::string line;
  std::size_t n = 0;
  while (std::getline(in, line)) {
    auto row = codec::decode_row(unhex(line));
    BOOST_REQUIRE(row.ok());
    BOOST_CHECK_MESSAGE(*row == all.at(n), "golden row " << n);
    ++n;
  }
  BOOST_TEST(n == all.size());
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_SUITE(codec_of_messages)

BOOST_AUTO_TEST_CASE(commands_come_back) {
  for (const auto& row : samples()) {
    command c{{{1}, {2}, 3}, {"root", "unix", "@"}, "trace", create_object{row}};
    auto back = codec::decode_command(codec::encode(c));
    BOOST_REQUIRE(back.ok());
    BOOST_CHECK(*back == c);
  }
  const command others[] = {
      {{{1}, {2}, 3}, {}, {}, join_member{"hash", {}, {{table::network, "n", "k", "v"}}}},
      {{{1}, {2}, 3}, {}, {}, move_instance{{table::instance, {1}, {2}}, {3}}},
      {{{1}, {2}, 3}, {}, {}, carry_instance{{table::instance, {1}, {2}}, {3}, {4}}},
      {{{1}, {2}, 3},
       {},
       {},
       remake_object{{table::volume, {1}, {2}}, {4}, volume{}, true, {volume_snapshot{}}}},
      {{{1}, {2}, 3}, {}, {}, turn_member{{1}, member_state::created, member_state::evacuating}},
      {{{1}, {2}, 3}, {}, {}, want_instance{{table::instance, {1}, {2}}, power::running, "start"}},
      {{{1}, {2}, 3},
       {},
       {},
       report_instance{{table::instance, {1}, {2}}, 4, instance_status::frozen, "paused"}},
      {{{1}, {2}, 3}, {}, {}, set_config{{{"a", "b"}}, {4}}},
      {{{1}, {2}, 3}, {}, {}, drop_outdated{}},
      {{{1}, {2}, 3}, {}, {}, note_member{{4}, false}},
      {{{1}, {2}, 3}, {}, {}, note_health{{{{4}, true, 5, 2}, {{6}, false, 0, 0}}}},
      {{{1}, {2}, 3}, {}, {}, raise_level{2}},
      {{{1}, {2}, 3}, {}, {}, recover_cluster{2, 3, {4}, {{5}, {6}}}},
      {{{1}, {2}, 3}, {}, {}, note_roles{{{{4}, "voter", "why"}}}},
      {{{1}, {2}, 3}, {}, {}, set_config{{}, {4}, {2}, {{"a", "b"}}}},
      {{{1}, {2}, 3}, {}, {}, put_group{{{}, "g", "d", {}}, true, true, {"n1"}, {7}}},
      {{{1}, {2}, 3}, {}, {}, remove_member{{4}, true}},
      {{{1}, {2}, 3}, {}, {}, relocate_member{{4}, "a:1"}},
      {{{1}, {2}, 3}, {}, {}, set_cluster_certificate{"pem", "ab", {{"uuid", "sealed"}}, {5}}},
      {{{1}, {2}, 3},
       {},
       {},
       report_part{
           {table::network, {}, {2}}, {3}, 4, part_state::errored, "why", {{"source", "x"}}}},
      {{{1}, {2}, 3},
       {},
       {},
       raise_warning{"t", {3}, {table::network, {}, {2}}, "m", severity::moderate}},
      {{{1}, {2}, 3}, {}, {}, settle_warning{"t", {3}, {table::network, {}, {2}}}},
      {{{1}, {2}, 3}, {}, {}, lease_addresses{{table::instance, {1}, {2}}}},
      {{{1}, {2}, 3}, {}, {}, note_vault{vault_note{}}},
      {{{1}, {2}, 3}, {}, {}, report_host{host_report{}}},
      {{{1}, {2}, 3}, {}, {}, plan_evacuation{evacuation_plan{}}},
      {{{1}, {2}, 3}, {}, {}, record_revision{application_revision{}}},
      {{{1}, {2}, 3}, {}, {}, assign_gateway{{4}, 5, {6}}},
      {{{1}, {2}, 3}, {}, {}, claim_devices{{table::instance, {1}, {2}}, 3, true}},
      {{{1}, {2}, 3}, {}, {}, set_role{"group:a", {4}, access_role::admin}},
      {{{1}, {2}, 3}, {}, {}, record_events{{event{}}}},
      {{{1}, {2}, 3}, {}, {}, store_progress{acme_state{}}},
      {{{1}, {2}, 3}, {}, {}, announce_problem{open_problem{}, "t"}},
      {{{1}, {2}, 3}, {}, {}, note_volume_replica{{4}, {5}, 6, true}},
      {{{1}, {2}, 3},
       {},
       {},
       promote_volume{{table::volume, {1}, {2}}, {3}, {4}, {5}, {{"a", "b"}}}},
      {{{1}, {2}, 3},
       {},
       {},
       record_position{{table::volume, {1}, {2}}, "l", 3, {4}, file_fault::newer, "m", true}},
      {{{1}, {2}, 3}, {}, {}, note_newer_replica{{table::instance, {1}, {2}}, "l", {3}, true, "m"}},
      {{{1}, {2}, 3}, {}, {}, accept_files{volume{}, {4}, {volume_snapshot{}}, 5}},
      {{{1}, {2}, 3}, {}, {}, adopt_replica{instance{}, {4}, {volume{}}, 5}},
  };
  for (const auto& c : others) {
    auto back = codec::decode_command(codec::encode(c));
    BOOST_REQUIRE(back.ok());
    BOOST_CHECK(*back == c);
  }
}

BOOST_AUTO_TEST_CASE(link_messages_come_back_and_cut_ones_do_not_crash) {
  raft::entry e;
  e.term = {4};
  e.index = {9};
  e.payload = blob::copy_of("12345678abcdefgh");
  codec::link_message m;
  m.sequence = 3;
  m.session = 8;
  m.body = raft::message{{1}, {2}, {4}, raft::append_request{{8}, {4}, {7}, {e}}};
  const auto bytes = codec::encode(m);
  auto back = codec::decode_link_message(bytes);
  BOOST_REQUIRE(back.ok());
  const auto& append = std::get<raft::append_request>(std::get<raft::message>(back->body).body);
  BOOST_REQUIRE(append.entries.size() == 1U);
  BOOST_CHECK(append.entries[0] == e);
  for (std::size_t words = 0; words < bytes.words().size(); ++words)
    (void)codec::decode_link_message(blob(bytes.owner(), words)).ok();
}

BOOST_AUTO_TEST_CASE(chains_come_back) {
  const auto back = [](raft::message_body body) {
    codec::link_message m;
    m.body = raft::message{{1}, {2}, {4}, std::move(body)};
    auto read = codec::decode_link_message(codec::encode(m));
    BOOST_REQUIRE(read.ok());
    return std::get<raft::message>(read->body).body;
  };
  const raft::chain_point at{{9}, 0xfedcba9876543210ULL};
  raft::append_response a;
  a.applied = at;
  BOOST_CHECK(std::get<raft::append_response>(back(a)).applied == at);
  BOOST_CHECK(std::get<raft::heartbeat>(back(raft::heartbeat{{7}, 3, at})).condemned == at);
  const auto h = std::get<raft::heartbeat_response>(back(raft::heartbeat_response{3, at, true}));
  BOOST_CHECK(h.applied == at && h.condemned && h.read_round == 3);
  raft::snapshot_offer offer;
  offer.meta.digest = at.digest;
  BOOST_CHECK(std::get<raft::snapshot_offer>(back(offer)).meta == offer.meta);
}

BOOST_AUTO_TEST_CASE(garbage_is_never_a_message) {
  std::mt19937_64 chance(2);
  for (int i = 0; i < 2000; ++i) {
    std::string bytes(8 * (1 + chance() % 20), '\0');
    for (auto& b : bytes) b = static_cast<char>(chance());
    (void)codec::decode_link_message(blob::copy_of(bytes)).ok();
    (void)codec::decode_command(blob::copy_of(bytes)).ok();
    (void)codec::decode_join_request(bytes).ok();
    (void)codec::decode_join_accepted(bytes).ok();
    (void)codec::decode_snapshot_manifest(bytes).ok();
  }
}

BOOST_AUTO_TEST_CASE(snapshot_manifests_come_back) {
  const codec::snapshot_manifest m{
      {7}, 1024, {{"CURRENT", 16, std::string(32, 'd')}, {"a", 0, ""}}};
  auto back = codec::decode_snapshot_manifest(codec::encode(m).bytes());
  BOOST_REQUIRE(back.ok());
  BOOST_CHECK(*back == m);
}

BOOST_AUTO_TEST_CASE(probe_reports_come_back) {
  const codec::probe_report p{"n1", "0.1.0", "leader", {3}, "n1", {9}, {8}, {"n1", "n2"}, 1234};
  auto back = codec::decode_probe_report(codec::encode(p));
  BOOST_REQUIRE(back.ok());
  BOOST_CHECK(*back == p);
}

BOOST_AUTO_TEST_SUITE_END()
