#include "actors/state/restrictions/quotas.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"

namespace muster::state {

namespace {

status check_changed_quotas(const state_view& s, const project& old, const project& next) {
  for (const auto& quota : project_quotas) {
    const std::string key(quota.key);
    const auto most = units::number(value_in(next.config, key));
    if (!most || value_in(old.config, key) == value_in(next.config, key)) continue;
    if (const auto used = quota_usage(s, next, quota); used > *most)
      return fail(errc::bad_request, "Cannot set " + key + " of project " + in_quotes(next.name) +
                                         " to " + std::to_string(*most) + ": it has " +
                                         std::to_string(used) + " " + std::string(quota.noun) +
                                         ". Delete some first");
  }
  return ok();
}

status check_within_quota(const state_view& s, const project_quota& quota, const object& added) {
  const auto parent = parent_of(added);
  const auto home = parent.id ? parent.project : head_of(added).project;
  const auto p = s.row<project>({}, {home.value});
  const auto most = p ? quota_limit(*p, quota) : std::nullopt;
  if (!most || quota_usage(s, *p, quota) < *most) return ok();
  return fail(errc::bad_request, "Cannot create " + in_quotes(name_of(added)) + ": project " +
                                     in_quotes(p->name) + " has reached its limit of " +
                                     std::to_string(*most) + " " + std::string(quota.noun) +
                                     ". Delete some, or ask the operator to raise " +
                                     std::string(quota.key));
}

}  // namespace

std::optional<std::uint64_t> quota_limit(const project& p, const project_quota& quota) {
  if (const auto set = units::number(value_in(p.config, std::string(quota.key)))) return set;
  return is_restricted(p) ? std::optional(quota.restricted_default) : std::nullopt;
}

std::uint64_t quota_usage(const state_view& s, const project& p, const project_quota& quota) {
  return s.referrers(by_id(table::project, p.head.id), quota.where).size();
}

status check_quotas(const state_view& s, const object* old, const object& next) {
  if (old) {
    const auto* p = std::get_if<project>(&next);
    return p ? check_changed_quotas(s, std::get<project>(*old), *p) : ok();
  }
  for (const auto& quota : project_quotas)
    if (quota.where == table_of(next)) return check_within_quota(s, quota, next);
  return ok();
}

}  // namespace muster::state
