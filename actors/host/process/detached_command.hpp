#pragma once
#include "schemas/basic/result.hpp"

#include <optional>
#include <vector>

namespace muster::host {

/// A command that outlives musterd, such as an upgrade of muster's own package. Its state is kept
/// in files, so a restarted daemon neither repeats the command nor misses its end.
class detached_command {
public:
  /// @param name the beginning of the files' names
  /// @param run identifies one execution; a later execution replaces the files
  detached_command(std::string directory, const std::string& name, std::string run)
      : directory_(std::move(directory)), prefix_(directory_ + "/" + name), run_(std::move(run)) {}

  /// Starts the command unless this execution was started before. Returns the exit code, or nothing
  /// while this or an earlier execution is running.
  /// @errors errc::unknown_outcome: the command ended without an exit code, as in a power failure
  [[nodiscard]] result<std::optional<int>> poll(const std::vector<std::string>& command,
                                                const std::vector<std::string>& environment) const;
  /// Returns whether this or an earlier execution is running.
  [[nodiscard]] bool is_running() const;
  [[nodiscard]] std::string log_path() const { return prefix_ + ".log"; }
  /// Returns the last 2 KiB of the output, as printable ASCII.
  [[nodiscard]] std::string output() const;

private:
  std::string directory_;
  std::string prefix_;
  std::string run_;
};

/// Returns the end of a log file as printable ASCII; empty if the file cannot be read.
std::string printable_tail(const std::string& path, unsigned shown_bytes);

}  // namespace muster::host
