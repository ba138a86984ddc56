#include "tools/adopt/api_server.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/threads/tasks.hpp"
#include "tools/client/progress.hpp"

#include <fcntl.h>

namespace muster::adopt {

namespace {

using namespace std::chrono_literals;
constexpr std::size_t answer_bytes_max = 256U << 20;

tls::clock::time_point from_now(tls::clock::duration span) { return tls::clock::now() + span; }

result<json_object> read_answer(const result<tls::http_response>& answer) {
  MUSTER_TRY(answer);
  auto json = json_object::parse(answer->body, answer_bytes_max);
  if (answer->status < 400) return json;
  return fail(answer->status == 404 ? errc::not_found : errc::refused,
              json ? json->text("error") : "error " + std::to_string(answer->status));
}

}  // namespace

result<std::shared_ptr<tls::stream>> api_server::dial() const {
  if (!socket.empty()) {
    auto way = tls::dial_unix(socket, from_now(10s));
    return way ? way : fail(errc::unavailable, "no server answers at " + socket);
  }
  auto way = tls::dial({address, "", fingerprint, &client, from_now(10s)});
  if (!way || !fingerprint.empty()) return way;
  return fail(
      errc::refused,
      "compare the server's fingerprint with what `incus info` says there, and add --fingerprint " +
          (*way)->fingerprint());
}

result<json_object> api_server::request(const std::string& method, const std::string& target,
                                        const std::string& body) const {
  const auto way = dial();
  MUSTER_TRY(way);
  const tls::http_request request{
      method, target, "muster", {{"Content-Type", "application/json"}}, body};
  return read_answer(tls::ask(**way, request, {from_now(5min), answer_bytes_max, {}}));
}

result<json_object> api_server::show(const std::string& target) const {
  const auto answer = request("GET", target);
  return answer ? result<json_object>(answer->object("metadata")) : answer;
}

result<std::vector<json_object>> api_server::list(const std::string& target) const {
  const auto answer =
      request("GET", target + (target.find('?') == std::string::npos ? "?" : "&") + "recursion=1");
  MUSTER_TRY(answer);
  return answer->objects("metadata").value_or(std::vector<json_object>{});
}

status api_server::await(const result<json_object>& answer) const {
  if (!answer || answer->text("type") != "async") return answer ? ok() : status(answer.error());
  const auto operation = "/1.0/operations/" + answer->object("metadata").text("id");
  tools::progress_printer progress;
  for (const auto end = from_now(24h); tls::clock::now() < end;) {
    const auto now = show(operation + "/wait?timeout=20");
    // Incus answers a wait that has timed out with an error.
    const auto still = now ? now : show(operation);
    if (!still) return now.error();
    if (still->text("status") == "Success") return ok();
    if (still->text("status") != "Running") return fail(errc::refused, still->text("err"));
    progress.update(still->text("description"));
  }
  return fail(errc::unknown_outcome, "The operation is still running: see " + operation);
}

status api_server::request_and_wait(const std::string& method, const std::string& target,
                                    const std::string& body) const {
  return await(request(method, target, body));
}

status api_server::upload(const std::string& target,
                          const std::function<status(int)>& write) const {
  const auto way = dial();
  MUSTER_TRY(way);
  auto body = tls::upload::begin(
      **way, {"POST", target, "muster", {{"Content-Type", "application/octet-stream"}}, {}}, 10min);
  int ends[2];
  if (!body || ::pipe2(ends, O_CLOEXEC) != 0)
    return body ? fail(errc::unavailable, "Failed to create a pipe") : body.error();
  auto written = storage::start_task("request to the server", [&write, to = ends[1]] {
    return write(storage::descriptor(to).fd);
  });
  auto given = ok();
  std::string part(1U << 18, '\0');
  for (ssize_t n = 0; given && (n = ::read(ends[0], part.data(), part.size())) > 0;)
    given = body->give({part.data(), static_cast<std::size_t>(n)});
  ::close(ends[0]);
  // If `write` has failed, the body is left unfinished, so that the server rejects the upload.
  if (auto whole = written.get(); !whole && given) return whole;
  return await(read_answer(body->end({from_now(1h), answer_bytes_max, {}})));
}

status api_server::download(const std::string& target, int to) const {
  const auto way = dial();
  MUSTER_TRY(way);
  const auto keep = [to](std::string_view part) {
    return storage::write_all(to, part)
               ? ok()
               : fail(errc::unavailable, "the file cannot be written: choose another --work-dir");
  };
  const auto answer =
      tls::ask(**way, {"GET", target, "muster", {}, {}}, {from_now(24h), SIZE_MAX, keep, 10min});
  return answer && answer->status < 300 ? ok() : await(read_answer(answer));
}

}  // namespace muster::adopt
