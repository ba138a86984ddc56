#pragma once
#include "schemas/state_view.hpp"

#include <array>

/// What projects may have: counted and checked over the merged configuration of every instance, in
/// apply, for each way in. Pure.
namespace muster::state {

/// Limits of projects that are sums over their instances.
inline constexpr std::array summed_limits{"limits.cpu", "limits.disk", "limits.memory",
                                          "limits.processes"};

/// Whether its `restricted.*` keys count.
bool is_restricted(const project& p);
/// Whether its instances may make the server wait, for itself or for others.
bool may_hold_back(const project& p);
bool may_use_network(const project& p, const std::string& name);
/// Whether it is there for who works in the project. @param is_managed not just an interface of the
/// server
bool sees_network(const project& p, const std::string& name, bool is_managed);
/// The folder of the server below which a project sees a path; none: it does not see it. Without
/// restrictions all lies below "/".
std::optional<std::string> seen_below(const project& p, const std::string& path);
/// What the instances of a project have of such a limit; `limits.disk` includes volumes and images.
/// @errors errc::bad_request names the instance that has none, or one that cannot be summed.
result<std::uint64_t> used_of(const state_view& s, const project& p, const std::string& limit);

/// Whether every project that the row means something to stays within its limits and restrictions
/// once the row, of an instance, a profile or a project, is as it is here.
/// @param old null: it is new. @param who is told no names of projects that it does not see.
/// @errors errc::bad_request
status check_restrictions(const state_view& s, const object* old, const object& next,
                          const requestor& who = {});

/// Whether who asks may set what the row holds: lines for liblxc make an instance able to do what
/// the server can, and one that takes long to stop holds up the server. @param old null: it is new.
/// @errors errc::forbidden
status check_author(const state_view& s, const requestor& who, const object* old,
                    const object& next);

/// The gate: what apply asks of a row that somebody wants, whoever brings it.
status check_wish(const state_view& s, const requestor& who, const object* old, const object& next);

/// Snapshots that come with an instance or a volume, as if somebody made them there: names, texts,
/// whether its project lets it have any, and who may set what they hold.
/// @param old what `next` was; without an id: it is new
status check_arriving(const state_view& s, const requestor& who, const object& old,
                      const object& next, const std::vector<object>& kept);

/// Returns whether `restricted.storage-pools.access` lets the project use the pool.
bool may_use_pool(const project& p, const std::string& name);

/// Checks that `restricted.images.servers` lets the project download images from `url`.
/// @errors errc::forbidden
status check_image_server(const state_view& s, project_id in, const std::string& url);

}  // namespace muster::state
