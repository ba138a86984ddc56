#include "schemas/chain.hpp"
#include "schemas/codec/capnp_versions.hpp"
#include "schemas/codec/codec.hpp"
#include "schemas/codec/levels.hpp"

#include <boost/test/unit_test.hpp>
#include <capnp/any.h>
#include <capnp/serialize.h>

#include <fstream>
#include <map>

using namespace muster;

namespace {

/// Sets each field to a value derived from its name, so that swapped fields are detected.
struct filler {
  bool only_set = false;  ///< skips fields that have their initial value
  bool as_first = false;  ///< skips fields that were added after the first format level

  static std::uint64_t number(std::string_view name) {
    std::uint64_t n = name.size();
    for (const char c : name) n = (n * 31 + static_cast<unsigned char>(c)) % 65'521;
    return n + 2;
  }
  void fill(std::string& to, std::string_view name) { to = name; }
  void fill(bool& to, std::string_view) { to = true; }
  template <class T>
    requires std::is_integral_v<T>
  void fill(T& to, std::string_view name) {
    to = static_cast<T>(number(name));
  }
  template <class T>
    requires std::is_enum_v<T>
  void fill(T& to, std::string_view) {
    to = T::last;
  }
  // These two enums have grown since the golden file was written, so they get the enumerator that
  // was their last one at that time.
  void fill(table& to, std::string_view) { to = table::volume_snapshot; }
  void fill(member_state& to, std::string_view) { to = member_state::restoring; }
  template <class Tag>
  void fill(strong<std::uint64_t, Tag>& to, std::string_view name) {
    to = {number(name)};
  }
  void fill(string_map& to, std::string_view name) {
    to = {{"", "unnamed"}, {std::string(name), "value"}, {"z", ""}};
  }
  void fill(device_map& to, std::string_view name) {
    to = {{std::string(name), {{"a", "b"}}}, {"z", {}}};
  }
  void fill(std::map<member_id, part>& to, std::string_view name) {
    if (!only_set) to = {{{1}, {}}, {{number(name)}, {}}};
    fill(to.begin()->second, name);
  }
  template <class T>
  void fill(std::vector<T>& to, std::string_view name) {
    to.resize(2);
    for (auto& one : to) fill(one, name);
  }
  void fill(object& to, std::string_view name) {
    if (std::holds_alternative<counters>(to)) to = profile{};
    std::visit([&](auto& row) { fill(row, name); }, to);
  }
  void fill(outcome& to, std::string_view) {
    to = {false, {errc::corrupt, "why"}, {number("id")}, "detail"};
  }
  template <class T, class... Since>
  void set(T& field, std::string_view name, Since...) {
    if (sizeof...(Since) != 0 && as_first) return;
    if (!only_set || !(field == T{})) fill(field, name);
  }
  void set(instance& was, std::string_view name) {
    fill(was, name);
    was.head = {};  // the copy of an instance in a snapshot has no record header
  }

#define SET(member, Name, ...) set(to.member, #member __VA_OPT__(, levels::) __VA_ARGS__)
#define FILL(type, ...) \
  void fill(type& to, std::string_view) { FIELDS_##type(SET); }
#define FILL_RECORD(type, ...)            \
  void fill(type& to, std::string_view) { \
    to.head = {{1}, {2}, {3}, {4}, 5, 6}; \
    FIELDS_##type(SET);                   \
  }
#define FILL_NONE(type, ...) \
  void fill(type&, std::string_view) {}
  ALL_PARTS(FILL)
  ALL_RECORDS(FILL_RECORD)
  ALL_COMMANDS(FILL, FILL, FILL_NONE)
  void fill(note_health::change& to, std::string_view) { FIELDS_health_change(SET); }
  void fill(note_roles::change& to, std::string_view) { FIELDS_role_change(SET); }
};

/// Returns one value of each alternative of the variant `Kinds`, with its fields set by `with`.
template <class Kinds, std::size_t... I>
std::vector<Kinds> all_filled(filler with, std::index_sequence<I...>) {
  std::vector<Kinds> all{Kinds{std::variant_alternative_t<I, Kinds>{}}...};
  for (auto& one : all) std::visit([&](auto& value) { with.fill(value, ""); }, one);
  return all;
}
template <class Kinds>
std::vector<Kinds> all_filled(filler with = {}) {
  return all_filled<Kinds>(with, std::make_index_sequence<std::variant_size_v<Kinds>>());
}

/// Returns one message of each kind that members exchange, with every field set.
std::vector<codec::link_message> messages() {
  const raft::chain_point at{{21}, 22};
  const raft::configuration members{{{1}, {2}}, {{3}}, {{4}}, {{5}, {6}}};
  raft::entry said{{4}, {9}, raft::entry_kind::command, 5, blob::copy_of("12345678abcdefgh"), {}};
  raft::entry changed{{4}, {10}, raft::entry_kind::configuration, 6, {}, nullptr};
  changed.members = std::make_shared<const raft::configuration>(members);
  const raft::message_body raft[] = {raft::vote_request{true, true, {7}, {8}},
                                     raft::vote_response{true, true},
                                     raft::append_request{{8}, {4}, {7}, {said, changed}},
                                     raft::append_response{true, {11}, {12}, {13}, {14}, at},
                                     raft::heartbeat{{15}, 16, at},
                                     raft::heartbeat_response{17, at, true},
                                     raft::read_request{18},
                                     raft::read_response{19, true, {20}},
                                     raft::snapshot_offer{{{1}, {2}, 3, members, 4}},
                                     raft::timeout_now{}};
  std::vector<codec::link_body> bodies{
      codec::hello{1, 2, "cluster", 3, 4, {5}, {6}, {7}, 8, "version"}, codec::beat{9}};
  for (const auto& body : raft) bodies.emplace_back(raft::message{{1}, {2}, {3}, body});
  bodies.emplace_back(codec::submit{10, blob::copy_of("12345678")});
  bodies.emplace_back(codec::submit_refused{11, {errc::busy, "why"}});
  bodies.emplace_back(codec::operation_event{"json"});
  bodies.emplace_back(codec::hand_over{true});
  bodies.emplace_back(codec::presence{true, true, {{21}, {22}}});
  bodies.emplace_back(codec::event_for_all{"json"});
  bodies.emplace_back(codec::presence{.is_patient = true});
  bodies.emplace_back(codec::member_event{blob::copy_of("12345678"), true});
  bodies.emplace_back(codec::event_subscription{23, true, {{{24}, 25, 26}}});
  bodies.emplace_back(
      codec::event_batch{27, {{{28}, 29, 30, 31, blob::copy_of("12345678")}}, {{32}, {33}}});
  bodies.emplace_back(codec::event_receipt{34, 35});
  std::vector<codec::link_message> all;
  for (auto& body : bodies) all.push_back({1, 2, 3, 4, std::move(body)});
  return all;
}

/// Returns `all` with every non-default field set again to the value that `filler` derives from the
/// field's name. The result equals the input only if each field already held that value.
template <class Kinds>
Kinds refilled(Kinds all) {
  std::visit([](auto& value) { filler{true}.fill(value, ""); }, all);
  return all;
}

command command_with(command_body body) {
  return {{{1}, {2}, 3}, {"username", "protocol", "address"}, "trace", std::move(body)};
}

std::uint64_t digest_of(const object& row, std::uint32_t level) {
  chain c({}, 0);
  c.begin({1});
  c.put(row, level);
  return c.value();
}

std::string hex(std::string_view bytes) {
  std::string text;
  for (const unsigned char b : bytes)
    for (const auto half : {b >> 4, b & 15}) text += "0123456789abcdef"[half];
  return text;
}
blob unhex(std::string_view text) {
  std::string bytes;
  for (std::size_t i = 0; i + 1 < text.size(); i += 2)
    bytes += static_cast<char>(std::stoi(std::string(text.substr(i, 2)), nullptr, 16));
  return blob::copy_of(bytes);
}

/// Returns whether two Cap'n Proto messages are equal, ignoring additional fields that are not set.
bool is_same_message(const blob& a, const blob& b) {
  const auto open = [](const blob& all) {
    return capnp::FlatArrayMessageReader(
        {reinterpret_cast<const capnp::word*>(all.words().data()), all.words().size()});
  };
  auto left = open(a);
  auto right = open(b);
  return left.getRoot<capnp::AnyStruct>() == right.getRoot<capnp::AnyStruct>();
}

}  // namespace

BOOST_AUTO_TEST_SUITE(fields)

BOOST_AUTO_TEST_CASE(every_record_field_survives_encoding_and_decoding) {
  for (const auto& row : all_filled<object>()) {
    const auto back = codec::decode_row(codec::encode(row).bytes());
    BOOST_CHECK_MESSAGE(back.ok() && *back == row, "record " << row.index());
  }
  for (auto& body : all_filled<command_body>()) {
    const auto c = command_with(body);
    const auto back = codec::decode_command(codec::encode(c));
    BOOST_CHECK_MESSAGE(back.ok() && *back == c, "command " << body.index());
  }
}

BOOST_AUTO_TEST_CASE(every_message_survives_encoding_and_decoding) {
  for (const auto& m : messages()) {
    const auto bytes = codec::encode(m);
    const auto back = codec::decode_link_message(bytes);
    BOOST_REQUIRE(back.ok());
    BOOST_CHECK(codec::encode(*back) == bytes);
  }
  const codec::join_request asked{
      "name", "address", "x86_64", "secret", {{table::network, "n", "k", "v"}}};
  BOOST_CHECK(*codec::decode_join_request(codec::encode(asked).bytes()) == asked);
  const codec::join_accepted accepted{
      {1}, "cluster", 2, 3, "certificate", "key", {{{4}, "name", "address", "print"}, {}}};
  BOOST_CHECK(*codec::decode_join_accepted(codec::encode(accepted).bytes()) == accepted);
}

/// Each line of golden/fields.txt holds the kind of an object, its digests at the first and third
/// format level (0 if it has none), and its bytes. MUSTER_WRITE_GOLDEN=FILE writes this build's
/// lines to FILE. Append new lines only; never change existing lines.
BOOST_AUTO_TEST_CASE(stored_data_is_decoded_and_encoded_to_the_same_bytes) {
  if (const char* to = std::getenv("MUSTER_WRITE_GOLDEN")) {
    std::ofstream out(to);
    auto rows = all_filled<object>();
    for (auto& row : all_filled<object>({false, true}))
      if (row != rows[row.index()]) rows.push_back(std::move(row));
    for (const auto& row : rows)
      out << "row " << digest_of(row, levels::first) << " " << digest_of(row, levels::third) << " "
          << hex(codec::encode(row).bytes()) << "\n";
    for (auto& body : all_filled<command_body>())
      out << "command 0 0 " << hex(codec::encode(command_with(body)).bytes()) << "\n";
    for (const auto& m : messages()) out << "message 0 0 " << hex(codec::encode(m).bytes()) << "\n";
  }
  std::ifstream in(MUSTER_GOLDEN_FIELDS);
  std::string kind;
  std::string text;
  std::uint64_t first = 0;
  std::uint64_t third = 0;
  std::size_t count = 0;
  const auto sent = messages();
  auto next = sent.begin();
  for (; in >> kind >> first >> third >> text; ++count) {
    const auto bytes = unhex(text);
    if (kind == "row") {
      const auto row = codec::decode_row(bytes.bytes());
      BOOST_REQUIRE(row.ok());
      BOOST_TEST(digest_of(*row, levels::first) == first);
      BOOST_TEST(digest_of(*row, levels::third) == third);
      BOOST_CHECK_MESSAGE(refilled(*row) == *row && is_same_message(codec::encode(*row), bytes),
                          count);
    } else if (kind == "message") {
      BOOST_REQUIRE(next != sent.end());
      BOOST_CHECK_MESSAGE(is_same_message(codec::encode(*next++), bytes), count);
      BOOST_CHECK_MESSAGE(is_same_message(codec::encode(*codec::decode_link_message(bytes)), bytes),
                          count);
    } else {
      const auto c = codec::decode_command(bytes);
      BOOST_REQUIRE(c.ok());
      BOOST_CHECK_MESSAGE(refilled(c->body) == c->body && is_same_message(codec::encode(*c), bytes),
                          count);
    }
  }
  BOOST_CHECK(next == sent.end());
  BOOST_TEST(count > std::variant_size_v<object> + std::variant_size_v<command_body>);
}

BOOST_AUTO_TEST_SUITE_END()
