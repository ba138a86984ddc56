/// The parts of cpp-httplib's server interface that differ between 0.11 (Debian 12) and 0.41.
/// The compiler detects which form the installed version has.
#pragma once
#include <httplib.h>

namespace muster::http {

/// A stream whose reads and writes block, so that httplib never has to wait for readiness.
/// Each version declares only some of these functions, so none of them can say `override`.
class blocking_stream : public httplib::Stream {
public:
  // NOLINTBEGIN(modernize-use-override,cppcoreguidelines-explicit-virtual-functions)
  [[nodiscard]] virtual bool is_readable() const { return true; }
  [[nodiscard]] virtual bool wait_readable() const { return true; }
  [[nodiscard]] virtual bool is_writable() const { return !has_failed(); }
  [[nodiscard]] virtual bool wait_writable() const { return !has_failed(); }
  [[nodiscard]] virtual time_t duration() const { return 0; }
  // NOLINTEND(modernize-use-override,cppcoreguidelines-explicit-virtual-functions)

protected:
  [[nodiscard]] virtual bool has_failed() const = 0;
};

/// An HTTP server that is given its connections by the caller, instead of accepting them itself.
class stream_server : public httplib::Server {
protected:
  /// Reads one request from `stream` and writes the response. Calls `prepare` before routing.
  /// Sets `closed` if the connection must not be used again.
  template <class Self = stream_server>
  bool serve_request(httplib::Stream& stream, bool is_last, bool& closed,
                     const std::function<void(httplib::Request&)>& prepare) {
    Self& self = *this;
    if constexpr (requires { self.process_request(stream, is_last, closed, prepare); })
      return self.process_request(stream, is_last, closed, prepare);
    else  // Newer versions also take the remote and local address, which muster gets elsewhere.
      return self.process_request(stream, {}, 0, {}, 0, is_last, closed, prepare);
  }
};

}  // namespace muster::http
