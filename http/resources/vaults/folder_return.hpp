#pragma once
#include "actors/workflows/vaults/way_back.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// One folder or file of a backup comes into the instance, or into `wish.as`, wherever that lives:
/// to its place if nothing is there, else beside that. Blocks.
status return_folder(api& a, const request& r, const workflows::vault_job& job, const vault& v,
                     const workflows::way_back& wish, const std::string& path);

}  // namespace muster::http
