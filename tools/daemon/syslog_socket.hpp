#pragma once
#include "schemas/basic/result.hpp"
#include "storage/threads/tasks.hpp"

#include <functional>
#include <string>

namespace muster::tools {

/// A socket that receives syslog lines, as virtual switches write them (`core.syslog_socket`).
class syslog_socket {
public:
  /// Creates the object. The socket at `path` is opened only by `serve`.
  /// @param on_message receives the text of each line, without the syslog prefix
  syslog_socket(std::string path, std::function<void(const std::string&)> on_message)
      : path_(std::move(path)), on_message_(std::move(on_message)) {}
  ~syslog_socket() { ignore_error(serve(false), "the socket is no longer needed"); }
  syslog_socket(const syslog_socket&) = delete;
  syslog_socket& operator=(const syslog_socket&) = delete;
  /// Opens or closes the socket. Not thread-safe.
  status serve(bool on);

private:
  void listen(const std::stop_token& until) const;

  const std::string path_;
  const std::function<void(const std::string&)> on_message_;
  int fd_ = -1;
  storage::task<> reader_;
};

}  // namespace muster::tools
