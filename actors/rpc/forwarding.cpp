#include "actors/rpc/forwarding.hpp"

#include "actors/state/restrictions/grants.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"

namespace muster::rpc {

namespace {

std::map<std::string, std::string> headers_with(const caller& by, const std::string& prefix) {
  std::map<std::string, std::string> headers{{"User-Agent", forwarded_mark},
                                             {"X-Muster-Request", by.trace},
                                             {prefix + "username", by.who.username},
                                             {prefix + "protocol", by.who.protocol},
                                             {prefix + "address", by.who.address}};
  if (!by.who.grants.empty()) headers[prefix + "grants"] = grant_list(by.who.grants);
  if (!has_inline_rights(by.who)) return headers;
  headers[prefix + "rights"] = std::to_string(static_cast<unsigned>(by.who.kind)) + ",0";
  // The projects that the request names come first. A longer list only occurs when objects are
  // listed.
  constexpr std::size_t projects_bytes_max = 4096;
  for (const auto& name : by.who.projects)
    if (auto& list = headers[prefix + "projects"]; list.size() < projects_bytes_max)
      list += (list.empty() ? "" : ",") + text_rules::percent_encode(name);
  return headers;
}

}  // namespace

std::map<std::string, std::string> forwarded_headers(const caller& by) {
  return headers_with(by, "X-Incus-forwarded-");
}

std::map<std::string, std::string> headers_of_member(const caller& by) {
  auto headers = headers_with(by, "X-Muster-asked-");
  headers["X-Muster-asked-rights"] = std::to_string(static_cast<unsigned>(by.who.kind)) + "," +
                                     std::to_string(by.who.certificate_id.value);
  if (by.who.role != access_role::none)
    headers["X-Muster-asked-role"] = state::role_name(by.who.role);
  return headers;
}

bool read_rights(const std::string& header, requestor& who) {
  const auto fields = units::list(header);
  if (fields.size() != 2) return false;
  const auto kind = units::number(fields[0], static_cast<std::uint64_t>(principal_kind::last));
  const auto id = units::number(fields[1]);
  if (!kind || !id) return false;
  who.kind = static_cast<principal_kind>(*kind);
  who.certificate_id = {*id};
  return true;
}

failure unreachable(const std::string& member, const failure& why) {
  const bool is_silent = why.code == errc::timed_out || (why.code == errc::unavailable &&
                                                         !why.detail.starts_with("cannot resolve"));
  const auto who = "Cluster member \"" + member + "\" ";
  return fail(errc::unavailable,
              who + (is_silent ? "is offline" : "cannot be reached: " + why.detail));
}

std::string grant_list(const std::vector<object_id>& grants) {
  std::string list;
  for (const auto id : grants) list += (list.empty() ? "" : ",") + std::to_string(id.value);
  return list;
}

std::vector<object_id> parse_grant_list(const std::string& list) {
  std::vector<object_id> grants;
  for (const auto& item : units::list(list))
    if (const auto id = units::number(item)) grants.push_back({*id});
  return grants;
}

bool has_inline_rights(const requestor& who) {
  return !who.certificate_id && who.grants.empty() && who.kind != principal_kind::system &&
         who.kind != principal_kind::unresolved;
}

}  // namespace muster::rpc
