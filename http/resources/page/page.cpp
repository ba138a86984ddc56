#include "http/page/page_files.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"

/// The routes that serve the built-in web UI, or Incus's web UI from the directory that INCUS_UI
/// names.
namespace muster::http {

void add_page_routes(router& routes, api&) {
  const char* const named = std::getenv("INCUS_UI");
  const std::string directory = named ? named : "";
  const auto show = [directory](const request& r, const captures&) {
    return show_page(r, directory);
  };
  routes.add("GET", "/ui", show);
  routes.add("GET", "/ui/{file...}", show);
  routes.add("GET", "/", [](const request& r, const captures&) {
    if (r.header("accept").find("text/html") == std::string::npos) return sync("[\"/1.0\"]");
    response to_page;
    to_page.status = 302;
    to_page.headers["Location"] = "/ui/";
    return to_page;
  });
}

}  // namespace muster::http
