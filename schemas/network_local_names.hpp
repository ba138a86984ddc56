#pragma once
#include "schemas/records.hpp"

namespace muster {

/// Returns the name under which a network appears in the host's files and processes. Projects may
/// have networks of the same name, so the project's id is appended after "~", which no name
/// contains.
inline std::string local_network_name(const network& n) {
  return n.head.project ? n.name + "~" + std::to_string(n.head.project.value) : n.name;
}

}  // namespace muster
