#pragma once
#include "schemas/basic/result.hpp"

#include <cstdint>
#include <string>
#include <vector>

/// The timestamped log of an application container. liblxc writes the console to `console.log`;
/// musterd copies new lines from there to `output.log`. Each function takes the container's
/// directory, and is thread-safe.
namespace muster::instances {

enum class output_kind : char {
  line = 'L',
  partial = 'P',  ///< text whose line break has not come yet
  gap = 'G'       ///< marks lost output: the console log was overwritten before musterd read it
};

struct output_record {
  std::uint64_t number = 0;  ///< counts from 1, without gaps
  std::uint64_t time_ms = 0;
  output_kind kind = output_kind::line;
  std::string text;
  bool operator==(const output_record&) const = default;
};

/// The size at which `console.log` and `output.log` are rotated. One earlier file of each is kept.
inline constexpr std::size_t output_file_bytes = std::size_t{1} << 20;

/// Appends to `output.log` what the container has written to its console since the last call.
/// @param takes_all if true, a line without a line break is copied at once instead of after a
/// second
status collect_output(const std::string& directory, bool takes_all = false);
/// Returns the stored records whose number is greater than `after`. Returns all records if `after`
/// is beyond the last number, which means that the log was restarted.
result<std::vector<output_record>> read_output(const std::string& directory, std::uint64_t after);
/// Deletes the stored records. Their numbers are not reused.
status clear_output(const std::string& directory);

/// Returns the stored records in the form that `import_output` takes.
result<std::string> export_output(const std::string& directory);
/// Writes `exported`, a result of `export_output`, to both the output log and the console log of a
/// container that has not run on this member yet.
status import_output(const std::string& directory, const std::string& exported);

}  // namespace muster::instances
