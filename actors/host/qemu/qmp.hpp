#pragma once
#include "schemas/json/json_reader.hpp"
#include "storage/disk/descriptor.hpp"

#include <chrono>
#include <functional>

namespace muster::instances::vms {

/// An argument of a QMP command.
struct argument {
  argument(const char* called, const std::string& text);
  argument(const char* called, const char* text) : argument(called, std::string(text)) {}
  argument(const char* called, bool flag) : name(called), json(flag ? "true" : "false") {}
  argument(const char* called, std::uint64_t n) : name(called), json(std::to_string(n)) {}
  static argument object(const char* called, const std::vector<argument>& fields);
  /// Returns an array of the values of `items`, whose names are ignored.
  static argument list(const char* called, const std::vector<argument>& items);
  static argument raw(const char* called, std::string json);

  const char* name;
  std::string json;
};
using arguments = std::vector<argument>;

/// Returns the options of a raw block node for the open file `fd`, which is in QEMU's descriptor
/// set `set`.
arguments file_node(const std::string& node, int fd, std::uint64_t set, const std::string& cache,
                    const std::string& io_engine);
/// Returns the objects of a reply that is a list; none if the command has failed.
std::vector<json_object> list_of(const result<json_object>& answer);

/// A QMP client. Each QMP socket of a VM serves one client at a time, and other clients wait. The
/// socket named "qmp" is reserved for the process that holds the instance's lock.
class qmp {
public:
  /// Connects to a QMP socket of a VM.
  /// @param of the VM's run directory
  explicit qmp(std::string of, const char* socket = "qmp");

  /// Runs a command and returns the whole reply.
  /// @param fd a descriptor to pass with the command
  /// @errors errc::refused with QEMU's message; errc::unavailable: QEMU has exited or does not
  /// answer
  result<json_object> query(const char* command, const arguments& with = {}, int fd = -1);
  status execute(const char* command, const arguments& with = {}, int fd = -1);
  /// Like `query`, for a command that is already encoded as JSON.
  result<json_object> query_json(const std::string& request, int fd = -1);
  /// Passes a descriptor to QEMU under that name.
  status pass_descriptor(const std::string& name, int fd) {
    return execute("getfd", {{"fdname", name}}, fd);
  }
  /// Runs a query and returns the `status` of its reply, such as "running" or "completed".
  result<std::string> query_status(const char* command);

  /// Adds a raw block node for an open file, which QEMU could not open itself.
  /// @param cache none, writeback or unsafe
  status add_file(const std::string& node, int fd, const std::string& cache = "writeback",
                  const std::string& io_engine = "threads");

private:
  result<json_object> next_answer();
  [[nodiscard]] failure connection_lost() const;

  const std::string directory_;
  storage::descriptor line_{-1};
  std::string received_;
  bool has_begun_ = false;
};

/// Polls until `is_so` returns true.
/// @errors those of `is_so`; errc::timed_out with the message `otherwise`
status wait_until(const std::function<result<bool>()>& is_so, std::chrono::seconds within,
                  const std::string& otherwise);

}  // namespace muster::instances::vms
