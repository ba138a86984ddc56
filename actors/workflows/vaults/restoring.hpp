#pragma once
#include "actors/workflows/context.hpp"

/// One backup of a vault comes back on this member. Nothing that is there is replaced.
namespace muster::workflows {

struct restore_wish {
  std::string id;
  std::string as{};  ///< empty: as it was called
  /// A volume that is there is the instance's as it is. Else it gets its own, under another name.
  bool shares_volumes = false;
  bool starts = false;  ///< if it ran
};

/// An instance whose files are lost keeps its record. A project and profiles that have gone are
/// made again. Blocks. Gives what was done, for people. @errors errc::conflict: its name is taken
result<std::string> restore_here(const context& ctx, const caller& by, const vault& v,
                                 const restore_wish& wish);

}  // namespace muster::workflows
