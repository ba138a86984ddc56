#include "actors/images/calls.hpp"
#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/images/image_copies.hpp"
#include "actors/workflows/images/image_followers.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "http/message/send_file.hpp"
#include "http/resources/image_lookup.hpp"
#include "http/resources/images/image_export.hpp"
#include "http/resources/images/image_import.hpp"
#include "http/resources/resources.hpp"
#include "schemas/projects.hpp"
#include "storage/images/image_files.hpp"

namespace muster::http {

namespace {

constexpr std::size_t passed_on_bytes = 1u << 18;
constexpr auto passed_on_time_max = std::chrono::seconds(10);

std::string render_image(const request& r, const state_view& s, const image& i) {
  const bool is_trusted = api::access_of(r) >= access::restricted;
  json_writer w;
  w.begin_object()
      .field("auto_update", workflows::has_automatic_updates(i))
      .field("properties", i.properties);
  w.field("public", i.is_public).field("expires_at", render::time_or_zero(i.expires_ms));
  w.field("profiles", i.profiles).key("aliases").begin_array();
  for (const auto& a : s.all<image_alias>(i.head.project))
    if (a.target == i.head.id)
      w.begin_object().field("name", a.name).field("description", a.description).end_object();
  w.end_array().field("architecture", i.architecture).field("cached", i.cached);
  w.field("filename", i.filename).field("fingerprint", i.fingerprint).field("size", i.size_bytes);
  w.field("type", i.type).field("created_at", render::time_or_zero(i.made_ms));
  w.field("last_used_at", render::time_or_zero(i.last_used_ms));
  w.field("uploaded_at", render::time(i.head.created_ms));
  w.key("locations").begin_array();
  for (const auto id : i.locations)
    if (const auto m = s.row<member>({}, {id.value}); m && is_trusted) w.value(m->name);
  w.end_array();
  const auto& origin = i.auto_update || i.followers.empty() ? i.origin : i.followers.front().origin;
  if (!origin.server.empty()) {
    w.key("update_source").begin_object().field("alias", origin.alias);
    w.field("certificate", origin.certificate).field("protocol", origin.protocol);
    w.field("server", workflows::without_password(origin.server))
        .field("image_type", i.type)
        .end_object();
  }
  return w.field("project", project_name(s, i.head.project)).end_object().take();
}

std::string writable(const image& i) {
  json_writer w;
  w.begin_object()
      .field("auto_update", workflows::has_automatic_updates(i))
      .field("properties", i.properties);
  w.field("public", i.is_public).field("expires_at", render::time_or_zero(i.expires_ms));
  return w.field("profiles", i.profiles).end_object().take();
}

response show_image(api& a, const request& r, const state_view& s, const std::string& name) {
  const image_viewer who(a, r);
  const auto i = find_image(s, api::project_of(s, r, "images"), name, &who);
  if (!i) return no_image(name);
  auto answer = sync(render_image(r, s, *i));
  answer.headers["ETag"] = etag_of(writable(*i));
  return answer;
}

/// The secret is in the answer to who asks for it, and nowhere else.
response give_secret(api& a, const request& r) {
  auto now = a.server().read(node::freshness::strict);
  if (!now) return error(now.error());
  const auto& name = r.found.at("fingerprint");
  const auto i = find_image(*now->state, api::project_of(*now->state, r, "images"), name);
  if (!i) return no_image(name);
  auto o = a.new_operation("Image download token", api::project_asked(r));
  o.kind = node::op_class::token;
  o.resources["images"] = {state::path_of(*now->state, *i)};
  json_writer w;
  o.private_json = w.begin_object().field("secret", make_image_secret(a, *i)).end_object().take();
  o.who = a.requestor_of(r);
  return a.start_operation(std::move(o), [](node::operations::handle&) { return ok(); });
}

response delete_image(api& a, const request& r, const std::string& name) {
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto i = find_image(*state->state, api::project_of(*state->state, r, "images"), name);
  if (!i) return no_image(name);
  auto o = a.new_operation("Deleting image", api::project_asked(r));
  o.resources["images"] = {"/1.0/images/" + i->fingerprint};
  return a.start_operation(std::move(o),
                           [&a, r, key = key_of(*i)](node::operations::handle&) -> status {
                             auto done = a.submit(r, erase_object{key, {}});
                             if (!done) return done.error();
                             workflows::await_file_deleted(a.work());
                             return ok();
                           });
}

response refresh(api& a, const request& r) {
  auto now = a.server().read(node::freshness::strict);
  if (!now) return error(now.error());
  const auto& name = r.found.at("fingerprint");
  const auto i = find_image(*now->state, api::project_of(*now->state, r, "images"), name);
  if (!i) return no_image(name);
  return a.start_operation(
      a.new_operation("Refreshing image", api::project_asked(r)),
      [&a, r, by = a.for_whom(r), i = *i](node::operations::handle& h) -> status {
        const auto newer = workflows::refresh_image(a.work(), by, i, h);
        if (!newer)
          return fail(newer.error().code, "Failed to update image \"" + i.fingerprint +
                                              "\" in project \"" + api::project_asked(r) +
                                              "\": " + newer.error().detail);
        json_writer w;
        h.set_metadata(w.begin_object().field("refreshed", *newer).end_object().take());
        return ok();
      });
}

/// PUT gives all, PATCH gives some.
result<image> merged(image i, const json_object& body, bool is_put) {
  const auto properties = body.map("properties");
  if (is_put) i.properties = properties.value_or(string_map{});
  for (const auto& [key, value] : properties.value_or(string_map{})) i.properties[key] = value;
  workflows::drop_empty(i.properties);
  i.is_public = body.flag("public", !is_put && i.is_public);
  workflows::set_automatic_updates(
      i, body.flag("auto_update", !is_put && workflows::has_automatic_updates(i)));
  if (auto profiles = body.list("profiles")) i.profiles = *std::move(profiles);
  if (const auto sent = body.text("expires_at"); !sent.empty()) {
    const auto ms = node::ms_of_rfc3339(sent);
    if (!ms) return fail(errc::bad_request, "Invalid date \"" + sent + "\" in expires_at");
    i.expires_ms = *ms;
  }
  if (auto good = body.good(); !good) return good.error();
  return i;
}

response change_image(api& a, const request& r) {
  const auto body = std::make_shared<result<json_object>>(json_object::parse(r.body));
  if (!*body) return error(body->error());
  return a.changing(r, [body](const request& q, const state_view& s) -> api::change {
    const auto& name = q.found.at("fingerprint");
    const auto i = find_image(s, api::project_of(s, q, "images"), name);
    if (!i) return no_image(name);
    if (auto match = check_etag(q, [&] { return writable(*i); }); !match)
      return error(match.error());
    auto next = merged(*i, **body, q.method == "PUT");
    if (!next) return error(next.error());
    if (next->profiles != i->profiles)  // what is there blocks nothing
      if (auto known = check_image_profiles(s, q, next->profiles); !known)
        return error(known.error());
    return {replace_object{*std::move(next), i->head.modified}, empty_sync()};
  });
}

/// What comes here, as it comes.
response pass_on(const request& r, const std::shared_ptr<storage::incoming_image>& file) {
  const auto size = file->chunks().size_bytes;
  const auto range = range_of(r.header("range"), size);
  const bool is_part = range && range->first <= range->last;
  const auto from = is_part ? range->first : 0;
  const auto end = is_part ? range->last + 1 : size;
  response out;
  out.status = range ? 206 : 200;
  out.content_type = "application/octet-stream";
  out.headers["Content-Range"] =
      "bytes " + std::to_string(from) + "-" + std::to_string(end - 1) + "/" + std::to_string(size);
  out.parts_bytes = end - from;
  out.parts = [file, at = from, end]() mutable -> result<std::string> {
    if (at == end) return std::string();
    const auto most = std::min<std::uint64_t>(passed_on_bytes, end - at);
    auto part = file->read(at, most, clock::now() + passed_on_time_max);
    if (part) at += part->size();
    return part;
  };
  return out;
}

/// The file or a range of it, for members that lack it. They verify what they receive.
response send_image(api& a, const request& r, const std::string& fingerprint) {
  if (!storage::is_fingerprint(fingerprint)) return no_image(fingerprint);
  if (storage::has_image(a.server().data_dir(), fingerprint))
    return send_file(r, storage::image_path(a.server().data_dir(), fingerprint));
  if (const auto file = a.images().coming(fingerprint)) return pass_on(r, file);
  return no_image(fingerprint);
}

response export_image(api& a, const request& r, const state_view& s, const std::string& name) {
  const image_viewer who(a, r);
  const auto i = find_image(s, api::project_of(s, r, "images"), name, &who);
  if (!i) return no_image(name);
  auto answer = send_intact_image(a.work(), r, *i);
  if (!answer) return error(answer.error());
  if (answer->status < 400) answer->headers["X-Incus-Type"] = "incus";
  return *std::move(answer);
}

response begin_image_push(api& a, request r) {
  const auto now = a.server().read(node::freshness::strict);
  if (!now) return error(now.error());
  const auto i =
      find_image(*now->state, api::project_of(*now->state, r, "images"), r.found.at("fingerprint"));
  if (!i) return no_image(r.found.at("fingerprint"));
  r.headers.erase("range");
  return push_image(a, r, *i, [&a, r, name = i->fingerprint] {
    return export_image(a, r, *a.server().local_view(), name);
  });
}

}  // namespace

void add_image_routes(router& routes, api& a) {
  routes.add("GET", "/1.0/images",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               std::vector<std::string> urls;
               std::vector<std::string> objects;
               const image_viewer who(a, r);
               for (const auto& i : rows_asked<image>(a, s, r, "images")) {
                 if (i.is_deleted || !who.sees(i)) continue;
                 urls.push_back(state::path_of(s, i));
                 objects.push_back(render_image(r, s, i));
               }
               return list_answer(r, urls, objects);
             }));
  routes.add("GET", "/1.0/images/{fingerprint}",
             a.reading([&a](const request& r, const captures& c, const state_view& s) {
               return show_image(a, r, s, c.at("fingerprint"));
             }));
  for (const char* method : {"PUT", "PATCH"})
    routes.add(method, "/1.0/images/{fingerprint}",
               [&a](const request& r, const captures&) { return change_image(a, r); });
  routes.add("DELETE", "/1.0/images/{fingerprint}", [&a](const request& r, const captures& c) {
    return delete_image(a, r, c.at("fingerprint"));
  });
  routes.add("GET", "/1.0/images/{fingerprint}/export",
             a.reading([&a](const request& r, const captures& c, const state_view& s) {
               return export_image(a, r, s, c.at("fingerprint"));
             }));
  routes.add("POST", "/1.0/images/{fingerprint}/export",
             [&a](const request& r, const captures&) { return begin_image_push(a, r); });
  routes.add("POST", "/1.0/images/{fingerprint}/refresh",
             [&a](const request& r, const captures&) { return refresh(a, r); });
  routes.add("GET", "/internal/debug/image-refresh", [&a](const request&, const captures&) {
    return a.update_images() ? empty_sync() : error(504, "the images are still being updated");
  });
  routes.add("POST", "/1.0/images/{fingerprint}/secret",
             [&a](const request& r, const captures&) { return give_secret(a, r); });
  a.add_streamed_call<images::read_image>([&a](const request& r, const images::read_image& what) {
    auto ranged = r;
    ranged.headers.erase("range");
    if (what.bytes != 0)
      ranged.headers["range"] =
          "bytes=" + std::to_string(what.first) + "-" + std::to_string(what.first + what.bytes - 1);
    return send_image(a, ranged, what.fingerprint);
  });
  // Members of earlier releases send any range that HTTP allows.
  routes.add("GET", "/internal/images/{fingerprint}", [&a](const request& r, const captures& c) {
    return send_image(a, r, c.at("fingerprint"));
  });
}

}  // namespace muster::http
