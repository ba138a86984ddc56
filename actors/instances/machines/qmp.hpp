#pragma once
#include "schemas/json/json_reader.hpp"
#include "storage/disk/descriptor.hpp"

#include <chrono>
#include <functional>

namespace muster::instances::machines {

/// A field of a command.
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

/// QEMU's monitor. A socket has one client at a time; others wait. Whoever holds the instance's
/// lock may use "qmp".
class qmp {
public:
  /// @param of the folder of its run
  explicit qmp(std::string of, const char* socket = "qmp");

  /// The whole answer. @param fd goes along. @errors errc::refused with QEMU's words;
  /// errc::unavailable: it has ended, or does not answer
  result<json_object> ask(const char* command, const arguments& with = {}, int fd = -1);
  status tell(const char* command, const arguments& with = {}, int fd = -1);
  /// QEMU knows the descriptor by that name from now on.
  status hand(const std::string& name, int fd) { return tell("getfd", {{"fdname", name}}, fd); }
  /// `status` of a query's answer: "running", "completed".
  result<std::string> status_in(const char* query);

  /// A node of that name, raw, on a file that QEMU could not open itself.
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

/// Asks again and again. @errors what `is_so` says; errc::timed_out with `otherwise`
status wait_until(const std::function<result<bool>()>& is_so, std::chrono::seconds within,
                  const std::string& otherwise);

}  // namespace muster::instances::machines
