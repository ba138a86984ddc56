#pragma once
#include "schemas/basic/result.hpp"

#include <array>
#include <string>
#include <sys/types.h>
#include <vector>

/// A muster-box that waits with all its libraries loaded, and gives a child of itself for each
/// order: what linking takes, in time and memory, is paid once.
namespace muster::host {

/// First argument of a muster-box that is to wait; the second keeps room for what `ps` shows of
/// its children.
constexpr const char* fork_server_word = "waits";
constexpr std::size_t title_room = 256;

/// What is to become of the descriptors 0 to 3 of a child; -1: /dev/null, and none for 3.
using child_fds = std::array<int, 4>;

/// Asks the server at the other end. The child is this process's own, as the server is.
/// @errors errc::unavailable: the server has gone, or could not fork
/// @errors errc::unknown_outcome: it has gone, or is stuck, with the order
result<pid_t> ask_for_child(int server, const std::vector<std::string>& arguments,
                            const child_fds& fds, bool in_own_group);

/// Serves until nobody asks any more. In a child it gives what `run` gives.
int serve_forks(int asked, int argc, char** argv, int (*run)(int argc, char** argv));

}  // namespace muster::host
