#pragma once
#include "actors/workflows/peers/ask_member.hpp"
#include "actors/workflows/volumes/volume_work.hpp"

/// Transfers the files of custom volumes to another member.
namespace muster::workflows {

/// Moves files that have been replaced to the trash.
void discard(const volumes::places& all);
/// Deletes files that never had a record.
void remove(const volumes::places& all);

/// Volume directories that a member has or will have in a pool, by uuid.
struct arrival {
  member at;
  std::string pool;
  std::vector<std::string> uuids;
};
/// Returns the path and query of requests about these files.
std::string target_of(const arrival& what);
result<tls::http_response> request_about_arrival(const context& ctx, const caller& by,
                                                 const arrival& what, const std::string& method,
                                                 const std::string& more = {});
/// Checks that the member has the files. Earlier versions do not support this request.
/// @param method GET only checks; POST also keeps the files until their record exists
/// @errors errc::unavailable
status confirm_files(const context& ctx, const caller& by, const arrival& what,
                     const std::string& method);

}  // namespace muster::workflows
