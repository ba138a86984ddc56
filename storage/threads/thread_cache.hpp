#pragma once

namespace muster::storage {

/// Returns the free memory that the allocator keeps for the calling thread to the other threads.
void release_thread_cache();
/// Returns free pages to the kernel.
void release_free_pages();

}  // namespace muster::storage
