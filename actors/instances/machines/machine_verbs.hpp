#pragma once
#include "actors/instances/container.hpp"

#include <optional>

/// What helpers do with virtual machines, by the verbs of containers and some more.
namespace muster::instances::machines {

/// Has a verb done while the instance is locked; gives the exit code.
using locker = int (*)(status (*verb)(const helper_wish&), const helper_wish& w);

/// The exit code; none: it is about a container, or is the same for both kinds.
std::optional<int> run_verb(const std::string& verb, const helper_wish& w, locker locked);

}  // namespace muster::instances::machines
