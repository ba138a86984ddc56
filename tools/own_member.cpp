#include "tools/own_member.hpp"

#include "actors/link/tls/https_client.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/data_layout.hpp"
#include "tools/client/incus_remote.hpp"
#include "tools/client/progress.hpp"

namespace muster::tools {

namespace {

constexpr auto operation_within = std::chrono::minutes(2);

std::optional<std::string> remote_in_use;
std::string remote_token;

}  // namespace

void use_remote(const std::string& name) {
  remote_in_use = name.ends_with(':') ? name.substr(0, name.size() - 1) : name;  // as in "prod:"
}

bool uses_remote() { return remote_in_use.has_value(); }

result<std::shared_ptr<tls::stream>> dial_member(const std::string& data_dir,
                                                 tls::clock::time_point deadline) {
  if (!remote_in_use) {
    auto stream = tls::dial_unix(data_dir + paths::unix_socket, deadline);
    if (stream) return stream;
    return fail(errc::unavailable,
                "Failed to connect to musterd at " + data_dir + paths::unix_socket +
                    ". Check that it runs, and that you are root or in its group");
  }
  const auto remote = load_incus_remote(*remote_in_use);
  if (!remote) return remote.error();
  tls::dial_options to{remote->address, "", remote->fingerprint, &remote->client, deadline};
  remote_token = remote->access_token;
  if (!remote_token.empty()) to.own = nullptr;
  to.by_authority = remote->fingerprint.empty();
  if (to.by_authority) to.server_name = remote->address.substr(0, remote->address.rfind(':'));
  auto stream = tls::dial(to);
  if (stream) return stream;
  return fail(errc::unavailable,
              "Failed to connect to the remote " + remote->name + ": " + stream.error().detail);
}

std::map<std::string, std::string> credential_headers() {
  if (remote_token.empty()) return {};
  return {{"Authorization", "Bearer " + remote_token}};
}

result<std::string> ask_member_text(const std::string& data_dir, const std::string& method,
                                    const std::string& target, const std::string& body,
                                    std::chrono::seconds within) {
  const auto deadline = tls::clock::now() + within;
  auto stream = dial_member(data_dir, deadline);
  if (!stream) return stream.error();
  tls::http_request ask;
  ask.method = method;
  ask.target = target;
  ask.body = body;
  ask.headers = credential_headers();
  if (!body.empty()) ask.headers["Content-Type"] = "application/json";
  auto answer = tls::ask(**stream, ask, {deadline, 16u << 20, {}});
  if (!answer) return answer.error();
  if (answer->status == 401 && remote_in_use)
    return fail(errc::forbidden, json_at(answer->body, "error").value_or("") +
                                     ". To renew the login, run: incus info " + *remote_in_use +
                                     ":");
  if (answer->status >= 400)
    return fail(errc::refused,
                json_at(answer->body, "error").value_or("error " + std::to_string(answer->status)));
  return std::move(answer->body);
}

result<std::string> ask_member(const std::string& data_dir, const std::string& method,
                               const std::string& target, const std::string& body) {
  const auto text = ask_member_text(data_dir, method, target, body);
  if (!text) return text;
  return json_at(*text, "metadata").value_or("");
}

status have_member_do(const std::string& data_dir, const std::string& method,
                      const std::string& target, const std::string& body) {
  const auto done = run_operation(data_dir, method, target, body);
  return done ? ok() : done.error();
}

result<json_object> run_operation(const std::string& data_dir, const std::string& method,
                                  const std::string& target, const std::string& body) {
  const auto end = tls::clock::now() + operation_within;
  auto shown = ask_member(data_dir, method, target, body);
  progress_printer progress;
  while (shown) {
    const auto operation = json_object::parse(*shown);
    if (!operation) return operation.error();
    if (operation->text("status") != "Running") return operation->object("metadata");
    const auto id = operation->text("id");
    progress.update(operation->text("description"));
    if (tls::clock::now() > end)
      return fail(errc::unknown_outcome,
                  "The operation is still running after two minutes. Follow it with: incus "
                  "operation show " +
                      id);
    shown = ask_member(data_dir, "GET", "/1.0/operations/" + id + "/wait?timeout=5", "");
  }
  return shown.error();
}

result<json_object> request_object(const std::string& data_dir, const std::string& method,
                                   const std::string& target, const std::string& body,
                                   std::chrono::seconds within) {
  const auto text = ask_member_text(data_dir, method, target, body, within);
  const auto whole = text ? json_object::parse(*text, text->size()) : text.error();
  return whole ? whole->object("metadata") : whole;
}

}  // namespace muster::tools
