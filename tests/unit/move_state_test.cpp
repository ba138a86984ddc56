#include "schemas/move_state.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

using namespace muster;

namespace {

constexpr const char* mark_key = "volatile.evacuate.power";

/// The tables name states by letters, in the order of the enumerations.
constexpr std::string_view mark_letters =
    "-RFMeu";                                      // none, running, frozen, moving, empty, unknown
constexpr std::string_view power_letters = "srf";  // stopped, running, frozen
constexpr std::string_view destination_letters = "ny";
static_assert(mark_letters.size() == static_cast<std::size_t>(stop_mark::last) + 1);
static_assert(power_letters.size() == static_cast<std::size_t>(power::last) + 1);

/// A state, as the letters of its mark, `wanted`, `resume` and destination.
using state_name = std::array<char, 4>;
/// A set of states, as the letters that each part may have. "*" stands for all letters.
using state_pattern = std::array<std::string_view, 4>;

struct transition {
  move_event event;
  state_pattern from;
  move_step expected;
};

std::vector<transition> transitions() {
  using enum move_event;
  using action = move_action;
  using mark = stop_mark;
  constexpr auto keep = std::nullopt;
  // clang-format off
  return {
    // event                         mark     wanted resume destination  action, new mark, new `wanted`
    {move_begun,                    {"*",     "s",  "*",  "*"}, {}},
    {move_begun,                    {"*",     "rf", "*",  "*"}, {action::stop, mark::moving}},
    {maintenance_move_begun,        {"*",     "s",  "*",  "*"}, {}},
    {maintenance_move_begun,        {"*",     "rf", "*",  "*"}, {action::stop, mark::running}},
    {frozen_maintenance_move_begun, {"*",     "s",  "*",  "*"}, {}},
    {frozen_maintenance_move_begun, {"*",     "rf", "*",  "*"}, {action::stop, mark::frozen}},

    {evacuated_in_place,            {"*",     "s",  "s",  "*"}, {}},
    {evacuated_in_place,            {"*",     "s",  "r",  "*"}, {action::stop, mark::running}},
    {evacuated_in_place,            {"*",     "s",  "f",  "*"}, {action::stop, mark::frozen}},
    {evacuated_in_place,            {"*",     "r",  "*",  "*"}, {action::stop, mark::running}},
    {evacuated_in_place,            {"*",     "f",  "*",  "*"}, {action::stop, mark::frozen}},
    {evacuated_with_memory,         {"*",     "s",  "sr", "*"}, {action::stop, mark::running}},
    {evacuated_with_memory,         {"*",     "s",  "f",  "*"}, {action::stop, mark::frozen}},
    {evacuated_with_memory,         {"*",     "r",  "*",  "*"}, {action::stop, mark::running}},
    {evacuated_with_memory,         {"*",     "f",  "*",  "*"}, {action::stop, mark::frozen}},

    {source_stopped,                {"*",     "s",  "s",  "*"}, {action::none, mark::none}},
    {source_stopped,                {"*",     "s",  "rf", "*"}, {}},
    {source_stopped,                {"*",     "rf", "*",  "*"}, {}},

    {start_requested,               {"-RMeu", "*",  "sr", "*"}, {action::start}},
    {start_requested,               {"-RMeu", "*",  "f",  "*"}, {action::start_frozen}},
    {start_requested,               {"F",     "*",  "*",  "*"}, {action::start_frozen}},
    {start_turn_reached,            {"*",     "s",  "*",  "*"}, {action::start, mark::none}},
    {start_turn_reached,            {"*",     "rf", "*",  "*"}, {action::none, mark::none}},
    {start_failed,                  {"*",     "s",  "*",  "*"}, {action::try_other_member, mark::running}},
    {start_failed,                  {"*",     "rf", "*",  "*"}, {}},
    {completed,                     {"*",     "*",  "*",  "*"}, {action::none, mark::none}},

    {move_failed,                   {"-e",    "*",  "*",  "*"}, {}},
    {move_failed,                   {"RFMu",  "*",  "*",  "*"}, {action::start, mark::none}},
    {move_interrupted,              {"-RFeu", "*",  "*",  "*"}, {}},
    {move_interrupted,              {"M",     "*",  "*",  "*"}, {action::start, mark::none}},
    {delivery_interrupted,          {"*",     "*",  "*",  "n"}, {}},
    {delivery_interrupted,          {"*",     "*",  "*",  "y"}, {action::remove}},

    {found_stopped,                 {"*",     "*",  "s",  "*"}, {}},
    {found_stopped,                 {"-e",    "*",  "r",  "*"}, {action::none, keep, power::running}},
    {found_stopped,                 {"-e",    "*",  "f",  "*"}, {action::none, keep, power::frozen}},
    {found_stopped,                 {"RFu",   "*",  "rf", "*"}, {action::none, mark::none}},
    {found_stopped,                 {"M",     "*",  "rf", "*"}, {}},
    {found_stopped_in_maintenance,  {"*",     "*",  "s",  "*"}, {}},
    {found_stopped_in_maintenance,  {"-e",    "*",  "r",  "*"}, {action::none, keep, power::running}},
    {found_stopped_in_maintenance,  {"-e",    "*",  "f",  "*"}, {action::none, keep, power::frozen}},
    {found_stopped_in_maintenance,  {"RFMu",  "*",  "rf", "*"}, {}},

    {cancelled,                     {"-",     "*",  "*",  "*"}, {}},
    {cancelled,                     {"RFMeu", "*",  "*",  "*"}, {action::none, mark::none}},

    // The Raft state machine applies these steps, so members of all releases must agree on them.
    {failed_over,                   {"*",     "s",  "s",  "*"}, {action::none, mark::none, power::stopped}},
    {failed_over,                   {"*",     "s",  "r",  "*"}, {action::none, mark::none, power::running}},
    {failed_over,                   {"*",     "s",  "f",  "*"}, {action::none, mark::none, power::frozen}},
    {failed_over,                   {"*",     "r",  "*",  "*"}, {action::none, mark::none, power::running}},
    {failed_over,                   {"*",     "f",  "*",  "*"}, {action::none, mark::none, power::frozen}},
    {abandoned,                     {"*",     "*",  "*",  "*"}, {action::none, mark::none, power::stopped}},
  };
  // clang-format on
}

std::vector<state_name> all_states() {
  std::vector<state_name> all;
  for (const char mark : mark_letters)
    for (const char wanted : power_letters)
      for (const char resume : power_letters)
        for (const char destination : destination_letters)
          all.push_back({mark, wanted, resume, destination});
  return all;
}

bool matches(const state_pattern& pattern, const state_name& name) {
  return std::ranges::equal(pattern, name, [](std::string_view letters, char letter) {
    return letters == "*" || letters.find(letter) != std::string_view::npos;
  });
}

instance record_in(const state_name& name) {
  constexpr std::array stored{"", "RUNNING", "FROZEN", "MOVING", "", "running"};
  instance i;
  i.config["user.other"] = "kept";
  if (name[0] != '-') i.config[mark_key] = stored.at(mark_letters.find(name[0]));
  i.wanted = static_cast<power>(power_letters.find(name[1]));
  i.resume = static_cast<power>(power_letters.find(name[2]));
  if (name[3] == 'y') i.config["volatile.move.destination"] = "n2";
  return i;
}

std::string text_of(const state_name& name) { return {name.begin(), name.end()}; }

}  // namespace

BOOST_AUTO_TEST_SUITE(move_states)

BOOST_AUTO_TEST_CASE(each_state_and_event_has_one_row_and_gives_its_step) {
  const auto table = transitions();
  for (int number = 0; number <= static_cast<int>(move_event::last); ++number)
    for (const auto& name : all_states()) {
      BOOST_TEST_CONTEXT("event " << number << " in state " << text_of(name)) {
        const auto event = static_cast<move_event>(number);
        const auto applies = [&](const transition& row) {
          return row.event == event && matches(row.from, name);
        };
        BOOST_REQUIRE_EQUAL(std::ranges::count_if(table, applies), 1);
        BOOST_CHECK(next_move_step(record_in(name), event) ==
                    std::ranges::find_if(table, applies)->expected);
      }
    }
}

BOOST_AUTO_TEST_CASE(each_stored_state_is_parsed_and_classified) {
  for (const auto& name : all_states()) {
    BOOST_TEST_CONTEXT("state " << text_of(name)) {
      const auto state = move_state_of(record_in(name));
      BOOST_CHECK(state.mark == static_cast<stop_mark>(mark_letters.find(name[0])));
      BOOST_CHECK_EQUAL(state.destination.value_or("none"), name[3] == 'y' ? "n2" : "none");
      BOOST_CHECK_EQUAL(state.is_marked(), name[0] != '-');
      BOOST_CHECK_EQUAL(state.is_meant_to_run(), !matches({"-", "s", "s", "*"}, name));
      BOOST_CHECK_EQUAL(state.awaits_restore(), matches({"RFu", "*", "*", "*"}, name));
    }
  }
}

BOOST_AUTO_TEST_CASE(pool_of_a_live_migration_is_parsed) {
  instance i;
  BOOST_CHECK(!move_state_of(i).new_pool);
  i.config["volatile.move.pool"] = "fast";
  BOOST_CHECK_EQUAL(move_state_of(i).new_pool.value_or(""), "fast");
}

BOOST_AUTO_TEST_CASE(marks_are_written_as_their_stored_values) {
  const auto changes = [](std::optional<stop_mark> mark) {
    return config_changes({.mark = mark}, {{"user.other", "kept"}});
  };
  const auto with_mark = [](const char* value) {
    return string_map{{"user.other", "kept"}, {mark_key, value}};
  };
  BOOST_CHECK(changes(stop_mark::running) == with_mark("RUNNING"));
  BOOST_CHECK(changes(stop_mark::frozen) == with_mark("FROZEN"));
  BOOST_CHECK(changes(stop_mark::moving) == with_mark("MOVING"));
  BOOST_CHECK(changes(stop_mark::none) == with_mark(""));
  BOOST_CHECK((changes(std::nullopt) == string_map{{"user.other", "kept"}}));
}

BOOST_AUTO_TEST_CASE(applying_an_event_changes_only_what_its_step_names) {
  for (const auto& row : transitions())
    for (const auto& name : all_states()) {
      if (!matches(row.from, name)) continue;
      auto expected = name;
      if (const auto mark = row.expected.mark)
        expected[0] = mark_letters[static_cast<std::size_t>(*mark)];
      if (const auto wanted = row.expected.wanted) {
        expected[1] = power_letters[static_cast<std::size_t>(*wanted)];
        expected[2] = 's';
      }
      auto i = record_in(name);
      apply_move_event(i, row.event);
      BOOST_CHECK_MESSAGE(i == record_in(expected),
                          "event " << static_cast<int>(row.event) << " in state " << text_of(name));
    }
}

BOOST_AUTO_TEST_SUITE_END()
