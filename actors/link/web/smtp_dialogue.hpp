#pragma once
#include "actors/link/web/web_client.hpp"

namespace muster::web {

/// Follows an SMTP session, because libcurl passes on neither the server's replies nor which
/// recipients the server has refused. Does no I/O.
class smtp_dialogue {
public:
  explicit smtp_dialogue(std::chrono::seconds usual_timeout) : usual_timeout_(usual_timeout) {}

  void on_command(std::string_view line);
  void on_reply_line(std::string_view line);
  /// Returns how long to wait for the next reply.
  [[nodiscard]] std::chrono::seconds reply_timeout() const;
  /// Returns the outcome for each recipient.
  /// @param session_error describes the failure of a session that ended without a reply to the mail
  [[nodiscard]] std::vector<mail_outcome> outcomes(const std::vector<std::string>& recipients,
                                                   const std::string& session_error) const;

private:
  struct smtp_reply {
    int code = 0;
    std::string text;
  };
  enum class stage : std::uint8_t { session, recipient, message, quit };

  std::chrono::seconds usual_timeout_;
  stage stage_ = stage::session;
  std::string unfinished_;  ///< the lines so far of a reply with several lines
  smtp_reply to_session_;
  std::vector<smtp_reply> to_recipients_;
  smtp_reply to_message_;
};

}  // namespace muster::web
