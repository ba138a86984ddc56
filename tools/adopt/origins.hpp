#pragma once
#include "tools/adopt/import_plan.hpp"

/// Matches the objects of a source server with the local copies that an earlier import has made. An
/// equal name alone is not a match.
namespace muster::adopt {

/// The configuration key that holds a digest of the settings that an instance had on the source
/// server when it was last copied.
constexpr const char* settings_key = "user.adopted.settings";

/// Returns the value of `origin_key` that identifies an instance or volume of a source server.
/// @param server the fingerprint of the server's certificate
/// @param path the object's project, pool and name
std::string origin_on_server(const std::string& server, const std::string& path,
                             const json_object& shown);
/// Returns whether the local object `here` was imported from `origin`.
bool has_origin(const json_object& here, const std::string& origin);
/// Returns whether an imported instance or volume has not been used yet. Its first use removes the
/// key `user.adopted.unused`.
bool is_unused(const json_object& here);
/// Returns whether the local instance has been started since it was created or restored.
bool has_run(const json_object& here);
/// Returns the name of a local instance in the project that was imported from `origin`, or an empty
/// string.
result<std::string> renamed_copy_of(const adopt_context& with, const std::string& origin);
/// Returns the name of a local instance that uses the volume and has been started, or an empty
/// string.
result<std::string> started_user_of(const adopt_context& with, const std::string& pool,
                                    const std::string& volume);
std::string settings_digest(const import_plan& one);

}  // namespace muster::adopt
