#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/state_view.hpp"

#include <filesystem>

/// The files that hold logged packets. `PROJECT_ID.ACL_ID` belongs to an ACL, and `PROJECT_ID.-` to
/// the default actions of a project. Older releases wrote `PROJECT_ID.ACL_NAME`. The forms cannot
/// be confused, because the name of an ACL is neither a number nor "-".
namespace muster::networks {

/// @param acl the part of the file name that follows the project's id
status append_to_log(const std::string& data_dir, project_id home, const std::string& acl,
                     const std::string& line);
/// Returns this server's log of an ACL.
std::string read_acl_log(const std::string& data_dir, project_id home, object_id acl);

/// Returns whether the project has an ACL. Without an ACL, no rule or default action logs packets.
bool has_any_acl(const state_view& s, project_id home);

std::vector<std::filesystem::path> list_log_files(const std::string& data_dir);
/// Deletes the file if its ACL or the project's last ACL was deleted, and migrates the file if an
/// older release wrote it.
/// @param s must have been taken after the file was listed, so that a new ACL is not missing
status reconcile_log_file(const state_view& s, const std::filesystem::path& file);

}  // namespace muster::networks
