#pragma once
#include "schemas/basic/result.hpp"

#include <fcntl.h>

/// A process that serves an instance's files holds a POSIX lock on one byte of the file `lock`; the
/// byte stands for the tree that it serves. The kernel reports the holder, and releases the lock
/// when the process exits or closes the file. `container_lock` uses another kind of lock.
namespace muster::instances {

constexpr int end_time_ms_max = 5000;

int open_process(pid_t pid);
/// Opens the file `lock` in an instance's directory.
int open_lock(const std::string& directory);
/// Returns another process that holds a lock in this range, or 0.
pid_t lock_holder_of(int lock_file, struct flock what);
/// Kills all processes that hold a lock on the file, and waits for them.
status end_lock_holders(int lock_file);
/// Ends the file servers of an instance, so that it can be started or removed. The caller holds the
/// instance's lock.
status end_file_servers(const std::string& directory);

}  // namespace muster::instances
