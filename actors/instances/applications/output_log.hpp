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
  gap = 'G'       ///< the console's file was overwritten before musterd read it
};

struct output_record {
  std::uint64_t number = 0;  ///< counts from 1, without gaps
  std::uint64_t time_ms = 0;
  output_kind kind = output_kind::line;
  std::string text;
  bool operator==(const output_record&) const = default;
};

/// The size at which each of the two logs is rotated. One earlier file is kept.
inline constexpr std::size_t output_file_bytes = std::size_t{1} << 20;

/// Appends the console output since the last call to the log.
/// @param takes_all copy an unfinished line at once, not after a second
status collect_output(const std::string& directory, bool takes_all = false);
/// Returns the stored records whose number is greater than `after`, or all of them if the log
/// has begun again since that number.
result<std::vector<output_record>> read_output(const std::string& directory, std::uint64_t after);
/// Deletes the stored records. Numbers are not used again.
status clear_output(const std::string& directory);

/// Returns the stored records in the form that `import_output` takes.
result<std::string> export_output(const std::string& directory);
/// Makes the exported records the log, and the console's text, of a container that has not run on
/// this member yet.
status import_output(const std::string& directory, const std::string& exported);

}  // namespace muster::instances
