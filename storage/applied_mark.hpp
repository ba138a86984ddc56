#pragma once
#include "schemas/raft_types.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

namespace muster::storage {

/// The file DIR/applied, which names the last log entry that this member has applied. The state on
/// disk may be thousands of entries older. After a crash the member replays its own log up to this
/// entry, with or without a quorum. The file is never synced, so after a power failure it may name
/// an earlier entry.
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

private:
  std::string whose_;
  descriptor file_;
};

}  // namespace muster::storage
