#include "actors/workflows/images/image_copies.hpp"

#include "actors/images/image_places.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"
#include "storage/images/image_files.hpp"

/// Where the files of images lie, and how they come there.
namespace muster::http {

namespace {

response show_copies(api& a, const state_view& s) {
  const auto coming = workflows::all_transfer_progress(a.work(), s);
  const auto online = a.online();
  const auto members = s.all<member>();
  json_writer w;
  w.begin_array();
  for (const auto& [fingerprint, at] : images::holders_by_image(s)) {
    const auto count = workflows::count_copies(a.work(), s, at);
    w.begin_object().field("fingerprint", fingerprint).field("wanted", count.wanted);
    w.field("here", count.present).key("members").begin_object();
    for (const auto& m : members) {
      std::string state = at.contains(m.id()) ? "there" : "-";
      if (at.contains(m.id()) && !online.contains(m.id())) state = "away";
      if (const auto f = coming.find(fingerprint); f != coming.end())
        if (const auto p = f->second.find(m.name); p != f->second.end())
          state = std::to_string(p->second) + "%";
      w.field(m.name, state);
    }
    w.end_object().end_object();
  }
  return sync(w.end_array().take());
}

std::vector<member_id> sources_in(const request& r) {
  std::vector<member_id> all;
  for (const auto& word : units::list(r.parameter("from")))
    if (const auto id = units::number(word)) all.push_back({*id});
  return all;
}

response text_answer(int status, std::string text) {
  response out;
  out.status = status;
  out.content_type = "application/octet-stream";
  out.body = std::move(text);
  return out;
}

/// An order of the leader; answered when the file is here.
response fetch_here(api& a, const request& r, const std::string& fingerprint) {
  auto done = a.images().fetch_file(fingerprint, sources_in(r));
  return done ? text_answer(200, {}) : text_answer(503, done.error().detail);
}

response show_chunks(api& a, const std::string& fingerprint) {
  auto text = a.images().chunks_of(fingerprint);
  return text ? text_answer(200, *std::move(text)) : text_answer(404, text.error().detail);
}

response check_here(api& a, const std::string& fingerprint) {
  auto good = a.images().check(fingerprint);
  if (!good) return error(good.error());
  return text_answer(200, *good ? "good" : "damaged");
}

/// Answered when all that was to be dropped here is.
response tell_of_drops(api& a) {
  return workflows::await_local_deletions(a.work())
             ? text_answer(200, {})
             : text_answer(503, "image files are still being deleted");
}

}  // namespace

void add_image_copy_routes(router& routes, api& a) {
  routes.add("GET", "/internal/images/coming", [&a](const request&, const captures&) {
    return text_answer(200, workflows::incoming_transfers_json(a.work()));
  });
  routes.add("GET", "/internal/images/dropped",
             [&a](const request&, const captures&) { return tell_of_drops(a); });
  routes.add("GET", "/internal/images/status",
             a.reading([&a](const request&, const captures&, const state_view& s) {
               return show_copies(a, s);
             }));
  using function = response (*)(api&, const std::string&);
  const auto add = [&](const char* method, const char* path, function f) {
    routes.add(method, path, [&a, f](const request&, const captures& c) {
      const auto& fingerprint = c.at("fingerprint");
      return storage::is_fingerprint(fingerprint) ? f(a, fingerprint)
                                                  : error(404, "Image not found");
    });
  };
  add("GET", "/internal/images/{fingerprint}/chunks", show_chunks);
  add("POST", "/internal/images/{fingerprint}/check", check_here);
  routes.add("POST", "/internal/images/{fingerprint}/fetch",
             [&a](const request& r, const captures& c) {
               const auto& fingerprint = c.at("fingerprint");
               return storage::is_fingerprint(fingerprint) ? fetch_here(a, r, fingerprint)
                                                           : error(404, "Image not found");
             });
}

}  // namespace muster::http
