#pragma once
#include "schemas/basic/result.hpp"

/// What a restarted daemon has to know about the current boot of its server.
namespace muster::maintenance {

status mark_shutdown_begun(const std::string& data_dir);
void mark_shutdown_finished(const std::string& data_dir);
/// Returns whether a shutdown of the cluster began in this boot, in the last 25 minutes, and has
/// not finished.
bool is_shutdown_unfinished(const std::string& data_dir);

}  // namespace muster::maintenance
