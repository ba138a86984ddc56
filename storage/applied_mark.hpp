#pragma once
#include "schemas/raft_types.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"

namespace muster::storage {

/// DIR/applied: the last entry that this member has applied. The state on its disk may be thousands
/// of entries older than what the member has acted on; after a crash its own log brings it here
/// again, with or without a quorum. Never synced: after a power cut it may name an earlier entry.
class applied_mark {
public:
  struct place {
    log_index index;
    raft_term term;
  };

  applied_mark(const std::string& data_dir, const identity& who);
  /// Index 0: there is none, or it is of another log.
  [[nodiscard]] place read() const;
  /// If that fails, the one before stays, which is true as well.
  void note(place last) const;

private:
  std::string whose_;
  descriptor file_;
};

}  // namespace muster::storage
