#pragma once
#include "schemas/json/json_reader.hpp"

/// What /1.0/vaults answers, for people. Times are this machine's.
namespace muster::tools {

/// "nas: saved 2026-03-01 02:00:00, restorable 2026-02-27 02:10:41"
std::string vault_sentence(const json_object& vault);
std::string vault_screen(const json_object& vault);
std::string vaults_screen(const std::vector<json_object>& all);
/// @param only INSTANCE or PROJECT/INSTANCE; empty: all
std::string backups_screen(const std::vector<json_object>& all, const std::string& only);

/// The end of a day, minute or second as these screens show them, RFC 3339, or a span before now
/// ("3d"); as the API takes it. @errors errc::bad_request
result<std::string> time_meant(const std::string& text);

}  // namespace muster::tools
