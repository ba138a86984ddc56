#pragma once
#include "schemas/basic/result.hpp"
#include "storage/snapshots/backup_file.hpp"

#include <string>

namespace muster::node {

/// Certificate and key that clients are shown, as a backup keeps them: the key is in no record.
result<std::string> pair_to_keep(const std::string& data_dir);

/// Lets the cluster of a backup go on in a new epoch from an empty data directory. This server
/// takes the place of the member `name`, as one that has lost its disk; the others join again.
/// Whatever cuts it short, the directory holds no member, or all of it.
/// @param address empty: that member's
/// @return the new epoch's number. @errors errc::refused: the directory holds a member
result<std::uint64_t> restore(const std::string& data_dir, const storage::backup_file& from,
                              const std::string& name, const std::string& address = {});

}  // namespace muster::node
