#pragma once

/// Controls how much freed memory tcmalloc keeps. Without tcmalloc these functions do nothing.
namespace muster::tools {

/// Limits the total size of tcmalloc's per-thread caches. The daemon has about fifty threads.
void bound_free_memory();
/// Releases freed memory to the operating system, for use after a load peak.
void release_free_memory();

}  // namespace muster::tools
