#include "storage/threads/thread_cache.hpp"

#include <malloc.h>

// Only musterd links tcmalloc, and not in a build with a sanitizer.
extern "C" {
__attribute__((weak)) void MallocExtension_MarkThreadIdle();
__attribute__((weak)) void MallocExtension_ReleaseFreeMemory();
}

namespace muster::storage {

void release_thread_cache() {
  if (MallocExtension_MarkThreadIdle != nullptr) MallocExtension_MarkThreadIdle();
}

void release_free_pages() {
  if (MallocExtension_ReleaseFreeMemory != nullptr)
    MallocExtension_ReleaseFreeMemory();
  else
    ::malloc_trim(0);
}

}  // namespace muster::storage
