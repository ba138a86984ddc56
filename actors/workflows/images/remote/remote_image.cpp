#include "actors/workflows/images/remote/remote_image.hpp"

#include "actors/host/background.hpp"
#include "actors/instances/drivers/drivers.hpp"
#include "actors/node/node.hpp"
#include "actors/workflows/images/image_body.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/projects.hpp"

#include <algorithm>
#include <array>

namespace muster::workflows {

namespace {

using clock = std::chrono::steady_clock;
constexpr auto answer_time_max = std::chrono::seconds(10);
constexpr auto download_time_max = std::chrono::hours(4);
constexpr auto silence_max = std::chrono::seconds(30);
constexpr std::size_t facts_bytes_max = 1u << 20;

failure damaged(const web_server& at) {
  return fail(errc::unavailable,
              "the image server " + at.host_port + " returned no image metadata");
}

/// Sends `GET target` and returns the response's metadata.
result<json_object> get_metadata(const web_server& at, const std::string& target) {
  auto answer =
      request_from_server(at, target, {clock::now() + answer_time_max, facts_bytes_max, {}});
  MUSTER_TRY(answer);
  auto body = json_object::parse(answer->body);
  return body ? body->object("metadata") : result<json_object>(damaged(at));
}

result<image> facts_of(const json_object& shown) {
  image i;
  i.fingerprint = shown.text("fingerprint");
  i.architecture = shown.text("architecture");
  i.type = shown.text("type");
  i.filename = shown.text("filename");
  i.properties = shown.map("properties").value_or(string_map{});
  i.profiles = shown.list("profiles").value_or(std::vector<std::string>{});
  i.size_bytes = static_cast<std::uint64_t>(std::max<std::int64_t>(0, shown.number("size")));
  if (auto good = shown.good(); !good) return fail(errc::unavailable, good.error().detail);
  if (!instances::is_instance_kind(i.type) && !i.type.empty())
    return fail(errc::bad_request, "images of type \"" + i.type + "\" are not supported");
  return i;
}

// --- image lookup, with one function for each protocol

result<remote_image> find_on_incus(const web_server& at, const image_query& quest) {
  auto query = "?project=" +
               text_rules::percent_encode(quest.project.empty() ? default_project : quest.project);
  auto name = quest.from.alias;
  if (!storage::is_fingerprint(name)) {  // clients also pass aliases as fingerprints
    auto target =
        get_metadata(at, "/1.0/images/aliases/" + text_rules::percent_encode(name) + query);
    if (!target && target.error().code != errc::not_found) return target.error();
    if (target) name = target->text("target");
  }
  if (!quest.secret.empty()) query += "&secret=" + text_rules::percent_encode(quest.secret);
  auto shown = get_metadata(at, "/1.0/images/" + text_rules::percent_encode(name) + query);
  MUSTER_TRY(shown);
  auto facts = facts_of(*shown);
  MUSTER_TRY(facts);
  const auto file =
      "/1.0/images/" + text_rules::percent_encode(facts->fingerprint) + "/export" + query;
  return remote_image{at, {file}, *std::move(facts)};
}

result<remote_image> find_in_streams_of(const web_server& at, const image_query& query) {
  return find_in_streams(at, query.from.alias, query.architecture, query.of_vm);
}

/// Looks up an image by URL. The server's response headers give the file's location and
/// fingerprint, which may differ by architecture.
result<remote_image> find_by_url(const web_server& at, const image_query& query) {
  const auto architecture = query.architecture.empty() ? node::machine() : query.architecture;
  auto head = request_from_server(
      at, "", {clock::now() + answer_time_max, facts_bytes_max, {}}, "HEAD",
      {{"Incus-Server-Architectures", architecture}, {"Incus-Server-Version", node::version}});
  MUSTER_TRY(head);
  auto file = server_at(head->headers["incus-image-url"], {}, query.is_near);
  if (!file)
    return fail(errc::bad_request,
                "Missing Incus-Image-URL header, or its value is not an https:// URL");
  file->by = at.by;
  remote_image found{*file, {""}, {}};
  found.what.fingerprint = head->headers["incus-image-hash"];
  return found;
}

/// Always fails: an OCI registry cannot be asked for a fingerprint, and a new pull may have another
/// fingerprint. See registry.hpp.
result<remote_image> find_in_registry(const web_server&, const image_query&) {
  return fail(errc::unavailable,
              "no online member has an intact copy of the image: start the member that has the "
              "copy, or repeat the request so that the image is pulled again");
}

struct protocol {
  std::string_view name;
  result<remote_image> (*find)(const web_server& at, const image_query& query);
};
constexpr std::array protocols{
    protocol{"incus", find_on_incus},  protocol{"lxd", find_on_incus},
    protocol{"oci", find_in_registry}, protocol{"simplestreams", find_in_streams_of},
    protocol{"url", find_by_url},
};

const protocol* protocol_of(const std::string& name) {
  const auto* const at = std::find_if(protocols.begin(), protocols.end(),
                                      [&](const protocol& p) { return p.name == name; });
  return at == protocols.end() ? nullptr : at;
}

}  // namespace

result<image_query> parse_image_query(const json_object& source) {
  image_query q;
  const auto mode = source.text("mode", "pull");
  const bool is_url = source.text("type") == "url";
  q.from.server = source.text(is_url ? "url" : "server");
  q.from.protocol = is_url ? "url" : source.text("protocol", "incus");
  if (q.from.protocol.empty()) q.from.protocol = "incus";
  q.from.certificate = source.text("certificate");
  q.from.alias = source.text("alias");
  if (q.from.alias.empty()) q.from.alias = source.text("fingerprint");
  q.secret = source.text("secret");
  q.project = source.text("project");
  const auto type = source.text("image_type");
  MUSTER_TRY(source.good());
  if (!protocol_of(q.from.protocol))
    return fail(errc::bad_request, "the image protocol \"" + q.from.protocol +
                                       "\" is not supported: import the image's file instead");
  if (!mode.empty() && mode != "pull")
    return fail(errc::bad_request, "the mode \"" + mode + "\" is not supported: use pull or relay");
  if (!type.empty() && !instances::is_instance_kind(type))
    return fail(errc::bad_request, "images of type \"" + type + "\" are not supported");
  q.of_vm = type == machine_type;
  if (q.from.alias.empty() && !is_url)
    return fail(errc::bad_request, "Must specify one of alias or fingerprint for init from image");
  return q;
}

result<remote_image> find_remote_image(const image_query& query) {
  auto at = server_at(query.from.server, query.from.certificate, query.is_near);
  MUSTER_TRY(at);
  at->by = query.by;
  auto found = protocol_of(query.from.protocol)->find(*at, query);
  MUSTER_TRY(found);
  if (!storage::is_fingerprint(found->what.fingerprint))
    return fail(errc::unavailable, "the image server returned no fingerprint");
  // Record the image's origin, for later updates, only if the image was requested by an alias,
  // which may later name another image. Record no origin if the download needs a secret, because a
  // secret works only once.
  if (query.secret.empty() && !found->what.fingerprint.starts_with(query.from.alias))
    found->what.origin = query.from;
  return found;
}

status download_image(const remote_image& from, storage::image_upload& into,
                      const std::function<bool(std::uint64_t)>& go_on) {
  const host::background quiet;
  for (const auto& file : from.files) {
    if (&file != &from.files.front()) into.begin_root();
    status taken = ok();
    std::optional<image_body> body;
    tls::http_options how;
    how.deadline = clock::now() + download_time_max;
    how.silence_max = silence_max;
    how.see_head = [&](const tls::http_response& head) {
      const auto type = head.headers.find("content-type");
      body.emplace(type == head.headers.end() ? std::string() : type->second, into);
    };
    how.take = [&](std::string_view part) -> status {
      taken = go_on(into.size_bytes()) ? body->write(part)
                                       : fail(errc::refused, "the image download was cancelled");
      return taken;
    };
    auto answer = request_from_server(from.at, file, how);
    MUSTER_TRY(taken);
    MUSTER_TRY(answer);
    MUSTER_TRY(body->finish());
  }
  return ok();
}

}  // namespace muster::workflows
