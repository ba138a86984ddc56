#include "schemas/move_state.hpp"

#include "schemas/basic/result.hpp"

#include <array>
#include <string_view>
#include <utility>

namespace muster {

namespace {

constexpr const char* stop_mark_key = "volatile.evacuate.power";
constexpr std::array<std::pair<stop_mark, std::string_view>, 3> stop_mark_texts{{
    {stop_mark::running, "RUNNING"},
    {stop_mark::frozen, "FROZEN"},
    {stop_mark::moving, "MOVING"},
}};

std::optional<std::string> stored_move_value(const instance& i, const char* key) {
  const auto found = i.config.find(key);
  return found == i.config.end() ? std::nullopt : std::optional(found->second);
}

stop_mark parse_stop_mark(const std::optional<std::string>& stored) {
  if (!stored) return stop_mark::none;
  for (const auto& [mark, text] : stop_mark_texts)
    if (text == *stored) return mark;
  return stored->empty() ? stop_mark::empty : stop_mark::unknown;
}

std::string stop_mark_text(stop_mark wanted) {
  for (const auto& [mark, text] : stop_mark_texts)
    if (mark == wanted) return std::string(text);
  MUSTER_ENSURE(wanted == stop_mark::none, "a step of a move writes only marks that have a text");
  return {};
}

/// Returns the power state that the instance has when no restart or move is under way.
power intended_power(const move_state& s) {
  return s.wanted == power::stopped ? s.resume : s.wanted;
}

bool has_mark_text(const move_state& s) { return s.is_marked() && s.mark != stop_mark::empty; }

move_step step_if(bool condition, const move_step& step) { return condition ? step : move_step{}; }

move_step step_for_stopped_instance(const move_state& s, bool is_in_maintenance) {
  if (s.resume == power::stopped) return {};
  if (!has_mark_text(s)) return {.wanted = s.resume};
  // Without the mark, the next reconciliation starts the instance. The event `move_interrupted`
  // handles the mark `moving`.
  return step_if(s.mark != stop_mark::moving && !is_in_maintenance, {.mark = stop_mark::none});
}

}  // namespace

bool move_state::is_meant_to_run() const {
  return intended_power(*this) != power::stopped || is_marked();
}

bool move_state::awaits_restore() const {
  return has_mark_text(*this) && mark != stop_mark::moving;
}

move_state move_state_of(const instance& i) {
  return {parse_stop_mark(stored_move_value(i, stop_mark_key)), i.wanted, i.resume,
          stored_move_value(i, move_pool_key), stored_move_value(i, destination_key)};
}

move_step next_move_step(const move_state& from, move_event event) {
  const auto intent = intended_power(from);
  const bool is_wanted = from.wanted != power::stopped;
  const move_step stop_in_place{move_action::stop,
                                intent == power::frozen ? stop_mark::frozen : stop_mark::running};
  const move_step start_and_unmark{move_action::start, stop_mark::none};
  const move_step unmark{.mark = stop_mark::none};
  switch (event) {
    case move_event::move_begun:
      return step_if(is_wanted, {move_action::stop, stop_mark::moving});
    case move_event::maintenance_move_begun:
      return step_if(is_wanted, {move_action::stop, stop_mark::running});
    case move_event::frozen_maintenance_move_begun:
      return step_if(is_wanted, {move_action::stop, stop_mark::frozen});
    case move_event::evacuated_in_place:
      return step_if(intent != power::stopped, stop_in_place);
    case move_event::evacuated_with_memory:
      return stop_in_place;
    case move_event::source_stopped:
      // A user's stop that began just before the mark was written could not remove the mark.
      return step_if(intent == power::stopped, unmark);
    case move_event::start_requested:
      return {from.resume == power::frozen || from.mark == stop_mark::frozen
                  ? move_action::start_frozen
                  : move_action::start};
    case move_event::start_turn_reached:
      return is_wanted ? unmark : start_and_unmark;
    case move_event::start_failed:
      // If the instance is wanted, it has started, and only the response was lost.
      return step_if(!is_wanted, {move_action::try_other_member, stop_mark::running});
    case move_event::completed:
      return unmark;
    case move_event::move_failed:
      return step_if(has_mark_text(from), start_and_unmark);
    case move_event::move_interrupted:
      return step_if(from.mark == stop_mark::moving, start_and_unmark);
    case move_event::delivery_interrupted:
      return step_if(from.destination.has_value(), {move_action::remove});
    case move_event::found_stopped:
      return step_for_stopped_instance(from, false);
    case move_event::found_stopped_in_maintenance:
      return step_for_stopped_instance(from, true);
    case move_event::cancelled:
      return step_if(from.is_marked(), unmark);
    case move_event::failed_over:
      return {.mark = stop_mark::none, .wanted = intent};
    case move_event::abandoned:
      return {.mark = stop_mark::none, .wanted = power::stopped};
  }
  return {};
}

move_step next_move_step(const instance& i, move_event event) {
  return next_move_step(move_state_of(i), event);
}

string_map config_changes(const move_step& step, string_map changes) {
  if (step.mark) changes[stop_mark_key] = stop_mark_text(*step.mark);
  return changes;
}

void apply_move_step(instance& i, const move_step& step) {
  if (step.mark == stop_mark::none)
    i.config.erase(stop_mark_key);
  else if (step.mark)
    i.config[stop_mark_key] = stop_mark_text(*step.mark);
  if (step.wanted) {
    i.wanted = *step.wanted;
    i.resume = power::stopped;
  }
}

void apply_move_event(instance& i, move_event event) {
  apply_move_step(i, next_move_step(i, event));
}

}  // namespace muster
