#include "actors/node/node.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/web_server.hpp"
#include "http/resources/images/image_import.hpp"
#include "schemas/basic/text_rules.hpp"

/// Pushes an image to another server.
namespace muster::http {

namespace {

constexpr std::chrono::minutes push_silence_max{2};

struct push_target {
  workflows::web_server server;
  tls::http_request upload;
  bool shows_errors = false;  ///< a tenant must not read the replies of arbitrary servers
};

tls::http_options push_reply_options() {
  return {tls::clock::now() + std::chrono::minutes(10), 1U << 20, {}};
}

/// Returns a text field of the operation in a reply.
result<std::string> operation_field(const push_target& to, const result<tls::http_response>& reply,
                                    const std::string& name) {
  MUSTER_TRY(reply);
  const auto body = json_object::parse(reply->body);
  if (!body) return fail(errc::unavailable, "the reply is not that of an Incus server");
  const auto operation = body->object("metadata");
  const auto reason = body->text("error") + operation.text("err");
  if (reply->status / 100 != 2 || !reason.empty())
    return fail(errc::refused, to.shows_errors ? reason : "the server has refused the image");
  return name == "secret" ? operation.object("metadata").text(name) : operation.text(name);
}

result<tls::http_response> upload_pushed_file(const push_target& to, const response& file,
                                              const node::operations::handle& h) {
  const auto stream = workflows::connect_to_server(to.server);
  MUSTER_TRY(stream);
  auto head = to.upload;
  head.headers["Content-Type"] = file.content_type;
  auto upload = tls::upload::begin(**stream, head, push_silence_max);
  MUSTER_TRY(upload);
  while (!h.is_cancelled()) {
    const auto part = file.parts();
    MUSTER_TRY(part);
    if (part->empty() || !upload->give(*part)) return upload->end(push_reply_options());
  }
  return fail(errc::refused, "the operation was cancelled");
}

status push_and_wait(const push_target& to, const response& file,
                     const node::operations::handle& h) {
  if (!file.parts)
    return fail(errc::unavailable,
                "the image file cannot be read: " + json_at(file.body, "error").value_or(""));
  const auto accepted = upload_pushed_file(to, file, h);
  const auto id = operation_field(to, accepted, "id");
  MUSTER_TRY(id);
  const auto stream = workflows::connect_to_server(to.server);
  MUSTER_TRY(stream);
  tls::http_request wait;
  wait.host = to.upload.host;
  wait.target = "/1.0/operations/" + percent_encode(*id) + "/wait?timeout=-1&secret=" +
                percent_encode(*operation_field(to, accepted, "secret"));
  const auto ended = operation_field(to, tls::ask(**stream, wait, push_reply_options()), "status");
  MUSTER_TRY(ended);
  return *ended == "Success" ? ok() : fail(errc::refused, "the server has not finished the import");
}

result<push_target> parse_push_target(api& a, const request& r, const image& i) {
  const auto body = json_object::parse(r.body);
  MUSTER_TRY(body);
  const auto s = a.server().local_view();
  const auto url = body->text("target");
  MUSTER_TRY(state::check_image_server(*s, api::project_of(*s, r, ""), url));
  const bool is_admin = !a.for_whom(r).is_restricted();
  const auto server = workflows::server_at(url, body->text("certificate"),
                                           workflows::may_be_local_server(a.work(), is_admin, url));
  MUSTER_TRY(server);
  if (!server->path.empty() || body->text("secret").empty())
    return fail(errc::bad_request,
                "A push needs a target of the form https://HOST[:PORT], and that server's secret");
  push_target to{*server, {"POST", "/1.0/images", server->host_port, {}, {}}, is_admin};
  to.server.by = workflows::web_proxy_of(*s);
  if (const auto name = body->text("project"); !name.empty())
    to.upload.target += "?project=" + percent_encode(name);
  to.upload.headers = {{"X-Incus-fingerprint", i.fingerprint},
                       {"X-Incus-secret", percent_encode(body->text("secret"))},
                       {"X-Incus-filename", percent_encode(i.filename)}};
  for (const auto& name : body->list("profiles").value_or(std::vector<std::string>{}))
    to.upload.headers["X-Incus-profiles"] += "profile=" + percent_encode(name) + "&";
  MUSTER_TRY(body->good());
  return to;
}

}  // namespace

response push_image(api& a, const request& r, const image& i,
                    const std::function<response()>& open_file) {
  const auto to = parse_push_target(a, r, i);
  if (!to) return error(to.error());
  auto o = a.new_operation("Pushing image", api::project_asked(r));
  o.resources["images"] = {"/1.0/images/" + i.fingerprint};
  o.may_cancel = true;
  return a.start_operation(
      std::move(o), [to = *to, open_file](node::operations::handle& h) -> status {
        const auto done = push_and_wait(to, open_file(), h);
        return done ? done
                    : fail(errc::refused, "Failed to push the image to " + to.server.host_port +
                                              ": " + done.error().detail);
      });
}

}  // namespace muster::http
