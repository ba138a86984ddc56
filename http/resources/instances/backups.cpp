#include "http/resources/instances/backups.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/pools/volumes/disk_volumes.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/restart_watch.hpp"
#include "actors/workflows/volumes/stable_copy.hpp"
#include "http/message/send_file.hpp"
#include "http/resources/instances/backup_config.hpp"
#include "http/resources/instances/dependent_volumes.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/s3_upload.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/streamed_response.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "storage/images/image_writer.hpp"

/// Backups of instances.
namespace muster::http {

namespace {

namespace orders = instances::orders;
constexpr const char* no_backup = "Instance backup not found";

std::string next_backup_name(const state_view& s, const instance& i) {
  for (int n = 0;; ++n)
    if (auto name = "backup" + std::to_string(n); !s.find(table::backup, within(i), name))
      return name;
}

result<instances::backup_request> backup_request_for(const state_view& s, const instance& i,
                                                     const backup& made) {
  instances::backup_request files;
  std::vector<std::string> names;
  if (!made.instance_only)
    for (const auto& one : s.all<instance_snapshot>(within(i))) {
      names.push_back(one.name);
      files.snapshots.emplace_back(one.name, instances::snapshot_tree(one));
    }
  const auto pool = root_pool_of(expand(s, i).devices);
  const auto row = s.by_name<storage_pool>({}, pool);
  auto config = backup_config_of(s, i, !made.instance_only);
  if (!config) return config.error();
  files.config = *std::move(config);
  files.index =
      backup_index({i.name, row ? row->driver : "dir", pool, i.type, names}, files.config);
  return files;
}

/// Packs the instance with stable copies of its dependent volumes.
status pack_instance(api& a, const request& r, const instance& i, instances::backup_request files,
                     const std::vector<workflows::packed_volume>& dependents,
                     const std::optional<backup>& made) {
  std::vector<std::unique_ptr<workflows::stable_copy>> held;
  for (auto v : dependents) {
    auto stable = workflows::stable_copy::take(a.work(), a.for_whom(r), v.of);
    if (!stable) return stable.error();
    v.files.front() = held.emplace_back(*std::move(stable))->files();
    if (volumes::is_packed_as_disk(*a.server().local_view(), v.of))
      for (auto& disk : volumes::disk_entries(v.files, v.names))
        files.volumes.push_back(std::move(disk));
    else
      for (std::size_t n = 0; n < v.files.size(); ++n)
        files.volumes.emplace_back(v.files[n].files(), v.names[n]);
  }
  return a.order(
      r, key_of(i),
      orders::back_up{std::make_shared<const instances::backup_request>(std::move(files)), made});
}

response begin_backup(api& a, const request& r, const state_view& s, const instance& i,
                      const backup& made, const std::string& compression,
                      const std::optional<s3_target>& target) {
  auto planned = backup_request_for(s, i, made);
  if (!planned) return error(planned.error());
  auto files = *std::move(planned);
  files.compression = compression;
  const auto dependents = plan_dependent_backups(a, s, i, !made.instance_only);
  const auto produce = [=, &a](const part_sink& take) {
    auto streamed = files;
    streamed.take = take;
    return pack_instance(a, r, i, streamed, dependents, std::nullopt);
  };
  if (!wants_stream(r) && !target)
    return begin_instance_operation(
        a, s, i, "Backing up instance", "backups", state::path_of(s, made),
        [=, &a] { return pack_instance(a, r, i, files, dependents, made); });
  a.tell(r, "instance-backup-retrieved", r.path);
  if (!target) {
    const auto watch = std::make_shared<workflows::restart_watch>(a.work(), i);
    return streamed_response(produce, {a.server().data_dir(), [watch] { return watch->check(); }});
  }
  return begin_instance_operation(a, s, i, "Backing up instance", "backups", {},
                                  [=] { return upload_to_s3(*target, produce); });
}

response create_backup(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto target = parse_s3_target(a, r, *body);
  if (!target) return error(target.error());
  if (wants_stream(r)) {
    const auto now = a.server().read(node::freshness::strict);
    if (auto good = now ? check_direct_backup(*now->state, *body) : now.error(); !good)
      return error(good.error());
    if (const auto i = find_instance(*now->state, r, r.found.at("name"));
        i && i->owner != a.server().self())
      return forward_for_stream(a, r, i->owner);
  }
  return at_owner(a, r, no_backup, [&](const state_view& s, const instance& i) {
    backup made;
    made.head.project = within(i);
    made.home = i.head.project;
    made.uuid = node::make_uuid({0});
    made.name = body->text("name");
    made.instance_only = body->flag("instance_only") || body->flag("container_only");
    (void)body->flag("optimized_storage");  // a wish; no pool here has a form of its own
    auto expires = expiry_in(*body, "");
    auto compression = backup_compression(s, i.head.project, *body);
    if (!expires) return error(expires.error());
    if (!compression) return error(compression.error());
    if (auto good = body->good(); !good) return error(good.error());
    made.expires_ms = *expires;
    if (made.name.empty()) made.name = next_backup_name(s, i);
    if (s.find(table::backup, within(i), made.name))
      return error(409, "Backup \"" + i.name + "/" + made.name + "\" already exists");
    if (auto good = state::check_texts(made, true); !good) return error(good.error());
    if (auto may = state::check_restrictions(s, nullptr, made); !may) return error(may.error());
    const auto packed = body->flag("root_only") ? without_dependent_disks(i) : i;
    return begin_backup(a, r, s, packed, made, *compression, *target);
  });
}

response list_backups(const request& r, const state_view& s) {
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  if (!i) return error(404, "Instance not found");
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& one : s.all<backup>(within(*i))) {
    urls.push_back(state::path_of(s, one));
    objects.push_back(snapshots_json::backup(one));
  }
  return list_answer(r, urls, objects);
}

response show_backup(const request& r, const state_view& s) {
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  const auto one = i ? s.by_name<backup>(within(*i), r.found.at("backup")) : std::nullopt;
  return one ? sync(snapshots_json::backup(*one)) : error(404, no_backup);
}

response rename_backup(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  return at_owner(a, r, no_backup, [&](const state_view& s, const instance& i) {
    const auto one = s.by_name<backup>(within(i), r.found.at("backup"));
    if (!one) return error(404, no_backup);
    return begin_instance_operation(a, s, i, "Renaming instance backup", "backups",
                                    state::path_of(s, *one),
                                    [&a, r, key = key_of(*one), name = body->text("name")] {
                                      auto done = a.submit(r, rename_object{key, name});
                                      return done ? ok() : status(done.error());
                                    });
  });
}

response delete_backup(api& a, const request& r) {
  return at_owner(a, r, no_backup, [&](const state_view& s, const instance& i) {
    const auto one = s.by_name<backup>(within(i), r.found.at("backup"));
    if (!one) return error(404, no_backup);
    return begin_instance_operation(a, s, i, "Removing instance backup", "backups",
                                    state::path_of(s, *one), [&a, r, i, one = *one] {
                                      auto done = a.submit(r, erase_object{key_of(one), {}});
                                      return done ? a.order(r, key_of(i), orders::delete_files{one})
                                                  : status(done.error());
                                    });
  });
}

response export_backup(api& a, const request& r, const state_view& s) {
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  const auto one = i ? s.by_name<backup>(within(*i), r.found.at("backup")) : std::nullopt;
  if (!one) return error(404, no_backup);
  return send_backup(a, r, one->stored_on ? one->stored_on : i->owner,
                     instances::backup_path(a.server().data_dir(), *i, *one));
}

}  // namespace

std::string backup_index(const backup_index_fields& what, const std::string& config) {
  const auto quoted = [](const std::string& text) {
    json_writer w;
    w.begin_array().value(text).end_array();
    const auto list = w.take();
    return list.substr(1, list.size() - 2);
  };
  const auto plain = [&](const std::string& text) {
    const bool is_plain =
        !text.empty() && std::isalpha(static_cast<unsigned char>(text[0])) &&
        std::all_of(text.begin(), text.end(), [](char c) {
          return std::isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
        });
    return is_plain && !units::flag(text) && text != "null" ? text : quoted(text);
  };
  std::string text = "name: " + quoted(what.name) + "\nbackend: " + quoted(what.driver) +
                     "\npool: " + quoted(what.pool) + "\n";
  text += what.snapshots.empty() ? "snapshots: []\n" : "snapshots:\n";
  for (const auto& name : what.snapshots) text += "- " + plain(name) + "\n";
  return text + "optimized: false\noptimized_header: false\ntype: " + what.type +
         "\nconfig: " + config + "\n";
}

result<std::string> backup_compression(const state_view& s, project_id in,
                                       const json_object& body) {
  constexpr const char* key = "backups.compression_algorithm";
  auto name = body.text("compression_algorithm");
  if (name.empty())
    if (const auto p = s.row<project>({}, {in.value})) name = value_in(p->config, key);
  if (name.empty()) name = value_in(s.only<server_config>().value_or(server_config{}).config, key);
  if (name.empty()) name = "gzip";
  if (!storage::is_compression(name))
    return fail(errc::bad_request, "Invalid compression algorithm \"" + name + "\"");
  return name;
}

status check_direct_backup(const state_view& s, const json_object& body) {
  if (s.only<cluster>().value_or(cluster{}).level < levels::sixth)
    return fail(errc::bad_request, "Cannot stream a backup: upgrade all cluster members first");
  if (body.text("name").empty()) return ok();
  return fail(errc::bad_request, "A streamed backup is not stored: leave out its name");
}

response send_backup(api& a, const request& r, member_id owner, const std::string& path) {
  if (owner == a.server().self()) return send_file(r, path);
  return a.local_member(owner) ? forward_for_stream(a, r, owner) : error(404, no_backup);
}

void add_backup_routes(router& routes, api& a) {
  const std::string all = "/1.0/instances/{name}/backups";
  const std::string one = all + "/{backup}";
  routes.add("GET", all, a.reading([](const request& r, const captures&, const state_view& s) {
    return list_backups(r, s);
  }));
  routes.add("GET", one, a.reading([](const request& r, const captures&, const state_view& s) {
    return show_backup(r, s);
  }));
  routes.add("GET", one + "/export",
             a.reading([&a](const request& r, const captures&, const state_view& s) {
               return export_backup(a, r, s);
             }));
  routes.add("POST", all, [&a](const request& r, const captures&) { return create_backup(a, r); });
  routes.add("POST", one, [&a](const request& r, const captures&) { return rename_backup(a, r); });
  routes.add("DELETE", one,
             [&a](const request& r, const captures&) { return delete_backup(a, r); });
}

}  // namespace muster::http
