#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/spread_records.hpp"
#include "storage/snapshots/backup_file.hpp"

#include <string>

namespace muster::node {

/// Certificate and key that clients are shown, as a backup keeps them: the key is in no record.
result<std::string> pair_to_keep(const std::string& data_dir);

/// Lets the cluster of a backup go on in a new epoch from an empty data directory. This server
/// takes the place of the member `name`, as one that has lost its disk; the others join again.
/// Whatever cuts it short, the directory holds no member, or all of it.
/// @param address empty: that member's
/// @param overrides replace the member's keys of pools and networks. A pool with a given `source`
/// is set up as a new one.
/// @return the new epoch's number. @errors errc::refused: the directory holds a member
result<std::uint64_t> restore(const std::string& data_dir, const storage::backup_file& from,
                              const std::string& name, const std::string& address = {},
                              const std::vector<member_key>& overrides = {});

/// What a server gets that takes the place of a member.
struct restore_preview {
  std::vector<member_key> keys;
  string_map objects;  ///< names of its instances and volumes, by their origin in a vault
};
/// Reads that from a backup, which is unpacked in the empty directory `scratch`.
result<restore_preview> preview_restore(const std::string& scratch, const std::string& backup_file,
                                        const std::string& name,
                                        const std::vector<member_key>& overrides);

}  // namespace muster::node
