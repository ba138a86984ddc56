#pragma once
#include "schemas/json/json_reader.hpp"

/// Formats the responses of /1.0/vaults for users. Times are in the local time zone.
namespace muster::tools {

/// Returns a line like "nas: last backup 2026-03-01 02:00:00, last verified 2026-02-27 02:10:41".
std::string vault_sentence(const json_object& vault);
std::string vault_screen(const json_object& vault);
std::string vaults_screen(const std::vector<json_object>& all);
/// Formats a list of backups.
/// @param only INSTANCE or PROJECT/INSTANCE; empty: all
std::string backups_screen(const std::vector<json_object>& all, const std::string& only);

/// Converts a user's time to the API's format. Accepts a day, minute or second as these screens
/// show it (meaning its end), RFC 3339, or a duration before now ("3d").
/// @errors errc::bad_request
result<std::string> api_time_of(const std::string& text);

}  // namespace muster::tools
