#include "actors/workflows/placement/placement_messages.hpp"

#include "schemas/codec/fields.hpp"

#include <schemas/placement.capnp.h>

#define FIELDS_load(F) \
  F(cpus, Cpus), F(memory, Memory), F(disk, Disk), F(pool, Pool), F(beside, Beside)
#define FIELDS_together(F) \
  F(is_compact, IsCompact), F(over_domains, OverDomains), F(is_strict, IsStrict)
#define FIELDS_wish(F)                                                                       \
  F(architecture, Architecture), F(group, Group), F(allowed_groups, AllowedGroups),          \
      F(takes, Takes), F(near, Near), F(by_resources, ByResources), F(must_fit, MustFit),    \
      F(away_from, AwayFrom), F(without_machines, WithoutMachines), F(emulating, Emulating), \
      F(unsuitable, Unsuitable)
#define FIELDS_placement_wish(F)                                            \
  F(project, Project), F(name, Name), F(bounds, Bounds), F(target, Target), \
      F(only_look, OnlyLook), F(is_given_up, IsGivenUp)
#define FIELDS_verdict(F)                                                        \
  F(id, Id), F(name, Name), F(rejected_by, RejectedBy), F(instances, Instances), \
      F(beside, Beside), F(full, Full)
#define FIELDS_pending(F) F(project, Project), F(name, Name), F(on, On)
#define FIELDS_placement(F) \
  F(chosen, Chosen), F(verdicts, Verdicts), F(others, Others), F(coming, Coming)
#define FIELDS_room(F) F(total, Total), F(used, Used)
#define FIELDS_pool_room(F) F(name, Name), F(space, Space)
#define FIELDS_instance_use(F) F(home, Home), F(id, Id), F(memory, Memory), F(milli_cpus, MilliCpus)
#define FIELDS_member_load(F) \
  F(of, Of), F(cpus, Cpus), F(memory, Memory), F(pools, Pools), F(movable, Movable)

namespace muster::codec::detail {
MUSTER_FIELDS_OF(scheduler::load, FIELDS_load)
MUSTER_FIELDS_OF(scheduler::together, FIELDS_together)
MUSTER_FIELDS_OF(scheduler::wish, FIELDS_wish)
MUSTER_FIELDS_OF(scheduler::placement_wish, FIELDS_placement_wish)
MUSTER_FIELDS_OF(scheduler::verdict, FIELDS_verdict)
MUSTER_FIELDS_OF(scheduler::pending, FIELDS_pending)
MUSTER_FIELDS_OF(scheduler::placement, FIELDS_placement)
MUSTER_FIELDS_OF(scheduler::room, FIELDS_room)
MUSTER_FIELDS_OF(workflows::pool_space, FIELDS_pool_room)
MUSTER_FIELDS_OF(workflows::instance_use, FIELDS_instance_use)
MUSTER_FIELDS_OF(workflows::member_load, FIELDS_member_load)
}  // namespace muster::codec::detail

namespace muster::workflows {

namespace {

template <class Root, class T>
std::string bytes_of(const T& value) {
  return std::string(codec::detail::encode_root<Root>(value).bytes());
}

template <class Root, class T>
result<T> read(std::string_view bytes) {
  return codec::detail::decode_root<Root, T>(blob::copy_of(bytes));
}

}  // namespace

std::string encode(const scheduler::placement_wish& w) { return bytes_of<wire::PlacementWish>(w); }
result<scheduler::placement_wish> decode_placement_request(std::string_view bytes) {
  return read<wire::PlacementWish, scheduler::placement_wish>(bytes);
}

std::string encode(const scheduler::placement& p) { return bytes_of<wire::Placement>(p); }
result<scheduler::placement> decode_placement(std::string_view bytes) {
  return read<wire::Placement, scheduler::placement>(bytes);
}

std::string encode(const member_load& l) { return bytes_of<wire::MemberLoad>(l); }
result<member_load> decode_member_load(std::string_view bytes) {
  return read<wire::MemberLoad, member_load>(bytes);
}

}  // namespace muster::workflows
