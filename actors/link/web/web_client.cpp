#include "actors/link/web/web_client.hpp"

#include "actors/link/web/smtp_dialogue.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/net/address.hpp"

#include <curl/curl.h>
#include <memory>
#include <utility>

namespace muster::web {

namespace {

constexpr std::size_t reply_bytes_max = 256U << 10;

using curl_list = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

curl_list list_of(const std::vector<std::string>& items) {
  curl_slist* list = nullptr;
  for (const auto& item : items) list = curl_slist_append(list, item.c_str());
  return {list, curl_slist_free_all};
}

std::size_t append_reply(char* data, std::size_t, std::size_t size, void* to) {
  auto& body = *static_cast<std::string*>(to);
  body.append(data, std::min(size, reply_bytes_max - body.size()));
  return size;
}

std::size_t read_message(char* to, std::size_t, std::size_t size, void* from) {
  auto& rest = *static_cast<std::string_view*>(from);
  const auto copied = rest.copy(to, size);
  rest.remove_prefix(copied);
  return copied;
}

int check_stop(void* stop, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::stop_token*>(stop)->stop_requested() ? 1 : 0;
}

int watch_dialogue(CURL* handle, curl_infotype type, char* data, std::size_t size, void* state) {
  auto& dialogue = *static_cast<smtp_dialogue*>(state);
  if (type == CURLINFO_HEADER_OUT) dialogue.on_command({data, size});
  if (type == CURLINFO_HEADER_IN) dialogue.on_reply_line({data, size});
  curl_easy_setopt(handle, CURLOPT_SERVER_RESPONSE_TIMEOUT, dialogue.reply_timeout().count());
  return 0;
}

CURL* handle_of_thread() {
  static const bool is_initialized = curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
  static const thread_local std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle(
      curl_easy_init(), curl_easy_cleanup);
  MUSTER_ENSURE(is_initialized && handle, "libcurl is initialized");
  return handle.get();
}

/// Runs the transfer, and resets the handle's options.
result<reply> perform(CURL* handle, const char* protocols, const std::string& address,
                      const client_options& with) {
  const auto where = url::parse(address).value_or(url{});
  reply received;
  curl_easy_setopt(handle, CURLOPT_URL, address.c_str());
  curl_easy_setopt(handle, CURLOPT_PROTOCOLS_STR, protocols);
  curl_easy_setopt(handle, CURLOPT_USERAGENT, "muster");
  curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(handle, CURLOPT_QUICK_EXIT, 1L);  // the timeout also covers name resolution
  curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT, with.timeout.count());
  curl_easy_setopt(handle, CURLOPT_TIMEOUT,
                   std::max(with.timeout, with.mail_session_timeout).count());
  const auto& proxy = where.scheme == "https" ? with.proxy : with.http_proxy;
  curl_easy_setopt(handle, CURLOPT_PROXY,
                   where.is_http() && !where.is_loopback() ? proxy.c_str() : "");
  curl_easy_setopt(handle, CURLOPT_NOPROXY, with.unproxied_hosts.c_str());
  curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, append_reply);
  curl_easy_setopt(handle, CURLOPT_WRITEDATA, &received.body);
  curl_easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, check_stop);
  curl_easy_setopt(handle, CURLOPT_XFERINFODATA, &with.stop);
  if (!with.username.empty()) {
    curl_easy_setopt(handle, CURLOPT_USERNAME, with.username.c_str());
    curl_easy_setopt(handle, CURLOPT_PASSWORD, with.password.c_str());
  }
  auto code = CURLE_OK;
  if (auto pem = with.ca_certificate; !pem.empty()) {
    curl_blob authority{pem.data(), pem.size(), CURL_BLOB_COPY};
    curl_easy_setopt(handle, CURLOPT_CAPATH, nullptr);
    code = curl_easy_setopt(handle, CURLOPT_CAINFO_BLOB, &authority);
  }
  if (code == CURLE_OK) code = curl_easy_perform(handle);
  curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &received.status);
  if (curl_header* tag = nullptr;
      curl_easy_header(handle, "ETag", 0, CURLH_HEADER, -1, &tag) == CURLHE_OK)
    received.etag = tag->value;
  if (curl_off_t seconds = 0; curl_easy_getinfo(handle, CURLINFO_RETRY_AFTER, &seconds) == CURLE_OK)
    received.retry_after = std::chrono::seconds(seconds);
  curl_easy_reset(handle);
  if (code == CURLE_OK) return received;
  return fail(errc::unavailable, curl_easy_strerror(code) +
                                     (received.status < 400 || !where.is_http()
                                          ? ""
                                          : " (status " + std::to_string(received.status) + ")"));
}

}  // namespace

std::optional<url> url::parse(const std::string& text) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), curl_url_cleanup);
  if (!text_rules::is_line(text) || curl_url_set(parsed.get(), CURLUPART_URL, text.c_str(),
                                                 CURLU_NON_SUPPORT_SCHEME) != CURLUE_OK)
    return std::nullopt;
  const auto part = [&](CURLUPart which) {
    char* found = nullptr;
    std::string value = curl_url_get(parsed.get(), which, &found, 0) == CURLUE_OK ? found : "";
    curl_free(found);
    return value;
  };
  auto name = part(CURLUPART_HOST);
  if (name.starts_with('[')) name = name.substr(1, name.size() - 2);
  return url{text_rules::lower(part(CURLUPART_SCHEME)), name, part(CURLUPART_PORT),
             !part(CURLUPART_USER).empty() || !part(CURLUPART_PASSWORD).empty()};
}

bool url::is_loopback() const {
  return host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && net::address::parse(host));
}

client_options client_options::from(const string_map& config) {
  return {.proxy = value_in(config, "core.proxy_https"),
          .unproxied_hosts = value_in(config, "core.proxy_ignore_hosts"),
          .http_proxy = value_in(config, "core.proxy_http")};
}

result<reply> get(const std::string& address, const client_options& with) {
  return perform(handle_of_thread(), "http,https", address, with);
}

result<reply> post(const std::string& address, const std::string& content_type,
                   const std::string& body, const client_options& with,
                   std::vector<std::string> headers) {
  auto* const handle = handle_of_thread();
  headers.insert(headers.end(), {"Content-Type: " + content_type, "Expect:"});
  const auto list = list_of(headers);
  curl_easy_setopt(handle, CURLOPT_HTTPHEADER, list.get());
  curl_easy_setopt(handle, CURLOPT_POSTFIELDSIZE, static_cast<long>(body.size()));
  curl_easy_setopt(handle, CURLOPT_POSTFIELDS, body.c_str());
  return perform(handle, "http,https", address, with);
}

result<reply> send_signed(const char* method, const std::string& address, const std::string& region,
                          const std::string& body, const std::string& body_sha256,
                          const client_options& with) {
  auto* const handle = handle_of_thread();
  const auto headers =
      list_of({"Content-Type: application/octet-stream", "x-amz-content-sha256: " + body_sha256});
  curl_easy_setopt(handle, CURLOPT_HTTPHEADER, headers.get());
  curl_easy_setopt(handle, CURLOPT_AWS_SIGV4, ("aws:amz:" + region + ":s3").c_str());
  curl_easy_setopt(handle, CURLOPT_CUSTOMREQUEST, method);
  curl_easy_setopt(handle, CURLOPT_POSTFIELDSIZE, static_cast<long>(body.size()));
  curl_easy_setopt(handle, CURLOPT_POSTFIELDS, body.c_str());
  return perform(handle, "http,https", address, with);
}

std::string encode_form(const string_map& fields) {
  std::string form;
  for (const auto& [name, value] : fields)
    if (!value.empty())
      form += (form.empty() ? "" : "&") + name + "=" + text_rules::percent_encode(value);
  return form;
}

std::vector<mail_outcome> send_mail(const std::string& address, const std::string& sender,
                                    const std::vector<std::string>& recipients,
                                    const std::string& message, const client_options& with) {
  auto* const handle = handle_of_thread();
  const auto list = list_of(recipients);
  std::string_view rest = message;
  curl_easy_setopt(handle, CURLOPT_MAIL_FROM, sender.c_str());
  curl_easy_setopt(handle, CURLOPT_MAIL_RCPT, list.get());
  smtp_dialogue dialogue(with.timeout);
  curl_easy_setopt(handle, CURLOPT_MAIL_RCPT_ALLLOWFAILS, 1L);
  curl_easy_setopt(handle, CURLOPT_DEBUGFUNCTION, watch_dialogue);
  curl_easy_setopt(handle, CURLOPT_DEBUGDATA, &dialogue);
  curl_easy_setopt(handle, CURLOPT_VERBOSE, 1L);
  curl_easy_setopt(handle, CURLOPT_UPLOAD, 1L);
  curl_easy_setopt(handle, CURLOPT_READFUNCTION, read_message);
  curl_easy_setopt(handle, CURLOPT_READDATA, &rest);
  curl_easy_setopt(handle, CURLOPT_FORBID_REUSE, 1L);
  curl_easy_setopt(handle, CURLOPT_SERVER_RESPONSE_TIMEOUT, with.timeout.count());
  if (!with.username.empty() || !with.ca_certificate.empty())
    curl_easy_setopt(handle, CURLOPT_USE_SSL, static_cast<long>(CURLUSESSL_ALL));
  const auto sent = perform(handle, "smtp,smtps", address, with);
  return dialogue.outcomes(recipients,
                           sent ? "the mail server did not confirm the mail" : sent.error().detail);
}

std::string excerpt_of(std::string_view reply) {
  constexpr std::size_t bytes_max = 300;
  std::string line;
  for (const char c : reply.substr(0, bytes_max)) {
    const bool is_space = c == ' ' || c == '\t' || c == '\r' || c == '\n';
    if (!is_space)
      line += c > ' ' && c <= '~' ? c : '?';
    else if (!line.empty() && line.back() != ' ')
      line += ' ';
  }
  if (line.ends_with(' ')) line.pop_back();
  return reply.size() > bytes_max ? line + "..." : line;
}

}  // namespace muster::web
