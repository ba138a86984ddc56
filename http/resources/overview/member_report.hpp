#pragma once
#include "http/routing/api.hpp"

/// The part of the cluster overview that only the member itself knows.
namespace muster::http {

constexpr std::size_t overview_items_max = 100;  ///< of operations, and of warnings
constexpr std::size_t overview_instances_max =
    2000;  ///< of verdicts, of drills, and of one member's replicas

std::string member_report(api& a);
/// Writes the fields "cpu", "memory" and "storage" of a member. They are null if the report lacks
/// them, or is null.
void write_capacities(json_writer& w, const json_object* report);

}  // namespace muster::http
