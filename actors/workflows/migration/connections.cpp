#include "actors/workflows/migration/connections.hpp"

#include "actors/link/tls/https_client.hpp"
#include "actors/node/secrets.hpp"
#include "actors/workflows/images/remote/web_server.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_writer.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr auto connect_timeout = std::chrono::seconds(30);
constexpr const char* websocket_names[]{"control", "fs"};

migration_connections connections_from(std::map<std::string, std::shared_ptr<tls::stream>> streams,
                                       bool has_asked) {
  return {std::make_shared<blocking_websocket>(std::move(streams["control"]), has_asked),
          std::make_shared<blocking_websocket>(std::move(streams["fs"]), has_asked)};
}

}  // namespace

result<remote_operation> parse_remote_operation(const json_object& from, bool is_near) {
  remote_operation to{from.text("operation"), from.text("certificate"),
                      from.map("secrets").value_or(string_map{}), is_near};
  MUSTER_TRY(from.good());
  for (const char* name : websocket_names)
    if (!to.secrets.contains(name))
      return fail(errc::bad_request, std::string("the secret of the other server's connection \"") +
                                         name + "\" is missing");
  return to;
}

result<migration_connections> open_connections(const remote_operation& to) {
  auto at = server_at(to.operation, to.certificate, to.is_near);
  MUSTER_TRY(at);
  std::map<std::string, std::shared_ptr<tls::stream>> streams;
  for (const char* name : websocket_names) {
    auto stream = connect_to_server(*at);
    MUSTER_TRY(stream);
    tls::http_request ask;
    ask.host = at->host_port;
    ask.target = at->path + "/websocket?secret=" + text_rules::percent_encode(to.secrets.at(name));
    ask.headers = {{"Sec-WebSocket-Key", websocket_key()}, {"Sec-WebSocket-Version", "13"}};
    auto up = tls::upgrade(**stream, ask, "websocket",
                           std::chrono::steady_clock::now() + connect_timeout);
    if (!up)
      return fail(errc::unavailable,
                  "the server " + at->host_port + " did not accept the WebSocket connection");
    streams[name] = *std::move(stream);
  }
  return connections_from(std::move(streams), true);
}

pending_connections::pending_connections() {
  for (const char* name : websocket_names) secrets_[name] = node::random_hex(32);
  unclaimed_ = secrets_;
}

std::string pending_connections::secrets_json() const {
  json_writer w;
  w.begin_object();
  for (const auto& [name, secret] : secrets_) w.field(name, secret);
  return w.end_object().take();
}

result<std::string> pending_connections::claim(const std::string& secret) {
  const std::lock_guard guard(lock_);
  const auto at = std::find_if(unclaimed_.begin(), unclaimed_.end(),
                               [&](const auto& one) { return one.second == secret; });
  if (at == unclaimed_.end()) return fail(errc::forbidden, "not authorized");
  auto name = at->first;
  unclaimed_.erase(at);
  return name;
}

void pending_connections::add_connection(const std::string& name,
                                         std::shared_ptr<tls::stream> stream) {
  const std::lock_guard guard(lock_);
  if (is_cancelled_) return stream->shutdown();
  connected_[name] = std::move(stream);
  changed_.notify_all();
}

result<migration_connections> pending_connections::wait() {
  std::unique_lock guard(lock_);
  const bool is_done = changed_.wait_for(guard, connect_timeout, [&] {
    return is_cancelled_ || connected_.size() == secrets_.size();
  });
  if (is_cancelled_) return fail(errc::refused, "the migration was cancelled");
  if (!is_done) return fail(errc::timed_out, "timed out waiting for the other server to connect");
  return connections_from(connected_, false);
}

void pending_connections::cancel() {
  const std::lock_guard guard(lock_);
  is_cancelled_ = true;
  for (const auto& [name, stream] : connected_) stream->shutdown();
  changed_.notify_all();
}

}  // namespace muster::workflows
