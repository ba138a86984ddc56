#include "tools/daemon/program_level.hpp"

#include "schemas/codec/levels.hpp"

#ifndef MUSTER_LEVELS_AHEAD
#define MUSTER_LEVELS_AHEAD 0
#endif

std::uint32_t muster::tools::program_level() { return levels::of_this_build + MUSTER_LEVELS_AHEAD; }
