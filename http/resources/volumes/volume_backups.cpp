#include "actors/workflows/volumes/volume_backups.hpp"

#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/rpc/forwarding.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules.hpp"
#include "actors/state/volumes.hpp"
#include "http/config/volume_keys.hpp"
#include "http/resources/instances/backups.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/s3_upload.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "http/routing/streamed_response.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/projects.hpp"
#include "storage/disk/folder_use.hpp"
#include "storage/disk/steady_file.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/parts/backup_index.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/settled_clock.hpp"

#include <fcntl.h>
#include <sys/stat.h>

/// Backups of custom volumes: files on the member that has the volume, and nothing else. A file's
/// modification time is when it goes, if that is after it was made; it can be written to if it has
/// no snapshots.
namespace muster::http {

namespace {

constexpr const char* no_volume_backup = "Storage volume backup not found";

std::string url_of(const state_view& s, const volume& v, const std::string& name) {
  auto url = state::path_of(s, v);
  const auto query = std::min(url.find('?'), url.size());
  return url.insert(query, "/backups/" + percent_encode(name));
}

/// As events name it.
std::string source_of(const state_view& s, const volume& v, const std::string& name) {
  const auto url = url_of(s, v, name);
  return url.substr(0, url.find('?'));
}

/// As those of instances. @errors errc::forbidden: its project allows none
status check_backups(const state_view& s, const volume& v) {
  backup like;
  like.head.project = within(v);
  like.home = v.head.project;
  return state::check_restrictions(s, nullptr, like);
}

response begin_backup_work(api& a, const state_view& s, const volume& v, const char* description,
                           const std::string& name, std::function<status()> work) {
  auto o = a.new_operation(description, project_name(s, v.head.project));
  o.resources["storage_volumes"] = {state::path_of(s, v)};
  if (!name.empty()) o.resources["backups"] = {url_of(s, v, name)};
  return a.start_operation(std::move(o),
                           [work = std::move(work)](node::operations::handle&) { return work(); });
}

response create_volume_backup(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto target = parse_s3_target(a, r, *body);
  if (!target) return error(target.error());
  if (auto good = wants_stream(r) ? check_direct_backup(*a.server().local_view(), *body) : ok();
      !good)
    return error(good.error());
  return at_volume(a, r, [&](const state_view& s, const volume& v) {
    (void)body->flag("optimized_storage");  // a wish; no pool here has a form of its own
    const auto folder = workflows::backups_of(a.work(), s, v);
    const auto there = workflows::backups_in(folder);
    const auto is_taken = [&](const std::string& name) {
      return std::any_of(there.begin(), there.end(),
                         [&](const workflows::volume_backup& f) { return f.name == name; });
    };
    workflows::volume_backup made{body->text("name")};
    for (int n = 0; made.name.empty(); ++n)
      if (const auto name = "backup" + std::to_string(n); !is_taken(name)) made.name = name;
    made.volume_only = body->flag("volume_only");
    const auto expires = expiry_in(*body, "");
    if (!expires) return error(expires.error());
    made.expires_ms = *expires;
    auto compression = backup_compression(s, v.head.project, *body);
    if (!compression) return error(compression.error());
    if (auto good = body->good(); !good) return error(good.error());
    if (auto good = text_rules::check_path_name("backup", made.name); !good)
      return error(good.error());
    if (is_taken(made.name)) return error(409, "Backup \"" + made.name + "\" already exists");
    if (v.content == "iso" && !wants_stream(r) && !*target)
      return error(
          400,
          "ISO volumes cannot be backed up: export them with the client of Incus 7.0, or "
          "keep the original ISO file. That client cannot export them while two members "
          "have volumes of the same name: see \"incus storage volume list --all-projects\"");
    if (auto may = check_backups(s, v); !may) return error(may.error());
    auto what = plan_volume_backup(a, s, v, !made.volume_only, "backup");
    what.compression = *std::move(compression);
    if (wants_stream(r) || *target) {
      a.tell(r, "storage-volume-backup-retrieved", r.path);
      const auto produce = [&a, by = a.for_whom(r), what](const part_sink& take) {
        return workflows::stream_volume_backup(a.work(), by, what, take);
      };
      if (!*target) return streamed_response(produce);
      return begin_backup_work(a, s, v, "Creating storage volume backup", {},
                               [produce, to = **target] { return upload_to_s3(to, produce); });
    }
    return begin_backup_work(a, s, v, "Creating storage volume backup", made.name,
                             [&a, r, what, folder, made, source = source_of(s, v, made.name)] {
                               auto done = workflows::make_volume_backup(a.work(), a.for_whom(r),
                                                                         what, folder, made);
                               if (done) a.tell(r, "storage-volume-backup-created", source);
                               return done;
                             });
  });
}

response show_volume_backups(api& a, const request& r) {
  return at_volume(a, r, [&](const state_view& s, const volume& v) {
    const auto name = r.found.find("backup");
    std::vector<std::string> urls;
    std::vector<std::string> objects;
    for (const auto& f : workflows::backups_in(workflows::backups_of(a.work(), s, v))) {
      if (name != r.found.end() && name->second == f.name) return sync(volume_json::backup(f));
      urls.push_back(url_of(s, v, f.name));
      objects.push_back(volume_json::backup(f));
    }
    return name == r.found.end() ? list_answer(r, urls, objects) : error(404, no_volume_backup);
  });
}

response change_volume_backup(api& a, const request& r) {
  const auto body = json_object::parse(r.method == "DELETE" ? "{}" : r.body);
  if (!body) return error(body.error());
  return at_volume(a, r, [&](const state_view& s, const volume& v) {
    const auto folder = workflows::backups_of(a.work(), s, v);
    const auto name = r.found.at("backup");
    const auto path = folder + "/" + name;
    if (!text_rules::check_path_name("backup", name) || !workflows::inspect_backup(folder, name))
      return error(404, no_volume_backup);
    if (r.method == "DELETE")
      return begin_backup_work(a, s, v, "Removing storage volume backup", name,
                               [&a, r, path, source = source_of(s, v, name)] {
                                 auto gone =
                                     instances::move_backup_to_trash(a.server().data_dir(), path);
                                 workflows::update_backup_links(a.work());
                                 if (gone) a.tell(r, "storage-volume-backup-deleted", source);
                                 return gone;
                               });
    const auto next = body->text("name");
    if (auto good = text_rules::check_path_name("backup", next); !good) return error(good.error());
    if (workflows::inspect_backup(folder, next))
      return error(409, "Backup \"" + next + "\" already exists");
    return begin_backup_work(a, s, v, "Renaming storage volume backup", next,
                             [&a, r, folder, name, next, source = source_of(s, v, next)] {
                               auto done = workflows::rename_volume_backup(folder, name, next);
                               if (done)
                                 a.tell(r, "storage-volume-backup-renamed", source,
                                        {{"old_name", name}});
                               return done;
                             });
  });
}

response export_volume_backup(api& a, const request& r, const state_view& s) {
  const auto v = volume_asked(s, r);
  if (!v) return error(v.error());
  const auto& name = r.found.at("backup");
  if (!text_rules::check_path_name("backup", name)) return error(404, no_volume_backup);
  return send_backup(a, r, v->owner, workflows::backups_of(a.work(), s, *v) + "/" + name);
}

// --- from a file

volume_snapshot read_kept(const json_object& from, const volume& v) {
  volume_snapshot one;
  one.home = v.head.project;
  one.uuid = node::make_uuid({0});
  one.name = from.text("name");
  one.name.erase(0, one.name.rfind('/') + 1);  // some write it behind the volume's
  one.head.created_ms = node::ms_of_rfc3339(from.text("created_at")).value_or(0);
  one.description = from.text("description");
  one.config = from.map("config").value_or(string_map{});
  one.expires_ms = node::ms_of_rfc3339(from.text("expires_at")).value_or(0);
  return one;
}

}  // namespace

namespace {

/// Where the volume of an upload is to lie.
status settle_place(api& a, const request& r, const state_view& s, volume& v) {
  const auto pool = s.by_name<storage_pool>({}, r.found.at("pool"));
  if (!pool || pool->across.is_pending) return fail(errc::not_found, "Storage pool not found");
  if (const auto name = r.header("x-incus-name"); !name.empty()) v.name = name;
  if (v.name.empty()) return fail(errc::bad_request, "Missing volume name");
  v.head.project = api::project_of(s, r, "storage.volumes");
  v.pool = pool->head.id;
  drop_foreign_keys(pool->driver, v.config);
  v.owner = a.server().self();
  v.uuid = node::make_uuid({0});
  if (state::find_volume(s, v.head.project, pool->name, v.owner, v.name))
    return fail(errc::conflict, "Volume by that name already exists");
  if (auto known = check_content(s, v); !known) return known;
  if (auto good = state::check_texts(v, true); !good) return good;
  return state::check_restrictions(s, nullptr, v);
}

/// Streams an upload to the member that the request targets.
response forward_volume_upload(api& a, const request& r) {
  constexpr std::chrono::minutes silence_max{10};
  const auto to = a.server().local_view()->by_name<member>({}, r.parameter("target"));
  if (!to) return error(404, "Cluster member not found");
  if (a.is_of_member(r))
    return error(503, "Members disagree about the name of the target: try again");
  const auto stream =
      a.server().dial_member(to->address, to->fingerprint, clock::now() + limits::dial_deadline);
  if (!stream) return error(rpc::unreachable(to->name, stream.error()));
  tls::http_request head;
  head.method = r.method;
  head.target = r.target;
  head.headers = rpc::forwarded_headers(a.for_whom(r));
  head.headers["Content-Type"] = "application/octet-stream";
  for (const char* name : {"x-incus-name", "x-incus-type"})
    if (const auto value = r.header(name); !value.empty()) head.headers[name] = value;
  auto upload = tls::upload::begin(**stream, head, silence_max);
  if (!upload) return error(upload.error());
  auto sent = ok();
  const auto received = r.read_body(
      [&](std::string_view part) { return sent = part.empty() ? ok() : upload->give(part); });
  if (!received && (sent || !upload->is_answered()))
    return error(received.error());  // a truncated upload must not be completed
  auto answer = upload->end({clock::now() + silence_max, limits::answer_bytes_max, {}});
  if (!answer) return error(answer.error());
  response out;
  out.status = answer->status;
  out.body = std::move(answer->body);
  if (answer->headers.contains("location")) out.headers["Location"] = answer->headers["location"];
  return out;
}

/// The file is the volume.
response import_iso(api& a, const request& r, std::shared_ptr<storage::image_upload> file) {
  const auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  volume v;
  v.content = "iso";
  v.config["size"] = std::to_string(file->size_bytes());
  if (auto good = settle_place(a, r, *state->state, v); !good) return error(good.error());
  auto o = a.new_operation("Creating ISO volume", project_name(*state->state, v.head.project));
  o.resources["storage_volumes"] = {state::path_of(*state->state, v)};
  return a.start_operation(
      std::move(o), [&a, by = a.for_whom(r), v, file = std::move(file)](node::operations::handle&) {
        return workflows::create_volume_from_files(
            a.work(), by, v, {}, [&](const volumes::places& to, const std::string& cluster) {
              return volumes::make_of_file(to[0], cluster, file->path());
            });
      });
}

}  // namespace

std::string volume_json::backup(const workflows::volume_backup& f) {
  json_writer w;
  w.begin_object().field("name", f.name).field("created_at", render::time(f.made_ms));
  w.field("expires_at", render::time_or_zero(f.expires_ms)).field("volume_only", f.volume_only);
  return w.field("optimized_storage", false).end_object().take();
}

std::string volume_json::backup_config(const state_view& s, const volume& v, bool with_snapshots) {
  const auto pool = s.row<storage_pool>({}, v.pool).value_or(storage_pool{});
  json_writer w;
  w.begin_object().key("volume").raw(whole(s, v, {access::full, {}}));
  w.key("pool").begin_object().field("name", pool.name).field("driver", pool.driver).end_object();
  w.key("volume_snapshots").begin_array();
  if (with_snapshots)
    for (const auto& one : s.all<volume_snapshot>(within(v))) w.raw(snapshot(one, one.name));
  return w.end_array().end_object().take();
}

std::vector<std::string> names_in_backup(const std::string& prefix,
                                         const std::vector<volume_snapshot>& snapshots) {
  std::vector<std::string> names{prefix + "/volume"};
  for (const auto& one : snapshots) names.push_back(prefix + "/volume-snapshots/" + one.name);
  return names;
}

workflows::packed_volume plan_volume_backup(api& a, const state_view& s, const volume& v,
                                            bool with_snapshots, const std::string& prefix) {
  const auto snapshots =
      with_snapshots ? s.all<volume_snapshot>(within(v)) : std::vector<volume_snapshot>{};
  const auto own = workflows::place_of(a.work(), s, v);
  workflows::packed_volume p{v, {own}, names_in_backup(prefix, snapshots), {}, {}};
  std::vector<std::string> names;
  for (const auto& one : snapshots) {
    p.files.push_back({own.data_dir, own.pool, one.uuid});
    names.push_back(one.name);
  }
  const auto on = s.by_name<storage_pool>({}, own.pool);
  p.index = backup_index({v.name, on ? on->driver : "dir", own.pool, "custom", names},
                         volume_json::backup_config(s, v, with_snapshots));
  return p;
}

result<std::vector<volume_snapshot>> read_backed_up_snapshots(const json_object& config,
                                                              const volume& v) {
  std::vector<volume_snapshot> all;
  for (const auto& entry : config.objects("volume_snapshots").value_or(std::vector<json_object>{}))
    if (auto good = check_volume_config(all.emplace_back(read_kept(entry, v)).config); !good)
      return good.error();
  return all;
}

response import_volume(api& a, const request& asked) {
  if (const auto to = asked.parameter("target"); !to.empty() && to != a.server().name())
    return forward_volume_upload(a, asked);
  auto begun = storage::image_upload::begin_backup(a.server().data_dir());
  if (!begun) return error(begun.error());
  const std::shared_ptr<storage::image_upload> file = *std::move(begun);
  if (auto read = asked.read_body([&](std::string_view part) { return file->take(part); }); !read)
    return error(read.error());
  auto r = asked;
  r.read_body = nullptr;
  if (r.header("x-incus-type") == "iso") return import_iso(a, r, file);
  const auto text = storage::read_backup_index(file->path());
  if (!text) return error(text.error());
  const auto index = json_object::parse(*text);
  if (!index) return error(index.error());
  const auto config = index->object("config");
  auto v = read_volume(config.object("volume"), index->text("type"));
  if (!v) return error(v.error());
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  if (auto good = settle_place(a, r, s, *v); !good) return error(good.error());
  const auto kept = read_backed_up_snapshots(config, *v);
  if (!kept) return error(kept.error());
  auto o = a.new_operation("Restoring storage volume backup", project_name(s, v->head.project));
  o.resources["storage_volumes"] = {state::path_of(s, *v)};
  const auto names = names_in_backup("backup", *kept);
  return a.start_operation(
      std::move(o), [=, &a, by = a.for_whom(r), v = *v](node::operations::handle&) {
        return workflows::create_volume_from_files(
            a.work(), by, v, *kept, [&](const volumes::places& to, const std::string& cluster) {
              return workflows::unpack_volume(file->path(), names, !v.content.empty(), to, cluster);
            });
      });
}

void add_volume_backup_routes(router& routes, api& a) {
  const std::string all = "/1.0/storage-pools/{pool}/volumes/{type}/{name}/backups";
  const std::string one = all + "/{backup}";
  for (const auto& path : {all, one})
    routes.add("GET", path,
               [&a](const request& r, const captures&) { return show_volume_backups(a, r); });
  routes.add("POST", all,
             [&a](const request& r, const captures&) { return create_volume_backup(a, r); });
  for (const char* method : {"POST", "DELETE"})
    routes.add(method, one,
               [&a](const request& r, const captures&) { return change_volume_backup(a, r); });
  routes.add("GET", one + "/export",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return export_volume_backup(a, r, s);
             }));
}

}  // namespace muster::http
