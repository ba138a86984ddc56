#pragma once
#include "actors/instances/instances_actor.hpp"

/// Application containers whose program has ended.
namespace muster::instances {

inline constexpr const char* application_ends = "Application container ends by itself";

/// Without `boot.autorestart`, one that has failed and is not ephemeral; a replica always.
bool is_to_restart(const instance& row, const string_map& config, bool has_failed);
/// Whether it is started again. If so, `known` says when, and people are told.
bool pause_application(const instances_settings& with, const acting_member& me, const instance& row,
                       memory& known, std::uint64_t now_ms);

}  // namespace muster::instances
