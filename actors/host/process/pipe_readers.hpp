#pragma once
#include <csignal>
#include <cstdlib>
#include <dirent.h>
#include <poll.h>
#include <string>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::host {

/// Kills every process whose standard input is the pipe of `write_end`, with its process group.
/// This reaches the programs that `su` or `setsid` have taken out of their command's group. Returns
/// when the pipe has no reader, or after five seconds.
inline void kill_pipe_readers(int write_end) {
  constexpr int rounds_max = 50;
  constexpr int round_ms = 100;
  struct stat pipe{};
  if (::fstat(write_end, &pipe) != 0) return;
  pollfd without_readers{write_end, 0, 0};
  for (int round = 0; round < rounds_max; ++round) {
    if (::poll(&without_readers, 1, round == 0 ? 0 : round_ms) > 0) return;
    DIR* processes = ::opendir("/proc");
    if (!processes) return;
    while (const dirent* entry = ::readdir(processes)) {
      const auto pid = static_cast<pid_t>(std::strtol(entry->d_name, nullptr, 10));
      // The link's text is compared, because `stat` could block on another process's file.
      char target[64]{};
      const auto link = std::string("/proc/") + entry->d_name + "/fd/0";
      if (pid <= 1 || ::readlink(link.c_str(), target, sizeof target - 1) < 0 ||
          target != "pipe:[" + std::to_string(pipe.st_ino) + "]")
        continue;
      if (const pid_t group = ::getpgid(pid); group > 1 && group != ::getpgrp())
        ::kill(-group, SIGKILL);
    }
    ::closedir(processes);
  }
}

}  // namespace muster::host
