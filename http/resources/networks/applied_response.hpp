#pragma once
#include "actors/workflows/networks/applied_changes.hpp"
#include "http/resources/resources.hpp"

namespace muster::http {

/// Builds the response to a network change after the members have applied the change. The response
/// names the members that failed, and is an error if any member has not confirmed the change
/// (`silent`). Blocks the calling thread.
inline response respond_when_applied(api& a, const row_key& about,
                                     const std::vector<std::string>& silent, response done) {
  const auto failed = workflows::members_that_failed(a.work(), {about}, silent);
  if (!failed) return error(failed.error());
  std::vector<std::string> names;
  for (const auto& [name, why] : *failed) names.push_back(name);
  return naming_missing(std::move(done), names);
}

}  // namespace muster::http
