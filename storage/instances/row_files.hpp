#pragma once
#include "schemas/records.hpp"

/// The format of the files that keep copies of records beside the files of instances, volumes and
/// replicas: each row as a Cap'n Proto message after its size.
namespace muster::instances {

inline constexpr std::size_t row_file_bytes_max = 16U << 20;

std::string encode_rows(const std::vector<object>& rows);
/// @errors errc::not_found, errc::corrupt
result<std::vector<object>> read_rows(const std::string& path);

}  // namespace muster::instances
