#pragma once
#include <thread>

namespace muster::instances {

/// Makes the child processes of the calling thread write sparse files. restic 0.14 allocates every
/// file in full and writes its zeros out, so a restored sparse disk might not fit into the pool
/// that it was backed up from.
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
