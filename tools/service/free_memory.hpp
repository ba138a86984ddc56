#pragma once

/// What tcmalloc keeps of memory that was freed. Without it, these do nothing.
namespace muster::tools {

/// Some fifty threads share what is kept at hand for them.
void bound_free_memory();
/// What a crowd has needed goes back to the system.
void give_free_memory_back();

}  // namespace muster::tools
