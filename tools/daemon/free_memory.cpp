#include "tools/daemon/free_memory.hpp"

#include <cstddef>

extern "C" {
__attribute__((weak)) void MallocExtension_ReleaseFreeMemory();
__attribute__((weak)) int MallocExtension_SetNumericProperty(const char* name, std::size_t value);
}

namespace muster::tools {

void bound_free_memory() {
  constexpr std::size_t thread_cache_bytes_max =
      32U << 20U;  // smaller caches make allocation a large part of each write
  if (MallocExtension_SetNumericProperty != nullptr)
    MallocExtension_SetNumericProperty("tcmalloc.max_total_thread_cache_bytes",
                                       thread_cache_bytes_max);
}

void release_free_memory() {
  if (MallocExtension_ReleaseFreeMemory != nullptr) MallocExtension_ReleaseFreeMemory();
}

}  // namespace muster::tools
