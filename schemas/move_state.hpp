#pragma once
#include "schemas/records.hpp"

#include <optional>
#include <string>

/// The state machine of moves, evacuations and restores. It reads an instance's record, and does no
/// I/O. The Raft state machine uses the events `failed_over` and `abandoned`, so a change to their
/// steps needs a new format level. docs/development/walk-files.md describes the states.
namespace muster {

/// The instance key with the pool that the current live migration copies the root disk to.
constexpr const char* move_pool_key = "volatile.move.pool";
/// The instance key with the name of the member that a new instance was placed on, while its files
/// are still on the member that has created them. The instance cannot start until its owner
/// changes, which removes the key. Set from format level 12.
constexpr const char* destination_key = "volatile.move.destination";

/// The parsed value of `volatile.evacuate.power`, which says that a move or an evacuation has
/// stopped a running instance, and who starts the instance again.
enum class stop_mark : unsigned char {
  none,     ///< the key is absent
  running,  ///< "RUNNING": the evacuation or `incus cluster restore` starts the instance
  frozen,   ///< "FROZEN": as `running`, and the instance is frozen after its start
  moving,   ///< "MOVING": the move starts the instance, or its owner if the move was interrupted
  empty,    ///< an empty value, which only a client can write
  unknown,  ///< any other value, which only a client can write
  last = unknown,
};

/// What an instance's record says about a move.
struct move_state {
  stop_mark mark = stop_mark::none;
  power wanted = power::stopped;
  power resume = power::stopped;
  std::optional<std::string> new_pool{};     ///< the value of `move_pool_key`
  std::optional<std::string> destination{};  ///< the value of `destination_key`

  [[nodiscard]] bool is_marked() const { return mark != stop_mark::none; }
  /// Returns whether the instance is to run once no move, evacuation or restart is under way.
  [[nodiscard]] bool is_meant_to_run() const;
  /// Returns whether a restore of the instance's member starts the instance.
  [[nodiscard]] bool awaits_restore() const;
};

move_state move_state_of(const instance& i);

enum class move_event : unsigned char {
  /// A move that starts the instance by itself is ready to stop the instance.
  move_begun,
  /// As `move_begun`, for a move that is part of an evacuation or a restore.
  maintenance_move_begun,
  /// As `maintenance_move_begun`, for an instance that was frozen when the move was requested.
  frozen_maintenance_move_begun,
  evacuated_in_place,     ///< an evacuation leaves the instance on its member
  evacuated_with_memory,  ///< an evacuation leaves a running VM on its member, and saves its memory
  source_stopped,         ///< the move's stop of a marked instance has ended
  start_requested,        ///< the owner is about to start the instance
  start_turn_reached,     ///< an evacuation or a restore reaches the instance in the boot order
  start_failed,           ///< an evacuated instance has not started on its new member
  completed,              ///< the move has ended, and no caller starts the instance later
  move_failed,            ///< the move has failed, and the instance is still on its member
  move_interrupted,       ///< the owner finds that no move of the instance is running
  delivery_interrupted,   ///< the owner finds that no delivery of the instance is running
  found_stopped,          ///< the owner finds the instance stopped, with no order under way
  /// As `found_stopped`, while a member is being evacuated or restored.
  found_stopped_in_maintenance,
  cancelled,    ///< a user stops the instance, or has moved the stopped instance
  failed_over,  ///< the instance gets a new owner without the help of its old owner
  abandoned,    ///< the instance's member is removed, or the record is recovered from files
  last = abandoned,
};

enum class move_action : unsigned char {
  none,
  stop,              ///< write the step's changes, and then stop the instance
  start,             ///< start the instance, and then write the step's changes
  start_frozen,      ///< start the instance, and then freeze it
  try_other_member,  ///< write the step's changes, and then move the instance again
  remove,            ///< delete the instance
};

/// What the caller has to do and to write after an event.
struct move_step {
  move_action action = move_action::none;
  std::optional<stop_mark> mark{};  ///< if set, replaces the instance's mark
  std::optional<power> wanted{};    ///< if set, replaces `instance::wanted`, and clears `resume`

  /// Returns whether the event has any effect.
  explicit operator bool() const { return action != move_action::none || mark || wanted; }
  bool operator==(const move_step&) const = default;
};

move_step next_move_step(const move_state& from, move_event event);
move_step next_move_step(const instance& i, move_event event);

/// Returns `changes` with the step's change to the instance's configuration. An empty value stands
/// for the removal of a key.
string_map config_changes(const move_step& step, string_map changes = {});
/// Writes the step's changes into the record.
void apply_move_step(instance& i, const move_step& step);
/// Writes the changes that follow from the event into the record.
void apply_move_event(instance& i, move_event event);

}  // namespace muster
