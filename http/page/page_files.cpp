#include "http/page/page_files.hpp"

#include "http/message/envelope.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::http {

namespace {

constexpr std::size_t file_bytes_max = 64u << 20;

/// The Content-Security-Policy of the web UI. It forbids loading from other origins, and framing by
/// other pages.
constexpr const char* policy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src "
    "'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const char* type_of(std::string_view name) {
  constexpr std::pair<std::string_view, const char*> types[] = {
      {".html", "text/html; charset=utf-8"},
      {".js", "text/javascript; charset=utf-8"},
      {".css", "text/css; charset=utf-8"},
      {".json", "application/json"},
      {".svg", "image/svg+xml"},
      {".png", "image/png"},
      {".ico", "image/x-icon"},
      {".woff2", "font/woff2"}};
  for (const auto& [end, type] : types)
    if (name.ends_with(end)) return type;
  return "application/octet-stream";
}

response as_file(std::string_view name, std::string body) {
  response out;
  out.content_type = type_of(name);
  out.body = std::move(body);
  out.headers["X-Content-Type-Options"] = "nosniff";
  out.headers["X-Frame-Options"] = "DENY";
  out.headers["Referrer-Policy"] = "no-referrer";
  out.headers["Cache-Control"] = "no-cache";
  return out;
}

response to(const std::string& path) {
  response out;
  out.status = 302;
  out.headers["Location"] = path;
  return out;
}

const page_file* find_own(std::string_view name) {
  const auto& all = page_files();
  const auto at =
      std::find_if(all.begin(), all.end(), [&](const page_file& f) { return f.name == name; });
  return at == all.end() ? nullptr : &*at;
}

response own_file(const request& r, std::string_view name) {
  const auto* at = find_own(name);
  if (!at) return error(404, "not found");
  const bool is_packed = r.header("accept-encoding").find("gzip") != std::string::npos;
  auto out = as_file(name, std::string(is_packed ? at->packed : at->bytes));
  if (is_packed) out.headers["Content-Encoding"] = "gzip";
  out.headers["Vary"] = "Accept-Encoding";
  out.headers["Content-Security-Policy"] = policy;
  return out;
}

/// Serves a file of the external web UI. A path that is not a file is a route within that UI, and
/// gets index.html.
response file_of(const std::string& directory, const std::vector<std::string>& parts) {
  std::filesystem::path at(directory);
  for (std::size_t i = 1; i < parts.size(); ++i) {
    if (parts[i] == ".." || parts[i].find_first_of(std::string("/\0", 2)) != std::string::npos)
      return error(404, "not found");
    at /= parts[i];
  }
  std::error_code failed;
  if (!std::filesystem::is_regular_file(at, failed))
    at = std::filesystem::path(directory) / "index.html";
  auto body = storage::read_file(at.string(), file_bytes_max);
  if (body) return as_file(at.string(), *std::move(body));
  return error(404,
               "The directory that INCUS_UI names has no readable index.html. muster's own web UI "
               "is at /ui/cluster/");
}

}  // namespace

response show_page(const request& r, const std::string& directory) {
  const auto& parts = r.segments;
  // The built-in UI's files are always served below /ui/cluster/ too, because `incus webui` opens
  // /ui without a trailing slash.
  const bool is_below = parts.size() > 1 && parts[1] == "cluster";
  const std::size_t above = is_below ? 2 : 1;
  // Incus's UI has routes below /ui/cluster/ too, so only the names of the built-in UI's own files
  // are served from the built-in UI.
  const bool is_own =
      directory.empty() || (is_below && (parts.size() == above || find_own(parts[above])));
  if (!is_own)
    return parts.size() == 1 && !r.path.ends_with('/') ? to("/ui/") : file_of(directory, parts);
  if (parts.size() > above + 1) return error(404, "not found");
  if (parts.size() == above + 1) return own_file(r, parts[above]);
  return r.path.ends_with('/') ? own_file(r, "index.html") : to(r.path + "/");
}

}  // namespace muster::http
