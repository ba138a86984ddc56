#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// The message types on a connection to the agent. The first message is the request. Agents keep
/// running when the server is upgraded, so the types and their fields must not change.
namespace muster::instances::vms {

enum class message_type : char {
  files = 'f',  ///< opens a file session; the SFTP protocol follows
  state = 's',  ///< asks for the guest's state, which the agent sends as lines of text
  /// Freezes the guest's file systems, and is answered once they are frozen; closing the connection
  /// thaws them.
  freeze = 'z',
  wake = 'w',  ///< bring hot-plugged CPUs and memory online
  /// Tests the agent. The agent responds by closing the connection, as it does for any unknown
  /// message type.
  ping = 'p',
  /// These two mount and unmount shared directories. Each directory is a tag, a path and "ro" or
  /// "rw". The answer is an `ended` message with the errors.
  mount = 'm',
  unmount = 'u',
  /// Opens a TCP connection; carries the address and the port. The answer is an `ended` message
  /// with the error. If that is empty, the connection's data follows.
  connect = 'n',
  /// Runs a command; carries user, group, directory, terminal, variable count, variables and
  /// command.
  command = 'c',
  input = '0',  ///< data for the command's stdin; an empty message ends the input
  output = '1',
  errors = '2',
  taken = 't',  ///< from the agent: the last `input` message was consumed
  size = 'x',   ///< sets the terminal size; carries columns and rows
  signal = 'k',
  ended = 'e'  ///< carries the exit code, or the answer to another request
};

struct message {
  message_type what;
  std::string content;
};

/// The first byte that the monitor sends on a connection that it has forwarded to the agent.
constexpr char agent_is_there = '+';
/// The first byte if the monitor translates the requests for qemu-guest-agent instead.
constexpr char qemu_agent_is_there = 'q';
/// The PATH of a command for which the user has chosen none. Agents put the guest's own PATH first.
constexpr const char* default_path = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// A file beside the agent, with the content of a `mount` message for the directories that are
/// shared from the start.
constexpr const char* first_mounts_name = "first-mounts";
/// A file beside the agent with the MAC address, name and MTU of each NIC, for `agent.nic_config`.
constexpr const char* nic_settings_name = "nics";
/// A file on the agent's CD-ROM that lists files which the agent writes into the guest once after
/// each start of the VM. It holds an id that is unique to this start, and then for each file: path,
/// whether to write it only if missing, user, group, mode and content.
constexpr const char* first_files_name = "first-files";

/// These two functions send and receive one message. Both block, and return false or nothing if the
/// peer has disconnected, times out or sends invalid data.
bool send_message(int line, message_type what, std::string_view content = {});
std::optional<message> next_message(int line);

/// Encodes a list of words, which must not contain zero bytes.
std::string encode_strings(const std::vector<std::string>& words);
std::vector<std::string> decode_strings(std::string_view content);

}  // namespace muster::instances::vms
