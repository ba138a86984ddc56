#include "actors/workflows/migration/lines.hpp"

#include "actors/link/tls/https_client.hpp"
#include "actors/node/secrets.hpp"
#include "actors/workflows/images/remote/web_server.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_writer.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr auto meet_time_max = std::chrono::seconds(30);
constexpr const char* line_names[]{"control", "fs"};

lines lines_of(std::map<std::string, std::shared_ptr<tls::stream>> streams, bool has_asked) {
  return {std::make_shared<websocket_line>(std::move(streams["control"]), has_asked),
          std::make_shared<websocket_line>(std::move(streams["fs"]), has_asked)};
}

}  // namespace

result<other_end> read_other_end(const json_object& from, bool is_near) {
  other_end to{from.text("operation"), from.text("certificate"),
               from.map("secrets").value_or(string_map{}), is_near};
  if (auto good = from.good(); !good) return good.error();
  for (const char* name : line_names)
    if (!to.secrets.contains(name))
      return fail(errc::bad_request, std::string("the secret of the other server's connection \"") +
                                         name + "\" is missing");
  return to;
}

result<lines> open_lines(const other_end& to) {
  auto at = server_at(to.operation, to.certificate, to.is_near);
  if (!at) return at.error();
  std::map<std::string, std::shared_ptr<tls::stream>> streams;
  for (const char* name : line_names) {
    auto stream = reach(*at);
    if (!stream) return stream.error();
    tls::http_request ask;
    ask.host = at->host_port;
    ask.target = at->path + "/websocket?secret=" + text_rules::percent_encode(to.secrets.at(name));
    ask.headers = {{"Sec-WebSocket-Key", websocket_key()}, {"Sec-WebSocket-Version", "13"}};
    auto up =
        tls::upgrade(**stream, ask, "websocket", std::chrono::steady_clock::now() + meet_time_max);
    if (!up)
      return fail(errc::unavailable,
                  "the server " + at->host_port + " did not accept the WebSocket connection");
    streams[name] = *std::move(stream);
  }
  return lines_of(std::move(streams), true);
}

meeting::meeting() {
  for (const char* name : line_names) secrets_[name] = node::random_hex(32);
  unclaimed_ = secrets_;
}

std::string meeting::secrets_json() const {
  json_writer w;
  w.begin_object();
  for (const auto& [name, secret] : secrets_) w.field(name, secret);
  return w.end_object().take();
}

result<std::string> meeting::claim(const std::string& secret) {
  const std::lock_guard guard(lock_);
  const auto at = std::find_if(unclaimed_.begin(), unclaimed_.end(),
                               [&](const auto& one) { return one.second == secret; });
  if (at == unclaimed_.end()) return fail(errc::forbidden, "not authorized");
  auto name = at->first;
  unclaimed_.erase(at);
  return name;
}

void meeting::come(const std::string& name, std::shared_ptr<tls::stream> stream) {
  const std::lock_guard guard(lock_);
  if (is_off_) return stream->shutdown();
  there_[name] = std::move(stream);
  changed_.notify_all();
}

result<lines> meeting::wait() {
  std::unique_lock guard(lock_);
  const bool is_done = changed_.wait_for(
      guard, meet_time_max, [&] { return is_off_ || there_.size() == secrets_.size(); });
  if (is_off_) return fail(errc::refused, "the migration was cancelled");
  if (!is_done) return fail(errc::timed_out, "timed out waiting for the other server to connect");
  return lines_of(there_, false);
}

void meeting::call_off() {
  const std::lock_guard guard(lock_);
  is_off_ = true;
  for (const auto& [name, stream] : there_) stream->shutdown();
  changed_.notify_all();
}

}  // namespace muster::workflows
