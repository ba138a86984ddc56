#pragma once
#include "schemas/state_view.hpp"

/// Reads what the cluster has recorded about the position of the files of instances and volumes.
/// An object is *held* while its files, its record and its replicas disagree: muster then neither
/// uses nor cleans up its files, so that no state overwrites a newer state.
namespace muster {

/// Returns a text that changes whenever a recorded operation gives the object other files.
std::string lineage_of(const object& row);
/// Returns the stored position of an instance or volume, which may be from an earlier lineage.
file_position last_position_of(const state_view& s, object_id id);
/// Returns the stored position if it describes the object's current lineage.
std::optional<file_position> position_of(const state_view& s, const object& row);
file_fault fault_of(const state_view& s, const object& row);
/// Returns whether the record of an instance or volume has no files at all.
bool has_lost_files(const state_view& s, const object& row);
/// Returns the last log entry that has changed the object, its snapshots or its backups.
log_index version_of(const state_view& s, const object& row);

/// Checks that the object itself is not held.
/// @errors errc::refused, with the way out
status check_not_held(const state_view& s, const object& row);
/// Checks the instance and all its volumes.
status check_nothing_held(const state_view& s, const instance& i);

}  // namespace muster
