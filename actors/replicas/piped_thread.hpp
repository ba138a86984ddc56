#pragma once
#include "schemas/basic/streams.hpp"

#include <chrono>

/// Runs a producer of data on a thread, where a helper process would cost more than the work.
namespace muster::replicas {

/// Calls `produce` with a pipe in a `storage::disk_job`, and passes the data to `take`. If `take`
/// fails or no data arrives for `idle_timeout`, the next write of `produce` fails.
/// @param exit_code set to 0 or 1 as for a process, unless the transfer was cut short
status run_piped(const std::string& title, const std::function<status(int pipe)>& produce,
                 std::chrono::milliseconds idle_timeout, const part_sink& take, int& exit_code);

}  // namespace muster::replicas
