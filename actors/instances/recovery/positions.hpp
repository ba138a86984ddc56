#pragma once
#include "actors/instances/instances_actor.hpp"

/// Records the position of the files of this member's instances and volumes, and holds an object
/// whose files disagree with its record: see schemas/file_positions.hpp. All functions block.
namespace muster::instances {

/// The part of `instances_settings` that positions need, so that workflows can record them too.
struct position_access {
  std::string data_dir;
  std::function<std::optional<acting_member>()> acting;
  std::function<status()> readable;
  std::function<status(command_body)> write;
  std::function<status(const std::string& pool)> check_pool;
};
position_access position_access_of(const instances_settings& with);

enum class position_step : std::uint8_t {
  compare,  ///< records or clears a fault
  follow,   ///< also advances the position if the object's records have changed
  advance,  ///< also advances the position in any case
};
/// Compares the files of an instance or volume with its record, and records the result. For an
/// instance, the caller must be an operation in the instance's queue.
status update_position(const position_access& with, const row_key& of, position_step step);
/// Runs `update_position` for an instance and its volumes. The volumes advance with the instance.
status update_positions(const position_access& with, const row_key& of, position_step step);
/// Advances the position of an idle instance whose records have changed. Returns false if the files
/// seem to disagree with what is recorded, which an operation in the queue has to verify.
bool follow_idle_instance(const position_access& with, const instance& row);
/// Checks that the instance and its volumes are not held, and seem to be at their positions.
status check_in_position(const position_access& with, const row_key& of);

/// Runs before an operation in an instance's queue. Fails if the operation would use or replace
/// files that are held.
status check_files_before(const instances_settings& with, const order& what, const instance& row);
/// Holds an instance whose start has failed because its files are missing. The comparison before
/// the start cannot tell that without a recorded position, as just after a launch or a move.
void note_missing_files_after(const instances_settings& with, const order& failed);
/// Advances the positions after an operation that has changed the instance's files or state.
void advance_positions_after(const instances_settings& with, const order& what);

}  // namespace muster::instances
