#include "actors/link/tls/https_client.hpp"

#include "schemas/basic/text_rules.hpp"
#include "schemas/json/json_reader.hpp"

#include <algorithm>
#include <charconv>

namespace muster::tls {

namespace {

constexpr std::size_t head_bytes_max = 64u << 10;
constexpr const char* chunked_header = "Transfer-Encoding";

std::string head_of(const http_request& r) {
  std::string head = r.method + " " + r.target + " HTTP/1.1\r\nHost: " + r.host + "\r\n";
  for (const auto& [name, value] : r.headers) head += name + ": " + value + "\r\n";
  const bool has_body = r.method == "POST" || r.method == "PUT" || r.method == "PATCH";
  if (!r.body.empty() || (has_body && !r.headers.contains(chunked_header)))
    head += "Content-Length: " + std::to_string(r.body.size()) + "\r\n";
  return head + "\r\n";
}

/// Reads bytes with a look-ahead buffer.
class reader {
public:
  reader(stream& on, clock::time_point deadline,
         clock::duration silence_max = clock::duration::max())
      : on_(on), deadline_(deadline), silence_max_(silence_max) {}

  result<std::string> line() {
    for (;;) {
      if (const auto end = buffer_.find("\r\n"); end != std::string::npos) {
        auto text = buffer_.substr(0, end);
        buffer_.erase(0, end + 2);
        return text;
      }
      if (buffer_.size() > head_bytes_max)
        return fail(errc::corrupt, "the HTTP response headers are too long");
      if (auto got = more(); !got) return got.error();
    }
  }

  /// Up to `most` bytes; empty at the end of the stream.
  result<std::string> some(std::size_t most) {
    if (buffer_.empty())
      if (auto got = more(true); !got) return got.error();
    auto part = buffer_.substr(0, most);
    buffer_.erase(0, part.size());
    return part;
  }
  std::string take_rest() { return std::exchange(buffer_, {}); }

private:
  status more(bool end_is_fine = false) {
    char part[16384];
    const auto now = clock::now();
    const bool is_sooner = now < deadline_ && deadline_ - now > silence_max_;
    auto n = on_.read(part, sizeof part, is_sooner ? now + silence_max_ : deadline_);
    if (!n) return n.error();
    if (*n == 0 && !end_is_fine) return fail(errc::unavailable, "the connection was closed");
    buffer_.append(part, *n);
    // Take the other records that TLS has read ahead, so that a body is passed on in large parts.
    for (std::size_t taken = 0; buffer_.size() < record_batch::bytes_max && on_.has_pending() &&
                                on_.try_read(part, sizeof part, taken) == io::done;)
      buffer_.append(part, taken);
    return ok();
  }

  stream& on_;
  clock::time_point deadline_;
  clock::duration silence_max_;
  std::string buffer_;
};

result<http_response> read_one_head(reader& in) {
  http_response r;
  auto first = in.line();
  if (!first) return first.error();
  if (!first->starts_with("HTTP/1.") || first->size() < 12)
    return fail(errc::corrupt, "the response is not HTTP");
  std::from_chars(first->data() + 9, first->data() + 12, r.status);
  for (;;) {
    auto line = in.line();
    if (!line) return line.error();
    if (line->empty()) return r;
    const auto colon = line->find(':');
    if (colon == std::string::npos)
      return fail(errc::corrupt, "an HTTP response header is malformed");
    auto value = line->substr(colon + 1);
    value.erase(0, value.find_first_not_of(' '));
    r.headers[text_rules::lower(line->substr(0, colon))] = std::move(value);
  }
}

/// Of the answer itself: others may come before it, as "103 Early Hints".
result<http_response> read_head(reader& in) {
  constexpr int switching_protocols = 101;
  for (;;) {
    auto head = read_one_head(in);
    if (!head || head->status >= 200 || head->status == switching_protocols) return head;
  }
}

using sink = std::function<status(std::string_view)>;

status pass(reader& in, std::uint64_t size, const sink& give) {
  while (size > 0) {
    auto part = in.some(static_cast<std::size_t>(std::min<std::uint64_t>(size, 1u << 18)));
    if (!part) return part.error();
    if (part->empty()) return fail(errc::unavailable, "the HTTP response is truncated");
    size -= part->size();
    if (auto given = give(*part); !given) return given;
  }
  return ok();
}

status pass_chunks(reader& in, const sink& give) {
  for (;;) {
    auto line = in.line();
    if (!line) return line.error();
    std::uint64_t size = 0;
    if (std::from_chars(line->data(), line->data() + line->size(), size, 16).ec != std::errc{})
      return fail(errc::corrupt, "a chunk of the HTTP response is malformed");
    if (auto passed = pass(in, size, give); !passed) return passed;
    if (auto end = in.line(); !end) return end.error();
    if (size == 0) return ok();
  }
}

status read_body(reader& in, const http_response& r, const sink& give) {
  if (const auto te = r.headers.find("transfer-encoding");
      te != r.headers.end() && text_rules::lower(te->second) == "chunked")
    return pass_chunks(in, give);
  if (const auto length = r.headers.find("content-length"); length != r.headers.end()) {
    std::uint64_t size = 0;
    std::from_chars(length->second.data(), length->second.data() + length->second.size(), size);
    return pass(in, size, give);
  }
  for (;;) {
    auto part = in.some(1u << 18);
    if (!part) return part.error();
    if (part->empty()) return ok();
    if (auto given = give(*part); !given) return given;
  }
}

/// Without one the body ends with the connection.
bool has_end(const http_request& asked, const http_response& r) {
  return asked.method == "HEAD" || r.status == 204 || r.headers.contains("content-length") ||
         r.headers.contains("transfer-encoding");
}

/// Once a request has left, a broken connection says nothing about what it did.
failure after_sending(const failure& why, const http_request& r) {
  if (r.method == "GET" || r.method == "HEAD") return why;
  return fail(errc::unknown_outcome,
              why.detail + "; the request may or may not have been carried out");
}

}  // namespace

namespace {

result<http_response> take_answer(stream& on, const http_request& request,
                                  const http_options& with) {
  reader in(on, with.deadline, with.silence_max);
  auto head = read_head(in);
  if (!head) return after_sending(head.error(), request);
  auto r = *std::move(head);
  const bool keep = !with.take || r.status < 200 || r.status > 299;
  if (!keep) on.expect_bulk_data();
  if (!keep && with.see_head) with.see_head(r);
  const auto give = [&](std::string_view part) -> status {
    if (!keep) return with.take(part);
    if (r.body.size() + part.size() > with.body_bytes_max)
      return fail(errc::too_large, "the HTTP response is too large");
    r.body += part;
    return ok();
  };
  if (request.method != "HEAD" && r.status != 204)
    if (auto read = read_body(in, r, give); !read) return after_sending(read.error(), request);
  const auto connection = r.headers.find("connection");
  r.can_go_on = has_end(request, r) && in.take_rest().empty() &&
                (connection == r.headers.end() || text_rules::lower(connection->second) != "close");
  return r;
}

}  // namespace

result<http_response> ask(stream& on, const http_request& request, const http_options& with) {
  if (auto sent = on.write_all(head_of(request) + request.body, with.deadline); !sent)
    return after_sending(sent.error(), request);
  return take_answer(on, request, with);
}

result<upload> upload::begin(stream& on, http_request request, clock::duration silence_max) {
  on.limit_queueing();
  on.expect_bulk_data();
  request.headers[chunked_header] = "chunked";
  if (auto sent = on.write_all(head_of(request), clock::now() + silence_max); !sent)
    return sent.error();
  return upload(on, std::move(request), silence_max);
}

bool upload::is_answered() {
  char first = 0;
  std::size_t taken = 0;
  if (on_->try_read(&first, 1, taken) != io::done) return false;
  on_->push_back(std::string(1, first));
  return true;
}

status upload::give(std::string_view part) {
  if (part.empty()) return ok();
  // A server that has answered discards the rest of the body, so writing it would succeed.
  if (is_answered()) return fail(errc::unavailable, "The server answered before the upload ended");
  char size[20];
  const auto end = std::to_chars(size, size + sizeof size, part.size(), 16).ptr;
  std::string chunk(size, end);
  chunk.append("\r\n").append(part).append("\r\n");
  return on_->write_all(chunk, clock::now() + silence_max_);
}

result<http_response> upload::end(const http_options& with) {
  // Who has answered early may read no more; its answer is there all the same.
  (void)on_->write_all("0\r\n\r\n", clock::now() + silence_max_).ok();
  return take_answer(*on_, request_, with);
}

status upgrade(stream& on, const http_request& request, const std::string& protocol,
               clock::time_point deadline) {
  auto asked = request;
  asked.headers["Connection"] = "Upgrade";
  asked.headers["Upgrade"] = protocol;
  if (auto sent = on.write_all(head_of(asked) + asked.body, deadline); !sent) return sent;
  reader in(on, deadline);
  auto head = read_head(in);
  if (!head) return head.error();
  if (head->status != 101) {
    std::string text;
    const auto give = [&](std::string_view part) {
      if (text.size() < 4096) text += part;
      return ok();
    };
    (void)read_body(in, *head, give).ok();
    const auto body = json_object::parse(text);
    const auto said = body ? body->text("error") : std::string{};
    return fail(errc::forbidden, "refused with " + std::to_string(head->status) + " " +
                                     (said.empty() ? text : said));
  }
  on.push_back(in.take_rest());
  return ok();
}

}  // namespace muster::tls
