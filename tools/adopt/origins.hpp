#pragma once
#include "tools/adopt/import_plan.hpp"

/// Matches the objects of another server with the objects here. A name alone is not a match.
namespace muster::adopt {

/// A digest of the settings that an instance had on the source when it was last copied.
constexpr const char* settings_key = "user.adopted.settings";

/// Returns the value of `origin_key` for an instance or a volume of a server.
/// @param server its certificate's fingerprint @param path project, pool and name
std::string origin_on_server(const std::string& server, const std::string& path,
                             const json_object& shown);
/// Returns whether the object here was adopted from that origin.
bool has_origin(const json_object& here, const std::string& origin);
/// Returns whether an adopted instance or volume still has the key that its first use removes.
bool is_unused(const json_object& here);
/// Returns whether an instance here has been started since it was created or restored.
bool has_run(const json_object& here);
/// Returns the name of any instance in the project that has this origin, or an empty text.
result<std::string> renamed_copy_of(const adopt_context& with, const std::string& origin);
/// Returns the name of an instance here that uses the volume and has been started, or nothing.
result<std::string> started_user_of(const adopt_context& with, const std::string& pool,
                                    const std::string& volume);
std::string settings_digest(const import_plan& one);

}  // namespace muster::adopt
