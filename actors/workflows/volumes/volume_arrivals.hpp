#pragma once
#include "actors/workflows/peers/ask_member.hpp"
#include "actors/workflows/volumes/volume_work.hpp"

/// Transfers the files of custom volumes to another member.
namespace muster::workflows {

/// Moves volume directories to the trash after other directories have replaced them.
void discard(const volumes::places& all);
/// Deletes volume directories that never had a record.
void remove(const volumes::places& all);

/// The volume directories, by uuid, that another member has received or will receive in a pool.
struct arrival {
  member at;
  std::string pool;
  std::vector<std::string> uuids;
};
/// Returns the URL path and query for requests about the arriving volume directories.
std::string target_of(const arrival& what);
result<tls::http_response> request_about_arrival(const context& ctx, const caller& by,
                                                 const arrival& what, const std::string& method,
                                                 const std::string& more = {});
/// Checks that the receiving member has the volumes' files. Members of earlier versions do not
/// support this request, and pass the check.
/// @param method GET only checks; POST also keeps the files until their record exists
/// @errors errc::unavailable
status confirm_files(const context& ctx, const caller& by, const arrival& what,
                     const std::string& method);

}  // namespace muster::workflows
