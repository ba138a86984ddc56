#pragma once
#include <thread>

namespace muster::instances {

/// Keeps the files sparse that the calling thread's child processes write. restic 0.14 allocates
/// every file in full and writes its zeros out, so a thin disk would not fit the pool it came from.
///
/// A seccomp filter hands large `fallocate` and `pwrite` calls to a thread, which sets the size
/// instead of allocating it, and writes only the blocks that are not zero. The resulting content is
/// the same; any call that the thread cannot serve is executed by the kernel as usual. The filter
/// stays, so this is for helper processes only.
class sparse_writes {
public:
  sparse_writes();

private:
  std::jthread server_;
};

}  // namespace muster::instances
