#include "http/resources/images/image_import.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/images/image_body.hpp"
#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "http/resources/instances/creation.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/body_fields.hpp"
#include "http/routing/push_secrets.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/waits.hpp"

#include <atomic>

namespace muster::http {

namespace {

/// `a=b&c=d` of a header; a key may come more than once. @errors errc::bad_request
result<std::vector<std::pair<std::string, std::string>>> pairs_of(const request& r,
                                                                  const std::string& header) {
  std::vector<std::pair<std::string, std::string>> all;
  const auto text = r.header(header);
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find('&', at), text.size());
    const auto part = std::string_view(text).substr(at, end - at);
    const auto is = std::min(part.find('='), part.size());
    auto key = percent_decode(part.substr(0, is), true);
    auto value = percent_decode(part.substr(std::min(is + 1, part.size())), true);
    if (!key || !value) return fail(errc::bad_request, "The header " + header + " is malformed");
    if (!key->empty()) all.emplace_back(*std::move(key), *std::move(value));
    at = end + 1;
  }
  return all;
}

/// The values of `name` in such a header.
result<std::vector<std::string>> values_of(const request& r, const std::string& header,
                                           std::string_view name) {
  auto pairs = pairs_of(r, header);
  if (!pairs) return pairs.error();
  std::vector<std::string> all;
  for (auto& [key, value] : *pairs)
    if (key == name) all.push_back(std::move(value));
  return all;
}

result<workflows::image_request> image_request_in_headers(const request& r) {
  workflows::image_request w;
  w.fingerprint = r.header("x-incus-fingerprint");
  w.filename = r.header("x-incus-filename");
  w.is_public = units::is_true(r.header("x-incus-public"));
  auto properties = pairs_of(r, "x-incus-properties");
  auto aliases = values_of(r, "x-incus-aliases", "alias");
  auto profiles = values_of(r, "x-incus-profiles", "profile");
  if (!properties) return properties.error();
  if (!aliases) return aliases.error();
  if (!profiles) return profiles.error();
  for (auto& [key, value] : *properties) w.properties[key] = std::move(value);
  for (auto& name : *aliases) w.aliases.push_back({std::move(name), ""});
  w.profiles = *std::move(profiles);
  return w;
}

}  // namespace

status check_image_profiles(const state_view& s, const request& r,
                            const std::vector<std::string>& names) {
  for (const auto& name : names)
    if (!s.find(table::profile, api::project_of(s, r, "profiles"), name))
      return fail(errc::not_found, "Profile \"" + name + "\" not found");
  return ok();
}

status check_image_wish(const state_view& s, const request& r, workflows::image_request& w) {
  w.project = api::project_of(s, r, "images");
  if (!w.project) return fail(errc::not_found, "Project not found");
  if (w.profiles.empty()) w.profiles = {"default"};
  for (const auto& alias : w.aliases)
    if (s.find(table::image_alias, w.project, alias.name))
      return fail(errc::conflict, "Alias \"" + alias.name + "\" already exists");
  return check_image_profiles(s, r, w.profiles);
}

result<workflows::image_request> read_image_wish(const json_object& body) {
  workflows::image_request w;
  w.filename = body.text("filename");
  w.is_public = body.flag("public");
  w.auto_update = body.flag("auto_update");
  w.profiles = body.list("profiles").value_or(std::vector<std::string>{});
  for (const auto& alias : body.objects("aliases").value_or(std::vector<json_object>{}))
    w.aliases.push_back({alias.text("name"), alias.text("description")});
  if (const auto sent = body.text("expires_at"); !sent.empty()) {
    const auto ms = node::ms_of_rfc3339(sent);
    if (!ms) return fail(errc::bad_request, "Invalid date \"" + sent + "\" in expires_at");
    w.expires_ms = *ms;
  }
  if (auto good = body.good(); !good) return good.error();
  return w;
}

namespace {

/// Gives an operation a secret, which only the response to this request shows.
status attach_push_secret(api& a, node::operation& o, const request& r, push_permit permit) {
  const auto secret = a.image_pushes().issue(std::move(permit));
  if (!secret) return secret.error();
  json_writer w;
  o.private_json = w.begin_object().field("secret", *secret).end_object().take();
  o.who = api::requestor_of(r);
  return ok();
}

response expect_pushed_image(api& a, const request& r, const json_object& body) {
  auto wanted = read_image_wish(body);
  if (!wanted) return error(wanted.error());
  wanted->fingerprint = body.object("source").text("fingerprint");
  wanted->properties = body.map("properties").value_or(string_map{});
  if (!storage::is_fingerprint(wanted->fingerprint))
    return error(400, "A pushed image needs its full fingerprint in source.fingerprint");
  if (auto good = check_image_wish(*a.server().local_view(), r, *wanted); !good)
    return error(good.error());
  auto o = a.new_operation("Image upload token", api::project_asked(r));
  o.kind = node::op_class::token;
  o.resources["images"] = {"/1.0/images/" + wanted->fingerprint};
  if (auto issued = attach_push_secret(
          a, o, r, {r.path, o.project, api::caller_of(r), a.for_whom(r), *wanted});
      !issued)
    return error(issued.error());
  return a.start_operation(std::move(o), [](node::operations::handle&) { return ok(); });
}

/// @param permit set if another server pushes the image; that server chooses only the profiles and
/// the file name
response upload_image(api& a, const request& r, std::optional<push_permit> permit = std::nullopt) {
  auto now = a.server().read(node::freshness::usual);
  if (!now) return error(now.error());
  auto wanted = image_request_in_headers(r);
  if (!wanted) return error(wanted.error());
  if (permit) {
    if (!wanted->profiles.empty()) permit->image.profiles = wanted->profiles;
    if (permit->image.filename.empty()) permit->image.filename = wanted->filename;
    *wanted = std::exchange(permit->image, {});
  }
  if (auto good = check_image_wish(*now->state, r, *wanted); !good) return error(good.error());
  now->state.reset();
  auto begun = storage::image_upload::begin(a.server().data_dir());
  if (!begun) return error(begun.error());
  const std::shared_ptr<storage::image_upload> file = *std::move(begun);
  workflows::image_body body(r.header("content-type"), *file);
  if (auto read = r.read_body([&](std::string_view part) { return body.write(part); }); !read)
    return error(read.error());
  if (auto whole = body.finish(); !whole) return error(whole.error());
  if (!body.file_name().empty()) wanted->filename = body.file_name();
  auto o = a.new_operation("Downloading image", api::project_asked(r));
  if (permit) {
    permit->path = "/1.0/operations/" + o.uuid + "/wait";
    if (auto issued = attach_push_secret(a, o, r, *permit); !issued) return error(issued.error());
  }
  return a.start_operation(std::move(o), [&a, by = permit ? permit->by : a.for_whom(r), file,
                                          w = *std::move(wanted)](node::operations::handle& h) {
    return workflows::add_image(a.work(), by, w, *file, h);
  });
}

// --- images of instances

/// Of the request, the project, the server, in this order.
std::string compression_of(const state_view& s, project_id where, const json_object& body) {
  constexpr const char* key = "images.compression_algorithm";
  const auto in = [&](const string_map& config) {
    const auto at = config.find(key);
    return at == config.end() ? std::string{} : at->second;
  };
  auto name = body.text("compression_algorithm");
  if (name.empty())
    if (const auto p = s.row<project>({}, {where.value})) name = in(p->config);
  if (name.empty()) name = in(s.only<server_config>().value_or(server_config{}).config);
  return name.empty() ? "gzip" : name;
}

/// The file on its way from the instance; who asked may give it up.
struct publishing {
  std::shared_ptr<storage::image_upload> file;
  std::atomic<bool> is_given_up = false;
  status take(std::string_view part) {
    if (is_given_up) return fail(errc::refused, "the operation was cancelled");
    return file->take(part);
  }
};

/// Packs the instance into a new file, `coming->file`.
status pack_for_publishing(const workflows::context& ctx, const workflows::caller& by,
                           const row_key& of, const std::shared_ptr<publishing>& coming,
                           const instances::publish_request& how) {
  auto begun = storage::image_upload::begin(ctx.server().data_dir());
  if (!begun) return begun.error();
  coming->file = *std::move(begun);
  const auto packed = ctx.order(
      by, of, instances::orders::publish{std::make_shared<const instances::publish_request>(how)});
  if (packed) return ok();
  coming->is_given_up = true;  // a worker that still runs must not write any more
  if (packed.error().code != errc::unknown_outcome) return packed;
  return fail(errc::timed_out, "timed out while packing the instance's files");
}

/// If the project already has an image of the same files, the new image gets the current time as
/// its creation date, and thus its own fingerprint. The existing image cannot be the result,
/// because `incus publish --reuse` deletes that image afterwards.
status publish(const workflows::context& ctx, const workflows::caller& by, const row_key& of,
               workflows::image_request w, const std::shared_ptr<publishing>& coming,
               instances::publish_request how, node::operations::handle& h) {
  constexpr int attempts_max = 4;
  for (int attempt = 1;; ++attempt) {
    if (auto packed = pack_for_publishing(ctx, by, of, coming, how); !packed) return packed;
    if (attempt == attempts_max ||
        !find_listed_image(*ctx.server().local_view(), w.project, coming->file->finish()))
      break;
    if (how.metadata.replaces_date)
      storage::pause(std::chrono::seconds(1), "a new date for the image");
    how.metadata.made_s = wall_ms() / 1000;
    how.metadata.replaces_date = true;
  }
  w.made_ms = wall_ms();
  return workflows::add_image(ctx, by, w, *coming->file, h);
}

response publish_instance(api& a, const request& r, const json_object& body) {
  const auto source = body.object("source");
  const auto type = source.text("type");
  const auto name = source.text("name");
  auto wanted = read_image_wish(body);
  if (!wanted) return error(wanted.error());
  if (name.empty()) return error(400, "No source provided");
  const auto format = body.text("format");
  if (!format.empty() && format != "unified" && format != "split")
    return error(400, "Invalid image format \"" + format + "\": use unified or split");
  const auto slash = type == "snapshot" ? std::min(name.find('/'), name.size()) : name.size();
  auto now = a.server().read(node::freshness::strict);
  if (!now) return error(now.error());
  const auto& s = *now->state;
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), name.substr(0, slash));
  if (!i) return error(404, "Instance not found");
  if (auto there = a.passed_to_owner(r, s, *i)) return *std::move(there);
  if (auto good = check_image_wish(s, r, *wanted); !good) return error(good.error());
  wanted->properties.merge(properties_of_application(i->config));
  auto how = std::make_shared<instances::publish_request>();
  if (type == "snapshot") {
    const auto at = s.by_name<instance_snapshot>({i->head.id.value},
                                                 name.substr(std::min(slash + 1, name.size())));
    if (!at) return error(404, "Instance snapshot not found");
    how->snapshot = instances::snapshot_tree(*at);
  }
  how->compression = compression_of(s, i->head.project, body);
  if (!storage::is_compression(how->compression))
    return error(400, "Invalid compression algorithm \"" + how->compression + "\"");
  how->metadata = {i->architecture, wall_ms() / 1000, body.map("properties"),
                   wanted->expires_ms / 1000};
  const auto coming = std::make_shared<publishing>();
  how->take = [coming](std::string_view part) { return coming->take(part); };
  if (format == "split")
    how->begin_root = [coming] {
      coming->file->begin_root();
      return ok();
    };
  auto o = a.new_operation("Downloading image", project_name(s, i->head.project));
  o.resources["instances"] = {state::path_of(s, *i)};
  o.may_cancel = true;
  return a.start_operation(
      std::move(o),
      [&a, by = a.for_whom(r), of = key_of(*i), w = *std::move(wanted), coming,
       how](node::operations::handle& h) { return publish(a.work(), by, of, w, coming, *how, h); },
      [coming] { coming->is_given_up = true; });
}

response pull_of_registry(api& a, const request& r, const json_object& body,
                          const workflows::image_query& quest, workflows::image_request w) {
  if (auto there = forward_to_leader(a, r)) return *std::move(there);
  if (!body.has("profiles")) w.profiles = {"default"};
  if (auto good = check_image_wish(*a.server().local_view(), r, w); !good)
    return error(good.error());
  const auto by = a.for_whom(r);
  w.is_trusted = !by.is_restricted();
  w.properties = body.map("properties").value_or(string_map{});
  auto o = a.new_operation("Downloading image", api::project_asked(r));
  o.may_cancel = true;
  return a.start_operation(std::move(o), [&a, by, quest, w](node::operations::handle& h) {
    return workflows::copy_from_registry(a.work(), by, quest, w, h);
  });
}

/// An image of another server.
response pull_image(api& a, const request& r, const json_object& body) {
  auto wanted = read_image_wish(body);
  if (!wanted) return error(wanted.error());
  const auto quest = image_query_of(a, r, body.object("source"));
  if (!quest) return error(quest.error());
  if (workflows::is_from_registry(quest->from))
    return pull_of_registry(a, r, body, *quest, *wanted);
  auto from = workflows::find_remote_image(*quest);
  if (!from) return error(from.error());
  auto now = a.server().read(node::freshness::usual);
  if (!now) return error(now.error());
  if (!body.has("profiles"))
    wanted->profiles = workflows::known_profiles(*now->state, api::project_of(*now->state, r, ""),
                                                 from->what.profiles);
  if (auto good = check_image_wish(*now->state, r, *wanted); !good) return error(good.error());
  wanted->fingerprint = from->what.fingerprint;
  wanted->filename = from->what.filename;
  wanted->origin = from->what.origin;
  const auto by = a.for_whom(r);
  wanted->is_trusted = !by.is_restricted();
  wanted->properties = body.map("properties").value_or(string_map{});
  for (const auto& [key, value] : from->what.properties) wanted->properties.try_emplace(key, value);
  auto o = a.new_operation("Downloading image", api::project_asked(r));
  o.may_cancel = true;
  return a.start_operation(std::move(o), [&a, by, from = *std::move(from),
                                          w = *std::move(wanted)](node::operations::handle& h) {
    return workflows::copy_image(a.work(), by, from, w, h);
  });
}

/// A file in the body, or a description of what it is to be made of.
response create_image(api& a, const request& asked) {
  if (!asked.read_body) return error(400, "an image is expected in the body");
  // Such a request may have its rights from the secret, so it must not reach the other branches.
  if (!asked.header("x-incus-secret").empty()) {
    auto permit = a.image_pushes().redeem(asked);
    return permit
               ? upload_image(a, asked, std::move(permit))
               : error(
                     403,
                     "not authorized: the secret is used, expired, or from another cluster member");
  }
  if (!asked.header("content-type").starts_with("application/json")) return upload_image(a, asked);
  auto r = asked;
  r.read_body = nullptr;
  const auto take = [&](std::string_view part) -> status {
    if (r.body.size() + part.size() > bounds::body_bytes_max)
      return fail(errc::too_large, "Request body is too large: the limit is " +
                                       std::to_string(bounds::body_bytes_max) + " bytes");
    r.body.append(part);
    return ok();
  };
  if (auto read = asked.read_body(take); !read) return error(read.error());
  if (auto good = check_fields(r); !good) return error(good.error());
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto type = body->object("source").text("type");
  const bool is_push = body->object("source").text("mode") == "push";  // and has no type
  if (is_push) return expect_pushed_image(a, r, *body);
  if (type == "image" || type == "url") return pull_image(a, r, *body);
  if (type == "container" || type == "instance" || type == machine_type || type == "snapshot")
    return publish_instance(a, r, *body);
  return error(400,
               "Invalid images JSON: the source must be an upload, an instance or an image of "
               "another server, not \"" +
                   type + "\"");
}

}  // namespace

void add_image_import_routes(router& routes, api& a) {
  routes.add("POST", "/1.0/images",
             [&a](const request& r, const captures&) { return create_image(a, r); });
}

}  // namespace muster::http
