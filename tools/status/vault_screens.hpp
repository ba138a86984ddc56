#pragma once
#include "schemas/json/json_reader.hpp"

/// Formats the responses of /1.0/vaults for users. Times are in the local time zone.
namespace muster::tools {

/// Returns a line like "nas: last backup 2026-03-01 02:00:00, last verified 2026-02-27 02:10:41".
std::string vault_sentence(const json_object& vault);
std::string vault_screen(const json_object& vault);
std::string vaults_screen(const std::vector<json_object>& all);
/// Returns the backups of the instance or volume with this name, or all if the name is empty.
std::vector<json_object> backups_named(std::vector<json_object> all, const std::string& name);
/// Formats a list of backups as a table.
/// @param only the INSTANCE or PROJECT/INSTANCE whose backups are listed; empty for all backups
std::string backups_screen(const std::vector<json_object>& all, const std::string& only);

/// Converts a time that a user has entered to the API's format. Accepts RFC 3339, a duration before
/// now ("3d"), or a local day, minute or second ("2026-03-01 14:30"), which stands for the end of
/// that period.
/// @errors errc::bad_request
result<std::string> api_time_of(const std::string& text);

}  // namespace muster::tools
