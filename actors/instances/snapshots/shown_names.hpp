#pragma once
#include "schemas/acting_member.hpp"

#include <functional>
#include <optional>

/// Links by which people find files of this member's instances, as Incus names them:
/// containers/NAME and containers-snapshots/NAME/SNAPSHOT; in other projects than the default one
/// NAME is PROJECT_INSTANCE. An instance that is called as a folder of containers may be has none.
namespace muster::instances {

/// Asked while nobody else works on them: what is made is not of an older state than what is there.
using state_now = std::function<std::optional<acting_member>()>;

/// All are as they should be.
void show_names(const state_now& now, const std::string& data_dir);
/// Those of one instance, which may be gone.
void show_name(const state_now& now, const std::string& data_dir, const std::string& project,
               const std::string& name);

}  // namespace muster::instances
