#pragma once
#include "schemas/json/json_reader.hpp"

#include <string>

namespace muster::tools {

/// What `GET /internal/overview` tells, for people.
std::string screen_of(const json_object& seen);
/// The same of each replica.
std::string replicas_of(const json_object& seen);

/// Whatever a name holds stays on its line.
std::string one_line(std::string text);
/// The first row is its head.
std::string table_of(const std::vector<std::vector<std::string>>& rows);

}  // namespace muster::tools
