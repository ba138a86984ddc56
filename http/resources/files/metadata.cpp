#include "actors/instances/instances_actor.hpp"
#include "actors/node/node.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/instances/image_texts.hpp"

/// What an instance has of its image beside the root: metadata and templates.
namespace muster::http {

namespace {

constexpr const char* nobody = "Instance not found";

void put_template(json_writer& w, const json_object& t) {
  w.begin_object();
  w.field("when", t.list("when").value_or(std::vector<std::string>{}));
  w.field("create_only", t.flag("create_only"));
  w.field("template", t.text("template"));
  for (const char* name : {"uid", "gid", "mode"})
    if (!t.text(name).empty()) w.field(name, t.text(name));
  w.field("properties", t.map("properties").value_or(string_map{})).end_object();
}

/// As Incus has it, whatever else was there. @param now has what `m` leaves out
result<std::string> metadata_json(const json_object& m, const json_object* now = nullptr) {
  const auto of = [&](const char* field) -> const json_object& {
    return now && !m.has(field) ? *now : m;
  };
  json_writer w;
  w.begin_object().field("architecture", of("architecture").text("architecture"));
  w.field("creation_date", of("creation_date").number("creation_date"));
  w.field("expiry_date", of("expiry_date").number("expiry_date"));
  w.field("properties", of("properties").map("properties").value_or(string_map{}));
  w.key("templates").begin_object();
  const auto templates = of("templates").object("templates");
  for (const auto& path : templates.names()) {
    w.key(path);
    const auto one = templates.object(path);
    put_template(w, one);
    if (auto good = one.good(); !good) return good.error();
  }
  auto text = w.end_object().end_object().take();
  const auto good = m.good();
  return good ? result<std::string>(std::move(text)) : good.error();
}

result<std::string> metadata_now(const instances::container& c) {
  auto json = instances::metadata_as_json(instances::metadata_of(c));
  if (!json) return json;
  const auto parsed = json_object::parse(*json);
  return parsed ? metadata_json(*parsed) : parsed.error();
}

response keep(api& a, const request& r, instance i) {
  const auto expected = i.head.modified;
  for (const auto& [key, value] : i.config)
    if (key.starts_with("volatile.image.") && value.size() > limits::config_value_bytes_max)
      return error(400,
                   "the value is too large: an instance stores at most 64 KiB for its metadata and "
                   "for each template");
  auto done = a.submit(r, replace_object{std::move(i), expected});
  return done ? empty_sync() : error(done.error());
}

using texts_handler =
    std::function<response(const request&, const instances::container&, const instance&)>;
handler at_its_owner(api& a, texts_handler then) {
  return [&a, then = std::move(then)](const request& r, const captures&) {
    return at_owner(a, r, nobody, [&](const state_view& s, const instance& i) {
      return then(r, instances::container_of(s, i, a.server().data_dir()), i);
    });
  };
}

response change_metadata(api& a, const request& r, const instances::container& c, instance i) {
  const auto tag = check_etag(r, [&] { return metadata_now(c).ok() ? *metadata_now(c) : ""; });
  if (!tag) return error(tag.error());
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto text = metadata_now(c);
  const auto before = json_object::parse(text ? *text : "{}");
  auto json = metadata_json(*body, r.method == "PATCH" && before ? &*before : nullptr);
  if (!json) return error(json.error());
  i.config[instances::own_metadata_key] = *std::move(json);
  return keep(a, r, std::move(i));
}

response show_templates(const request& r, const instances::container& c) {
  const auto all = instances::templates_of(c);
  const auto name = r.parameter("path");
  if (name.empty()) {
    json_writer w;
    w.begin_array();
    for (const auto& [one, text] : all) w.value(one);
    return sync(w.end_array().take());
  }
  const auto at = all.find(name);
  if (at == all.end()) return error(404, "Template \"" + name + "\" not found");
  response out;
  out.content_type = "application/octet-stream";
  out.body = at->second;
  return out;
}

/// All become the instance's own with the first change.
response change_template(api& a, const request& r, const instances::container& c, instance i) {
  const auto name = r.parameter("path");
  if (name.empty()) return error(400, "missing path argument");
  if (!instances::is_template_name(name)) return error(400, "Invalid template filename");
  auto all = instances::templates_of(c);
  if (r.method == "DELETE" && all.erase(name) == 0)
    return error(404, "Template \"" + name + "\" not found");
  if (r.method == "POST") all[name] = r.body;
  std::erase_if(i.config, [](const auto& one) {
    return one.first.starts_with(instances::own_template_prefix);
  });
  i.config[instances::own_templates_key] = "own";
  for (auto& [one, text] : all) i.config[instances::own_template_prefix + one] = std::move(text);
  return keep(a, r, std::move(i));
}

}  // namespace

void add_image_text_routes(router& routes, api& a) {
  constexpr const char* metadata = "/1.0/instances/{name}/metadata";
  constexpr const char* templates = "/1.0/instances/{name}/metadata/templates";
  routes.add("GET", metadata, at_its_owner(a, [](const request&, const auto& c, const instance&) {
               auto json = metadata_now(c);
               if (!json) return error(json.error());
               auto out = sync(*json);
               out.headers["ETag"] = etag_of(*json);
               return out;
             }));
  for (const char* method : {"PUT", "PATCH"})
    routes.add(method, metadata,
               at_its_owner(a, [&a](const request& r, const auto& c, const instance& i) {
                 return change_metadata(a, r, c, i);
               }));
  routes.add("GET", templates,
             at_its_owner(a, [](const request& r, const auto& c, const instance&) {
               return show_templates(r, c);
             }));
  for (const char* method : {"POST", "DELETE"})
    routes.add(method, templates,
               at_its_owner(a, [&a](const request& r, const auto& c, const instance& i) {
                 return change_template(a, r, c, i);
               }));
}

}  // namespace muster::http
