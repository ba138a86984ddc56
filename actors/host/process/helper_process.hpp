#pragma once
#include "actors/host/process/process.hpp"

/// Runs muster-box with an encoded request. Only box_client.cpp calls these functions; see
/// box_client.hpp.
namespace muster::host {

result<pid_t> spawn_box(const std::vector<std::string>& arguments, const child_io& io,
                        const std::string& message);
result<process_end> run_box(const std::vector<std::string>& arguments,
                            std::chrono::milliseconds deadline, const std::string& message, int in);
result<process_end> run_box_into(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds silence, const std::string& message,
                                 const part_sink& take);
result<process_end> run_box_from(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds idle_timeout, const std::string& message,
                                 const part_source& give);
result<process_end> run_box_with(const std::vector<std::string>& arguments,
                                 std::chrono::milliseconds idle_timeout, const std::string& message,
                                 const talker& talk);

}  // namespace muster::host
