#include "http/resources/instances/s3_upload.hpp"

#include "actors/node/node.hpp"
#include "http/routing/streamed_response.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/disk/sha256.hpp"
#include "storage/threads/waits.hpp"

#include <algorithm>
#include <sstream>

namespace muster::http {

namespace {

std::string xml_element(const std::string& document, const std::string& name) {
  const auto tag = document.find("<" + name + ">");
  if (tag == std::string::npos) return {};
  const auto start = tag + name.size() + 2;
  return document.substr(start, document.find('<', start) - start);
}

/// Returns REGION for a host s3.REGION.DOMAIN.TLD, and otherwise the region that servers accept by
/// default.
std::string region_of_host(const std::string& host) {
  if (!host.starts_with("s3.") || std::ranges::count(host, '.') < 3) return "us-east-1";
  const auto label = host.substr(3, host.find('.', 3) - 3);
  return label.find('-') == std::string::npos ? "us-east-1" : label;
}

class multipart_upload {
public:
  explicit multipart_upload(const s3_target& target) : target_(target) {}

  status begin() {
    const auto reply = send("POST", "uploads=", {});
    MUSTER_TRY(reply);
    const auto id = xml_element(reply->body, "UploadId");
    query_ = "uploadId=" + text_rules::percent_encode(id);
    return id.empty() ? upload_failure(
                            "the reply has no upload ID, so the URL is not that of an S3 server")
                      : ok();
  }

  /// S3 allows 10,000 parts, so the parts grow from 8 to 128 MiB.
  status write(std::string_view data) {
    buffer_ += data;
    return buffer_.size() < (8U << 20) << std::min(parts_ / 500, 4U) ? ok() : send_part();
  }

  status finish() {
    MUSTER_TRY(buffer_.empty() && parts_ != 0 ? ok() : send_part());
    const auto reply =
        send("POST", query_, "<CompleteMultipartUpload>" + listing_ + "</CompleteMultipartUpload>");
    return reply ? ok() : reply.error();
  }

  void cancel() const {
    warn_on_error(send("DELETE", query_, {}),
                  "Failed to abort a multipart upload, whose parts may remain in the S3 bucket");
  }

private:
  failure upload_failure(const std::string& reason) const {
    return fail(errc::unavailable,
                "Failed to upload the backup to " + target_.object_url + ": " + reason);
  }

  /// S3 can report an error in a reply that has the status 200.
  result<web::reply> send(const char* method, const std::string& query,
                          const std::string& body) const {
    auto reply = web::send_signed(method, target_.object_url + "?" + query, target_.region, body,
                                  sha256_hex(body), target_.client);
    if (!reply) return upload_failure(reply.error().detail);
    const auto code = xml_element(reply->body, "Code").substr(0, 100);
    if (reply->is_success() && code.empty()) return reply;
    return upload_failure("the server responded with " + std::to_string(reply->status) + " " +
                          code);
  }

  status send_part() {
    const auto number = std::to_string(++parts_);
    const auto attempt = [&] {
      return send("PUT", "partNumber=" + number + "&" + query_, buffer_);
    };
    auto reply = attempt();
    for (int retry = 1; !reply && retry <= 2; ++retry) {
      storage::pause(std::chrono::seconds(retry), "the next attempt of an S3 upload");
      reply = attempt();
    }
    MUSTER_TRY(reply);
    listing_ +=
        "<Part><PartNumber>" + number + "</PartNumber><ETag>" + reply->etag + "</ETag></Part>";
    buffer_.clear();
    return ok();
  }

  const s3_target& target_;
  std::string query_;
  std::string buffer_;
  std::string listing_;
  unsigned parts_ = 0;
};

}  // namespace

result<std::optional<s3_target>> parse_s3_target(api& a, const request& r,
                                                 const json_object& body) {
  const auto target = body.object("target");
  const auto address = target.text("url");
  if ((address + target.text("protocol") + target.text("bucket_name")).empty())
    return std::optional<s3_target>{};
  // The server can reach addresses that a tenant cannot.
  if (a.for_whom(r).is_restricted())
    return fail(errc::forbidden,
                "not authorized: only an admin can have the server upload a backup. Download the "
                "backup instead");
  const auto invalid = [](const std::string& reason) {
    return fail(errc::bad_request, "Invalid backup target: " + reason);
  };
  if (wants_stream(r) || !body.text("name").empty())
    return invalid("an uploaded backup has no name, and is not streamed to the client");
  if (text_rules::lower(target.text("protocol")) != "s3") return invalid("the protocol must be s3");
  const auto server = web::url::parse(address);
  if (!server || !server->is_http() || server->has_credentials)
    return invalid("the url must have the form https://HOST[:PORT]");
  for (const std::string field : {"bucket_name", "path", "access_key", "secret_key"})
    if (const auto value = target.text(field);
        value.empty() || value.size() > 1024 || !text_rules::is_line(value))
      return invalid(field + " must be a line of 1 to 1024 characters");
  s3_target parsed{
      address.substr(0, address.find_first_of("/?#", address.find("//") + 2)),
      region_of_host(server->host),
      web::client_options::from(
          a.server().local_view()->only<server_config>().value_or(server_config{}).config)};
  std::istringstream segments(target.text("bucket_name") + "/" + target.text("path"));
  for (std::string segment; std::getline(segments, segment, '/');) {
    if (segment == "." || segment == "..")
      return invalid("the path cannot contain \"" + segment + "\"");
    if (!segment.empty()) parsed.object_url += "/" + text_rules::percent_encode(segment);
  }
  parsed.client.username = target.text("access_key");
  parsed.client.password = target.text("secret_key");
  parsed.client.timeout = std::chrono::minutes(5);
  return std::optional(parsed);
}

status upload_to_s3(const s3_target& target,
                    const std::function<status(const part_sink&)>& produce) {
  multipart_upload upload(target);
  MUSTER_TRY(upload.begin());
  // The producer has a thread of its own, and stops when the stream is destroyed.
  const auto stream = streamed_response(produce);
  auto done = ok();
  for (bool is_complete = false; done && !is_complete;) {
    const auto part = stream.parts
                          ? stream.parts()
                          : fail(errc::refused, "Failed to create the backup: " +
                                                    json_at(stream.body, "error").value_or(""));
    is_complete = part && part->empty();
    done = part ? upload.write(*part) : part.error();
  }
  if (done) done = upload.finish();
  if (!done) upload.cancel();
  return done;
}

}  // namespace muster::http
