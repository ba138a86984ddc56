#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/tables.hpp"

#include <chrono>
#include <optional>
#include <stop_token>
#include <vector>

/// Requests to the HTTP and mail servers that an admin has configured, through libcurl. An error
/// never contains the URL, which may be a secret.
namespace muster::web {

struct url {
  std::string scheme;
  std::string host;  ///< an IPv6 address has no brackets
  std::string port;  ///< empty for the scheme's default
  bool has_credentials = false;

  static std::optional<url> parse(const std::string& text);
  [[nodiscard]] bool is_http() const { return scheme == "http" || scheme == "https"; }
  [[nodiscard]] bool is_loopback() const;
  /// Returns whether requests are encrypted or stay on this host.
  [[nodiscard]] bool is_confidential() const {
    return scheme == "https" || (is_http() && is_loopback());
  }
};

struct client_options {
  std::string proxy{};  ///< for HTTPS
  std::string unproxied_hosts{};
  std::string username{};
  std::string password{};
  std::string ca_certificate{};  ///< PEM; if empty, the host's certificate authorities are trusted
  std::chrono::seconds timeout{10};
  std::stop_token stop{};
  std::string http_proxy{};
  /// If set, limits a whole SMTP session, and `timeout` limits only the wait for each reply.
  std::chrono::seconds mail_session_timeout{};

  bool operator==(const client_options&) const = default;
  /// Returns the options that the `core.proxy_*` keys of the server ask for.
  static client_options from(const string_map& config);
};

struct reply {
  long status = 0;
  std::string body{};  ///< at most 256 KiB
  std::string etag{};
  std::chrono::seconds retry_after{};  ///< zero without the header Retry-After

  [[nodiscard]] bool is_success() const { return status / 100 == 2; }
};

/// Redirects are not followed. A thread reuses its connections.
/// @errors errc::unavailable
result<reply> get(const std::string& address, const client_options& with);
result<reply> post(const std::string& address, const std::string& content_type,
                   const std::string& body, const client_options& with,
                   std::vector<std::string> headers = {});
/// Sends an S3 request, signed with the username and password of `with`.
/// @param address its query must be in canonical form, because libcurl before 8.3 signs it as it is
result<reply> send_signed(const char* method, const std::string& address, const std::string& region,
                          const std::string& body, const std::string& body_sha256,
                          const client_options& with);
/// Encodes the fields as a query, or as the body of a form. Empty fields are left out.
std::string encode_form(const string_map& fields);

/// What became of a mail for one recipient.
struct mail_outcome {
  /// The server's reply to the recipient or to the message. Zero if the session has failed before
  /// that reply, for example at the login.
  int code = 0;
  std::string error{};  ///< empty if the server has accepted the mail
};
/// Sends a complete message, and returns one outcome for each recipient. With credentials or a CA
/// certificate, `smtp://` requires STARTTLS.
std::vector<mail_outcome> send_mail(const std::string& address, const std::string& sender,
                                    const std::vector<std::string>& recipients,
                                    const std::string& message, const client_options& with);

/// Returns the beginning of a server's reply as one line of printable ASCII, for an error message.
std::string excerpt_of(std::string_view reply);

}  // namespace muster::web
