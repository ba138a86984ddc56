#pragma once
#include "http/server/connection.hpp"
#include "http/server/httplib_versions.hpp"
#include "schemas/basic/streams.hpp"

namespace muster::http {

/// httplib's view of a connection during one request, with the deadlines for the client. The head
/// and the body of a small response leave in one write.
class connection_stream final : public blocking_stream {
public:
  explicit connection_stream(connection& c) : c_(c), began_(clock::now()) {}
  ssize_t read(char* to, size_t size) override;
  ssize_t write(const char* from, size_t size) override;
  void get_remote_ip_and_port(std::string& ip, int& port) const override;
  void get_local_ip_and_port(std::string& ip, int& port) const override;
  [[nodiscard]] socket_t socket() const override { return 0; }  // avoids httplib's own select()

  bool flush();
  void skip(std::size_t size);
  /// Replaces the minimum rate and the short timeouts by `bounds::pause_time_max`.
  void allow_pauses() { may_pause_ = true; }
  /// Passes the request's body to `take`, in large parts. Fails unless the body is complete.
  status read_upload(const httplib::ContentReader& reader, const part_sink& take);
  /// Ends reading. After the handler, newer versions of httplib read a body that they have not seen
  /// being read: all of a refused upload, or the next request in place of a skipped body.
  void end_request() { is_handled_ = true; }

protected:
  [[nodiscard]] bool has_failed() const override { return failed_; }

private:
  bool wait_for_client(tls::io what, clock::time_point since);
  bool send(std::string_view bytes);

  connection& c_;
  const clock::time_point began_;
  std::size_t bytes_ = 0;
  std::string out_;
  /// During an upload, passes on the gathered bytes before more are read from the socket.
  std::function<bool()> before_reading_;
  bool may_pause_ = false;
  bool has_paused_too_long_ = false;
  bool failed_ = false;
  bool is_handled_ = false;
};

}  // namespace muster::http
