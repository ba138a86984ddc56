#pragma once
#include "actors/vaults/restic.hpp"

namespace muster::workflows {

/// Links the incremental backups of a running VM in one vault. The link is stored in the VM's run
/// directory, so it ends with QEMU's dirty bitmaps.
class backup_chain {
public:
  /// Finds the previous backup. If the repository no longer has it, the next backup reads
  /// everything.
  /// @param layout the paths of the volumes in the backup; the previous backup counts only if it
  /// had the same
  static result<backup_chain> open(const repository& repo, const vault& v,
                                   const std::string& directory, const std::string& layout);
  /// Makes a complete backup the parent of the next one. After a flawed backup, the chain starts
  /// again.
  [[nodiscard]] status advance(const saving_outcome& saved) const;

  std::string reader;  ///< see `box::stage_disk_parts`
  std::string layout;
  std::string parent;  ///< the id of the previous backup; empty if there is none

private:
  std::string list_;
};

}  // namespace muster::workflows
