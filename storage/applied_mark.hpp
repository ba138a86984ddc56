#pragma once
#include "schemas/raft_types.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/log/log_position.hpp"

#include <optional>

namespace muster::storage {

/// The file DIR/applied, which names the last log entry that this member has applied. The state on
/// disk may be thousands of entries older. After a crash the member replays its own log up to this
/// entry, with or without a quorum. The file is never synced, so after a power failure it may name
/// an earlier entry.
///
/// The second half of the file names the end of the last synced write to the Raft log. A log that
/// ends earlier has lost records that the member may have acknowledged. Earlier releases ignore
/// this half.
class applied_mark {
public:
  struct place {
    log_index index;
    raft_term term;
  };

  applied_mark(const std::string& data_dir, const identity& who);
  /// Reads the last applied entry. Returns index 0 if none is stored, or if the file belongs to
  /// another Raft log.
  [[nodiscard]] place read() const;
  /// Stores the last applied entry. If the write fails, the previous entry stays, and is still
  /// valid.
  void store(place last) const;
  /// Returns nothing if no intact position is stored, or if the file belongs to another Raft log.
  [[nodiscard]] std::optional<log_position> read_synced() const;
  /// If the write fails, the previous position stays, and is still a lower bound.
  void store_synced(log_position end) const;

private:
  std::string whose_;
  descriptor file_;
};

}  // namespace muster::storage
