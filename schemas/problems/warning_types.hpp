#pragma once

/// The types of stored warnings, named after their kinds of problems.
namespace muster::warning_type {

#define SECTION(title)
#define KIND(name, type, ...) inline constexpr const char* name = type;
#include "schemas/problems/kinds.inc"
#undef KIND
#undef SECTION

}  // namespace muster::warning_type
