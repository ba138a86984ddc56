#pragma once
#include "schemas/json/json_reader.hpp"
#include "storage/disk/descriptor.hpp"

#include <chrono>
#include <functional>

namespace muster::instances::machines {

/// An argument of a QMP command.
struct argument {
  argument(const char* called, const std::string& text);
  argument(const char* called, const char* text) : argument(called, std::string(text)) {}
  argument(const char* called, bool flag) : name(called), json(flag ? "true" : "false") {}
  argument(const char* called, std::uint64_t n) : name(called), json(std::to_string(n)) {}
  static argument object(const char* called, const std::vector<argument>& fields);
  static argument raw(const char* called, std::string json);

  const char* name;
  std::string json;
};
using arguments = std::vector<argument>;

/// A QMP client. Each socket serves one client at a time; others wait. The socket "qmp" is for the
/// holder of the instance's lock.
class qmp {
public:
  /// @param of the VM's run directory
  explicit qmp(std::string of, const char* socket = "qmp");

  /// Runs a command and returns the whole reply.
  /// @param fd a descriptor to pass with the command
  /// @errors errc::refused with QEMU's message; errc::unavailable: QEMU has exited or does not
  /// answer
  result<json_object> ask(const char* command, const arguments& with = {}, int fd = -1);
  status tell(const char* command, const arguments& with = {}, int fd = -1);
  /// Passes a descriptor to QEMU under that name.
  status hand(const std::string& name, int fd) { return tell("getfd", {{"fdname", name}}, fd); }
  /// Runs a query and returns the `status` of its reply, such as "running" or "completed".
  result<std::string> status_in(const char* query);

  /// Adds a raw block node for an open file, which QEMU could not open itself.
  /// @param cache none, writeback or unsafe
  status add_file(const std::string& node, int fd, const std::string& cache = "writeback");

private:
  result<json_object> next_answer();
  [[nodiscard]] failure gone() const;

  const std::string folder_;
  storage::descriptor line_{-1};
  std::string heard_;
  bool has_begun_ = false;
};

/// Polls until `is_so` returns true.
/// @errors those of `is_so`; errc::timed_out with the message `otherwise`
status wait_until(const std::function<result<bool>()>& is_so, std::chrono::seconds within,
                  const std::string& otherwise);

}  // namespace muster::instances::machines
