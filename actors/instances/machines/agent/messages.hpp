#pragma once
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

/// What is said on a connection to the agent. The first message says what is wanted. An agent goes
/// on running when its server is upgraded: kinds and their words stay as they are.
namespace muster::instances::machines {

enum class said : char {
  files = 'f',    ///< SFTP follows
  state = 's',    ///< answered with lines
  freeze = 'z',   ///< answered when file systems are frozen; they thaw with the connection's end
  wake = 'w',     ///< processors and memory that have come are to be used
  ping = 'p',     ///< answered by the connection's end, as every kind that an agent does not know
  command = 'c',  ///< user, group, folder, terminal, number of variables, these, the command
  input = '0',    ///< empty: that was all
  output = '1',
  errors = '2',
  taken = 't',  ///< the last input
  size = 'x',   ///< columns and rows
  signal = 'k',
  ended = 'e'  ///< with the exit code; of other wishes their answer
};

struct message {
  said what;
  std::string content;
};

/// The monitor's first byte on a connection that it has passed on.
constexpr char agent_is_there = '+';
/// On the agent's CD-ROM: files that it writes, once for each start. A mark of that start, then
/// for each its path, whether only if missing, user, group, mode and text.
constexpr const char* first_files_name = "first-files";

/// Both block. False, or none: the other end has gone, is late, or talks nonsense.
bool send_message(int line, said what, std::string_view content = {});
std::optional<message> next_message(int line);

/// Words hold no zero byte.
std::string joined(const std::vector<std::string>& words);
std::vector<std::string> words_of(std::string_view content);

}  // namespace muster::instances::machines
