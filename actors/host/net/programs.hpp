#pragma once
#include "actors/host/net/netns.hpp"

#include <vector>

/// Runs the programs that change the kernel's network state. No shell is involved.
namespace muster::host_net {

using arguments = std::vector<std::string>;

/// Runs a program in the namespace, for at most ten seconds, and returns its output.
/// @errors errc::refused with the program's message; errc::timed_out
result<std::string> output_of(const netns& where, const arguments& command);
status run(const netns& where, const arguments& command);
/// @param settings as for `ip link add`
status add_link(const netns& where, const std::string& name, const arguments& settings);
/// @param settings as for `ip link set`
status set_link(const netns& where, const std::string& name, const arguments& settings);
status delete_link(const netns& where, const std::string& name);
/// Runs one command of iproute2, such as {"route", "add", …}.
status run_ip(const netns& where, arguments command);
/// Runs a program with an additional last argument: the path of an in-memory file that contains
/// `input`.
status run_with_file(const netns& where, arguments command, const std::string& input);

/// A list of commands that one process of `ip`, `bridge` or `tc` runs in batch mode.
class batch {
public:
  batch() = default;
  static batch for_family(int family) { return batch({"ip", "-" + std::to_string(family)}); }
  static batch for_bridges() { return batch({"bridge"}); }
  static batch for_traffic_control() { return batch({"tc"}); }
  /// Adds a command, without the program's name. `run` refuses the whole batch if an argument is
  /// empty or contains white space, a quote, a backslash or "#".
  void add(const arguments& command);
  [[nodiscard]] bool empty() const { return lines_.empty(); }
  /// Runs all commands of the batch, and continues after a command fails. An empty batch starts no
  /// process.
  status run(const netns& where) const;

private:
  explicit batch(arguments program) : program_(std::move(program)) {}

  arguments program_{"ip"};
  std::string lines_;
  status validity_ = ok();
};

}  // namespace muster::host_net
