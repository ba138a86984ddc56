#pragma once
#include "schemas/basic/result.hpp"
#include "tools/box/child_process.hpp"

#include <functional>
#include <string>

/// Runs a container's start hook in a fork of the starting process. Loading muster-box and its
/// libraries again for the hook would add a quarter to the cost of a start.
namespace muster::instances {

/// Serves one call of the hook while this object lives. Without a server, as when the container
/// reboots, the hook's shell goes on with its next command.
class hook_server {
public:
  /// @param run gets the PID of the container's init as text; if empty, no server is started
  hook_server(std::string directory, const std::function<status(const std::string&)>& run);
  ~hook_server();
  hook_server(const hook_server&) = delete;
  hook_server& operator=(const hook_server&) = delete;

  /// Returns shell commands that call the server, if there is one, and exit with its result.
  static std::string shell_client(const std::string& quoted_directory);
  /// Removes the links to a server, so that no later hook finds another process under its PID.
  static void remove_links(const std::string& directory);

private:
  std::string directory_;
  child_process process_;
};

}  // namespace muster::instances
