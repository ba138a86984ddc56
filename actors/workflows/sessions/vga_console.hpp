#pragma once
#include "actors/link/websocket/websocket.hpp"
#include "actors/node/secrets.hpp"
#include "schemas/records.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/threads/channel.hpp"

#include <atomic>

namespace muster::workflows {

/// Relays the SPICE connections of one client to a VM on this member.
class vga_console {
public:
  explicit vga_console(std::string directory) : directory_(std::move(directory)) {}

  const std::string data_secret = node::random_hex(32);
  const std::string control_secret = node::random_hex(32);

  /// Returns a socket that is connected to QEMU. Blocks the calling thread.
  [[nodiscard]] result<int> connect();
  /// Attaches a client's WebSocket to the console. Runs on the HTTP server's event loop.
  /// @param line the socket to QEMU; null for the control WebSocket
  void attach(const std::shared_ptr<websocket>& socket,
              const std::shared_ptr<storage::descriptor>& line);
  /// Relays QEMU's output until the client disconnects or the VM stops.
  void run(const std::function<bool()>& keep_going);

private:
  struct pipe {
    std::shared_ptr<websocket> socket;
    std::shared_ptr<storage::descriptor> line;
  };

  std::vector<pipe> pipes();
  static void relay(const std::vector<pipe>& all);

  const std::string directory_;
  storage::channel<pipe> attached_;
  std::atomic<std::size_t> pipe_count_ = 0;
  std::vector<pipe> pipes_;  ///< used only by `run`
};

/// Returns the VM's run directory, if the VM has a display.
result<std::string> screen_directory(const std::string& data_dir, const instance& i);
/// Returns a PNG screenshot of the VM with the given run directory.
result<std::string> take_screenshot(const std::string& directory);

}  // namespace muster::workflows
