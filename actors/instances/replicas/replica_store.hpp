#pragma once
#include "actors/instances/replicas/replicas_core.hpp"
#include "schemas/tables.hpp"

/// Where replicas lie: see rounds.hpp and mirrors.hpp.
namespace muster::instances {

constexpr const char* round_name = "/round";  ///< with a holder: what is whole
constexpr const char* sent_name = "/sent";    ///< with the owner: what was begun last
constexpr const char* mirror_mark_name = "/mark";
constexpr const char* journal_name = "/journal";  ///< a round that may not be in the mirror yet
constexpr const char* opened_name = "/opened";    ///< the round that the instance may go on from
constexpr const char* going_name = "/going";      ///< was `round`: its parts leave the mirror
/// In what has arrived for an instance: its files wait in the mirror of this pool.
constexpr const char* in_mirror_name = "/mirror";
constexpr const char* next_list = ".next";

/// DIR/storage-pools/POOL/replicas
std::string replicas_folder(const std::string& data_dir, const std::string& pool);
std::string replica_store(const std::string& data_dir, const std::string& pool, object_id id);
/// Makes it, and notes whose it is. @errors errc::refused: it is another's
status claim_store(const std::string& data_dir, const std::string& store,
                   const std::string& cluster, const std::string& instance);
/// Whether this server has begun it since its records were last set back.
/// @param cluster for which; empty: whichever
bool is_own_store(const std::string& data_dir, const std::string& store,
                  const std::string& cluster = {});
/// Those that this server has begun go for good. @errors errc::refused: there are others
status empty_replicas(const std::string& data_dir, const std::string& folder);
/// @errors errc::not_found, errc::corrupt
result<round_note> load_round(const std::string& store, const char* name);
/// Where custom volumes of the pool lie that has this store.
std::string volumes_beside(const std::string& store);
/// What the folder of a volume or its snapshot is called where that round goes on.
std::string uuid_there(const std::string& uuid, const round_number& round);
/// The same of all volumes in a round, by what they are called with its owner.
string_map volumes_there(const round_note& note);
/// Names of the parts in it, whole or not.
std::vector<std::string> parts_in(const std::string& store);
/// Those that are whole, with where each was kept first. What has come counts only if `round` names
/// it: after a power cut it may look whole, and have lost what was written last.
std::map<std::string, std::string> held_parts(const std::string& store);

/// Empty: it has none.
std::string mirror_mark(const std::string& store);
/// With the owner: the file that lists the mirror of that member.
std::string list_of_mirror(const std::string& store, member_id on);
void drop_lists(const std::string& store, const std::vector<member_id>& but_of);
/// @param directory of an instance
bool waits_in_mirror(const std::string& directory);

}  // namespace muster::instances
