#pragma once
#include "schemas/box/requests.hpp"

namespace muster::box {

/// Executes a request, and returns the exit code of the process. An error message goes to stderr.
int execute(const request& what);

/// The main function of muster-box. Reads a request from descriptor 3, and passes it to `handle`.
/// The arguments only label the process, except for the fork server, the hooks of liblxc, the
/// monitor of a VM and `helper_debug_flag`.
int main(int argc, char** argv, int (*handle)(const request&));

}  // namespace muster::box
