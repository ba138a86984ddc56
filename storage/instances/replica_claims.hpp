#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

/// The data directory has a note for each replica that this server has accepted. A rollback of that
/// directory removes the later notes, while a pool on another disk keeps the replicas. A replica
/// without a note may therefore be the only copy of its data, although no record asks for it.
namespace muster::instances {

/// Returns the name of the note for the replica directory `store`. Each directory has its own note,
/// because an undeleted instance and a detached volume get new directories.
/// @param instance the instance's UUID
std::string claim_name(const std::string& store, const std::string& instance);
/// Notes durably that this server has accepted the directory, and these volumes in it.
/// @param claim a name from `claim_name`
status note_replica_claim(const std::string& data_dir, const std::string& claim,
                          const std::vector<std::uint64_t>& volumes);
/// @param volume the id of a volume that must be noted too, or 0
bool has_replica_claim(const std::string& data_dir, const std::string& claim, std::uint64_t volume);
/// Marks the directory of a volume's replica as being from a time that the records have lost. The
/// mark outlasts later notes of the same id, so that only an operator takes the replica over.
status mark_forgotten(const std::string& store);
bool is_forgotten(const std::string& store);
status unmark_forgotten(const std::string& store);
/// Deletes the notes whose names are not in `stored`. Keeps the notes of the last hour,
/// because a note is written before the directory of its replica is created.
void prune_replica_claims(const std::string& data_dir, const std::set<std::string>& stored);

}  // namespace muster::instances
