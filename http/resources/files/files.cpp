#include "actors/instances/instances_actor.hpp"
#include "actors/node/node.hpp"
#include "http/resources/files/file_streams.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/file_sessions.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"

#include <charconv>
#include <ctime>
#include <sys/stat.h>

/// Files of instances and volumes: by SFTP, or a request for each, which is answered by SFTP too.
namespace muster::http {

namespace {

constexpr const char* instance_not_found = "Instance not found";
constexpr std::size_t link_bytes_max = 4096;

/// A connection to the files of an instance or a volume, for as long as a request needs it.
class lease {
public:
  static result<std::shared_ptr<lease>> take(api& a, const request& r) {
    auto state = a.server().read(node::freshness::usual);
    if (!state) return state.error();
    const auto& s = *state->state;
    // Not kept for the next request: a restore gives a volume another folder, and nothing tells.
    if (r.found.contains("pool"))
      return begin(std::make_shared<lease>(a, ""), dial_volume(a, r, s));
    const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
    if (!i) return fail(errc::not_found, instance_not_found);
    auto l =
        std::make_shared<lease>(a, i->uuid + "/" + std::to_string(i->generation) + "/" + i->tree);
    l->client_ =
        a.files().take(l->key_, [](workflows::sftp_client& one) { return !one.has_ended(); });
    if (l->client_) return l;
    return begin(std::move(l), a.dial_files(r, s, *i, access::member));
  }
  lease(api& a, std::string key) : files_(a.files()), key_(std::move(key)) {}
  ~lease() {
    if (!key_.empty() && client_ && !client_->has_ended()) files_.keep(key_, std::move(client_));
  }
  lease(const lease&) = delete;
  lease& operator=(const lease&) = delete;
  workflows::sftp_client* operator->() { return client_.get(); }

private:
  static result<std::shared_ptr<lease>> begin(std::shared_ptr<lease> l,
                                              result<std::shared_ptr<tls::stream>> on) {
    if (!on) return on.error();
    auto client = workflows::sftp_client::begin(*std::move(on));
    if (!client) return client.error();
    l->client_ = *std::move(client);
    return l;
  }

  file_sessions& files_;
  const std::string key_;
  std::unique_ptr<workflows::sftp_client> client_;
};

/// As the client has it, from the root on.
result<std::string> path_in(const request& r) {
  auto path = r.parameter("path");
  if (path.empty()) return fail(errc::bad_request, "Missing path argument");
  return path.starts_with('/') ? path : "/" + path;
}

/// As Go shows it.
std::string shown_time(std::uint32_t seconds) {
  const std::time_t at = seconds;
  std::tm parts{};
  char text[40];
  ::gmtime_r(&at, &parts);
  return {text, std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S +0000 UTC", &parts)};
}

string_map headers_of(const sftp::attributes& a) {
  const auto mode = a.mode.value_or(0);
  const auto owner = a.owner.value_or(std::pair{0U, 0U});
  char bits[8];
  std::snprintf(bits, sizeof bits, "%04o", mode & 0777);
  return {{"X-Incus-uid", std::to_string(owner.first)},
          {"X-Incus-gid", std::to_string(owner.second)},
          {"X-Incus-mode", bits},
          {"X-Incus-modified", shown_time(a.times.value_or(std::pair{0U, 0U}).second)},
          {"X-Incus-type", S_ISDIR(mode)   ? "directory"
                           : S_ISLNK(mode) ? "symlink"
                                           : "file"}};
}

response as_bytes(std::string body) {
  response out;
  out.content_type = "application/octet-stream";
  out.body = std::move(body);
  return out;
}

/// What a link leads to, from the root on, without a look at other links.
response link_target(lease& files, const std::string& path) {
  auto to = files->read_link(path);
  if (!to) return error(to.error());
  auto whole = files->clean(to->starts_with('/') ? *to : path.substr(0, path.rfind('/') + 1) + *to);
  return whole ? as_bytes(*std::move(whole)) : error(whole.error());
}

/// A small file at once, whose size may be unknown before its end; a large one part by part.
response content(const std::shared_ptr<lease>& files, const std::string& path, std::uint64_t size) {
  auto file = (*files)->open(path, sftp::with::read);
  if (!file) return error(file.error());
  std::string first;
  for (;;) {
    auto part = (*files)->read(*file, first.size());
    if (!part) {
      (void)(*files)->close(*file).ok();
      return error(part.error());
    }
    first += *part;
    const bool is_whole = part->empty() || (size != 0 && first.size() == size);
    if (!is_whole && first.size() < sftp::data_bytes_max) continue;
    if (!is_whole) break;
    (void)(*files)->close(*file).ok();
    return as_bytes(std::move(first));
  }
  auto out = as_bytes({});
  out.parts_bytes = size;
  out.parts = [files, file = *file, first = std::move(first), at = std::uint64_t{0},
               size]() mutable -> result<std::string> {
    auto part = at == 0 ? result<std::string>(std::move(first)) : (*files)->read(file, at);
    if (!part) return part;
    if (size != 0 && part->size() > size - at) part->resize(size - at);  // it grows
    at += part->size();
    if (part->empty() || at == size) (void)(*files)->close(file).ok();
    if (part->empty() && at < size)
      return fail(errc::unavailable, "the file was truncated while it was being read");
    return part;
  };
  return out;
}

response show(api& a, const request& r) {
  const auto path = path_in(r);
  if (!path) return error(path.error());
  auto files = lease::take(a, r);
  if (!files) return error(files.error());
  const auto is = (**files)->look(*path, false);
  if (!is) return error(is.error());
  const auto mode = is->mode.value_or(0);
  response out;
  if (r.method == "HEAD") {
    out = as_bytes({});
    if (S_ISREG(mode) && is->size.value_or(0) != 0) {
      out.parts_bytes = *is->size;
      out.parts = [] { return result<std::string>(std::string{}); };
    }
  } else if (S_ISDIR(mode)) {
    auto names = (**files)->list(*path);
    if (!names) return error(names.error());
    std::sort(names->begin(), names->end());
    json_writer w;
    w.begin_array();
    for (const auto& name : *names) w.value(name);
    out = sync(w.end_array().take());
  } else {
    out =
        S_ISLNK(mode) ? link_target(**files, *path) : content(*files, *path, is->size.value_or(0));
  }
  if (out.status == 200)
    for (auto& [name, value] : headers_of(*is)) {
      out.headers[name] = value;
      out.headers["X-LXD-" + name.substr(8)] = value;  // clients of LXD know no others
    }
  return out;
}

// --- making

/// Headers of a request that makes a file.
struct wanted {
  sftp::attributes first;
  std::string type;
  bool appends = false;
};

/// None: without a value, or with one that is no such number.
std::optional<std::uint32_t> number_in(const request& r, const char* header, int base) {
  const auto text = r.header(header);
  std::uint32_t n = 0;
  const auto [end, bad] = std::from_chars(text.data(), text.data() + text.size(), n, base);
  return !text.empty() && bad == std::errc{} && end == text.data() + text.size() ? std::optional(n)
                                                                                 : std::nullopt;
}

result<wanted> read_headers(const request& r) {
  wanted w;
  const auto uid = number_in(r, "x-incus-uid", 10);
  const auto gid = number_in(r, "x-incus-gid", 10);
  if (uid || gid) w.first.owner = {uid.value_or(sftp::same_owner), gid.value_or(sftp::same_owner)};
  if (const auto mode = number_in(r, "x-incus-mode", 8)) w.first.mode = *mode & 0777;
  w.type = r.header("x-incus-type").empty() ? "file" : r.header("x-incus-type");
  const auto how = r.header("x-incus-write");
  w.appends = how == "append";
  if (!how.empty() && how != "overwrite" && !w.appends)
    return fail(errc::bad_request, "Bad file write mode: " + how);
  if (w.type != "file" && w.type != "directory" && w.type != "symlink")
    return fail(errc::bad_request, "Bad file type: " + w.type);
  return w;
}

/// Writes a small file in one packet. A larger file is staged, so that an interrupted upload leaves
/// the old file unchanged.
status write_file(const request& r, lease& files, const std::string& path, const wanted& w) {
  namespace with = sftp::with;
  constexpr std::size_t enough_bytes = sftp::data_bytes_max / 2;
  const auto how = with::write | (w.appends ? with::append : with::create | with::truncate);
  std::string file;
  std::string part;
  std::uint64_t at = 0;
  bool is_staged = false;
  const auto send = [&]() -> status {
    if (file.empty()) {
      auto opened = files->stage(path, how, w.first);
      is_staged = opened && !opened->empty();
      if (opened && !is_staged) opened = files->open(path, how, w.first);
      if (!opened) return opened.error();
      file = *std::move(opened);
    }
    auto sent = files->write(file, at, part);
    at += part.size();
    part.clear();
    return sent;
  };
  auto written = r.read_body([&](std::string_view more) -> status {
    part += more;
    return part.size() < enough_bytes ? ok() : send();
  });
  if (written && file.empty()) return files->put(path, how, w.first, part);
  if (written && !part.empty()) written = send();
  if (file.empty()) return written;
  if (written && is_staged) written = files->commit(file);
  auto closed = files->close(file);
  if (written || is_staged) return written ? closed : written;
  return fail(written.error().code,
              written.error().detail + "; " + path + " is incomplete now: upload it again");
}

status make_link(const request& r, lease& files, const std::string& path) {
  std::string to;
  auto read = r.read_body([&](std::string_view more) -> status {
    to += more;
    return to.size() < link_bytes_max
               ? ok()
               : status(fail(errc::bad_request, "the target of the symbolic link is too long"));
  });
  if (!read) return read;
  const auto now = files->read_link(path);
  return now && *now == to ? ok() : files->make_link(path, to);
}

/// One that is there stays as it is.
status make_folder(lease& files, const std::string& path, const wanted& w) {
  const auto is = files->look(path, true);
  if (is && S_ISDIR(is->mode.value_or(0))) return ok();
  return files->make_folder(path, w.first);
}

response make(api& a, const request& r) {
  const auto path = path_in(r);
  if (!path) return error(path.error());
  const auto w = read_headers(r);
  if (!w) return error(w.error());
  auto files = lease::take(a, r);
  if (!files) return error(files.error());
  const auto made = w->type == "file"      ? write_file(r, **files, *path, *w)
                    : w->type == "symlink" ? make_link(r, **files, *path)
                                           : make_folder(**files, *path, *w);
  return made ? empty_sync() : error(made.error());
}

/// Removes a directory with its contents, without following symbolic links.
status remove_recursively(lease& files, const std::string& root) {
  const auto deadline = clock::now() + std::chrono::minutes(10);
  struct entry {
    std::string path;
    bool is_emptied = false;
  };
  for (std::vector<entry> pending{{root}}; !pending.empty();) {
    if (clock::now() > deadline)
      return fail(errc::timed_out,
                  "Deleting " + root +
                      " takes more than ten minutes: repeat the request to delete the rest");
    const auto [path, is_emptied] = pending.back();
    const auto facts = files->look(path, false);
    if (!facts) return facts.error();
    if (is_emptied || !S_ISDIR(facts->mode.value_or(0))) {
      if (auto removed = files->remove(path); !removed) return removed;
      pending.pop_back();
      continue;
    }
    const auto names = files->list(path);
    if (!names) return names.error();
    pending.back().is_emptied = true;
    for (const auto& name : *names)
      if (name != "." && name != "..") pending.push_back({path + "/" + name});
  }
  return ok();
}

response remove(api& a, const request& r) {
  const auto path = path_in(r);
  if (!path) return error(path.error());
  auto files = lease::take(a, r);
  if (!files) return error(files.error());
  const bool is_forced = units::is_true(r.header("x-incus-force"));
  // A trailing slash or dot would make the kernel follow a symbolic link.
  const auto root = is_forced ? (**files)->clean(*path) : *path;
  if (!root) return error(root.error());
  if (is_forced && *root == "/") return error(400, "The root directory cannot be deleted");
  const auto removed = is_forced ? remove_recursively(**files, *root) : (**files)->remove(*path);
  return removed ? empty_sync() : error(removed.error());
}

}  // namespace

void add_file_routes(router& routes, api& a) {
  for (const char* files :
       {"/1.0/instances/{name}/files", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/files"}) {
    routes.add("GET", files, [&a](const request& r, const captures&) { return show(a, r); });
    routes.add("POST", files, [&a](const request& r, const captures&) { return make(a, r); });
    routes.add("DELETE", files, [&a](const request& r, const captures&) { return remove(a, r); });
  }
  routes.add("POST", "/1.0/instances/{name}/port-forward", [](const request&, const captures&) {
    return error(400, "Missing or invalid upgrade header");
  });
  for (const char* stream :
       {"/1.0/instances/{name}/sftp", "/1.0/storage-pools/{pool}/volumes/{type}/{name}/sftp"})
    routes.add("GET", stream, [](const request&, const captures&) {
      return error(400, "Missing or invalid upgrade header");
    });
}

}  // namespace muster::http
