#include "actors/workflows/images/image_copies.hpp"

#include "actors/images/image_places.hpp"
#include "http/resources/resources.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/witnesses.hpp"
#include "storage/images/image_files.hpp"

/// Where the files of images lie, and how they come there.
namespace muster::http {

namespace {

response show_copies(api& a, const state_view& s) {
  const auto coming = workflows::all_transfer_progress(a.work(), s);
  const auto online = a.online();
  const auto members = hosting_members(s);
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

}  // namespace

void add_image_copy_routes(router& routes, api& a) {
  routes.add("GET", "/internal/images/status",
             a.reading([&a](const request&, const captures&, const state_view& s) {
               return show_copies(a, s);
             }));
}

}  // namespace muster::http
