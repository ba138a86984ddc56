#pragma once
#include "actors/scheduler/scheduler_actor.hpp"

/// Encodes and decodes the placement messages that members exchange (schemas/placement.capnp).
/// Decoding malformed bytes returns errc::corrupt.
namespace muster::workflows {

std::string encode(const scheduler::placement_wish& w);
result<scheduler::placement_wish> decode_placement_request(std::string_view bytes);
std::string encode(const scheduler::placement& p);
result<scheduler::placement> decode_placement(std::string_view bytes);

struct pool_space {
  std::string name;
  scheduler::room space;
};
struct instance_use {
  project_id home;
  object_id id;
  std::uint64_t memory = 0;
  std::uint64_t milli_cpus = 0;
};
/// A member's resources and usage, with its instances that rebalancing may move.
struct member_load {
  member_id of;
  scheduler::room cpus;
  scheduler::room memory;
  std::vector<pool_space> pools;
  std::vector<instance_use> movable;
};
std::string encode(const member_load& l);
result<member_load> decode_member_load(std::string_view bytes);

}  // namespace muster::workflows
