#pragma once

/// Controls how much freed memory tcmalloc keeps. Without tcmalloc these functions do nothing.
namespace muster::tools {

/// Limits the total size of the thread caches, which some fifty threads share.
void bound_free_memory();
/// Returns the memory that was freed after a load peak to the system.
void release_free_memory();

}  // namespace muster::tools
