#include "actors/state/volumes.hpp"

#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/rpc/parallel.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules.hpp"
#include "http/config/spread_keys.hpp"
#include "http/config/volume_keys.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/volumes/image_volumes.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/disk_sources.hpp"
#include "storage/driver_pools/driver_keys.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <array>

/// Custom volumes.
namespace muster::http {

result<volume> read_volume(const json_object& body, const std::string& type) {
  volume v;
  v.name = body.text("name");
  v.description = body.text("description");
  v.config = body.map("config").value_or(string_map{});
  v.content = body.text("content_type");
  if (v.content == "filesystem") v.content.clear();
  const auto source = body.object("source");
  if (auto good = body.good(); !good) return good.error();
  if (type != "custom" && !type.empty())
    return fail(errc::bad_request,
                "Currently not allowed to create storage volumes of type " + type);
  if (!v.content.empty() && v.content != "block" && v.content != "iso")
    return fail(errc::bad_request,
                "Invalid content type \"" + v.content + "\": use filesystem, block or iso");
  if (const auto from = source.text("type");
      !from.empty() && from != "none" && from != "copy" && from != "migration")
    return fail(errc::bad_request, "Unknown source type \"" + from + "\"");
  if (v.name.empty()) return fail(errc::bad_request, "No name provided");
  if (auto good = state::check_texts(v, true); !good) return good.error();
  if (auto good = check_volume_config(v.config); !good) return good.error();
  return v;
}

status check_content(const state_view& s, const volume& v) {
  if (v.content.empty() || s.only<cluster>().value_or(cluster{}).level >= levels::fourth)
    return ok();
  return fail(errc::unavailable,
              "volumes of content type \"" + v.content +
                  "\" are not supported by members of an earlier version: upgrade them first");
}

namespace {

/// What its pool says of new volumes, unless the request does.
void take_defaults(const storage_pool& pool, volume& v) {
  constexpr std::string_view of_volumes = "volume.";
  // These two keys exclude each other, and the volume's own key takes precedence.
  for (const auto& [own, other] : {std::pair{"security.shifted", "security.unmapped"},
                                   {"security.unmapped", "security.shifted"}})
    if (units::is_true(value_in(v.config, own)) &&
        pool.config.contains(std::string(of_volumes) + other))
      v.config.try_emplace(other, "false");
  for (const auto& [key, value] : pool.config)
    if (key.starts_with(of_volumes) && !key.starts_with("volume.block.") &&
        !key.starts_with("volume.lvm."))  // the lvm keys describe the thin pool
      v.config.try_emplace(key.substr(of_volumes.size()), value);
  storage::add_driver_defaults(pool, v.config);
  if (v.content == "block") v.config.try_emplace("size", "10GiB");
}

/// Removes the derived key `dependent` from a client's configuration, which must not change it.
status take_dependent_key(string_map& config, bool is_dependent) {
  const auto value = value_in(config, dependent_key);
  if (!value.empty() && !units::flag(value)) return bad_value(dependent_key, value);
  const bool wanted = units::is_true(value);
  config.erase(dependent_key);
  if (wanted == is_dependent) return ok();
  return fail(
      errc::bad_request,
      "The key \"dependent\" cannot be changed on a volume: set it on the instance's disk device");
}

response create_volume(api& a, const request& r, const std::string& in_path) {
  if (r.read_body) return import_volume(a, r);
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  if (body->object("source").text("type") == "copy") return copy_volume(a, r, *body, in_path);
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  auto v = read_volume(*body, in_path.empty() ? body->text("type") : in_path);
  if (!v) return error(v.error());
  const auto pool = s.by_name<storage_pool>({}, r.found.at("pool"));
  if (!pool || pool->across.is_pending) return error(404, "Storage pool not found");
  v->owner = a.server().self();
  if (const auto target = r.parameter("target"); !target.empty()) {
    const auto m = s.by_name<member>({}, target);
    if (!m) return error(404, "Cluster member not found");
    if (m->id() != v->owner) return forward_volume_request(a, r, *m);
  }
  v->head.project = api::project_of(s, r, "storage.volumes");
  v->pool = pool->head.id;
  const bool is_new = body->object("source").text("type") != "migration";
  if (is_new && v->content == "iso")
    return error(400, "An ISO volume is created from a file: use incus storage volume import");
  if (auto good = is_new ? take_dependent_key(v->config, false) : ok(); !good)
    return error(good.error());
  if (auto known = check_keys_known_to_all(s, v->config); !known) return error(known.error());
  if (auto known = check_content(s, *v); !known) return error(known.error());
  if (is_new)
    take_defaults(*pool, *v);
  else
    drop_foreign_keys(pool->driver, v->config);
  if (auto good = check_volume_in_pool(pool->driver, v->config); !good) return error(good.error());
  v->uuid = node::make_uuid({0});
  const bool is_refresh = !is_new && body->object("source").flag("refresh");
  if (auto there = state::find_volume(s, v->head.project, pool->name, v->owner, v->name)) {
    if (!is_refresh) return error(409, "Volume by that name already exists");
    if (there->content == "iso")
      return error(400, "ISO volumes never change: there is nothing to refresh");
    there->uuid = v->uuid;
    v = *std::move(there);
  }
  if (auto may = state::check_restrictions(s, nullptr, *v); !may) return error(may.error());
  if (!is_new) return receive_volume(a, r, s, *v, *body);
  return answer_of(workflows::make_volume(a.work(), a.for_whom(r), *v));
}

bool is_volume_type(std::string_view type) {
  constexpr std::array all{"custom", "container", "virtual-machine", "image"};
  return std::find(all.begin(), all.end(), type) != all.end();
}

/// Asks the other members for their volumes, with the details that only they know. Returns the JSON
/// list of each member that responds.
std::map<member_id, std::string> lists_of_other_members(api& a, const request& r,
                                                        const state_view& s) {
  constexpr std::size_t threads = 16;
  const auto target = r.parameter("target");
  auto others = a.work().others_online(s);
  std::erase_if(others, [&](const member& m) { return !target.empty() && m.name != target; });
  std::vector<std::string> lists(others.size());
  const auto ask = [&](std::size_t n) {
    auto targeted = r;
    targeted.target = r.target.substr(0, r.target.find('?')) +
                      "?recursion=2&target=" + percent_encode(others[n].name);
    for (const std::string name : {"project", "all-projects", "filter"})
      if (r.query.contains(name))
        targeted.target += "&" + name + "=" + percent_encode(r.parameter(name));
    if (const auto answer = details_from_owner(a, targeted, others[n].id()))
      lists[n] = json_at(answer->body, "metadata").value_or("");
  };
  rpc::run_in_parallel("list of volumes", others.size(), threads, [&] { return ask; });
  std::map<member_id, std::string> all;
  for (std::size_t n = 0; n < others.size(); ++n)
    if (lists[n].starts_with('[')) all[others[n].id()] = std::move(lists[n]);
  return all;
}

response list_volumes(api& a, const request& r, const state_view& s) {
  const auto pool = s.find(table::storage_pool, {}, r.found.at("pool"));
  if (!pool) return error(404, "Storage pool not found");
  const auto type = r.found.find("type");
  if (type != r.found.end() && !is_volume_type(type->second))
    return error(400, "Invalid storage volume type \"" + type->second + "\"");
  const auto target = r.parameter("target");
  const auto on = s.by_name<member>({}, target);
  if (!target.empty() && !on) return error(404, "Cluster member not found");
  const bool is_full = recursion_of(r) >= 2;
  const auto listed =
      is_full ? lists_of_other_members(a, r, s) : std::map<member_id, std::string>{};
  const auto is_elsewhere = [&](member_id owner) {
    return (on && owner != on->id()) || listed.contains(owner);
  };
  const auto who = a.caller_of(r);
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  if (type == r.found.end() || type->second == "custom")
    for (const auto& v : rows_asked<volume>(a, s, r, "storage.volumes")) {
      if (v.pool != *pool || is_elsewhere(v.owner)) continue;
      urls.push_back(state::path_of(s, v));
      objects.push_back(volume_json::whole(s, v, who));
      if (is_full) objects.back() = volume_json::with_details(a, s, v, objects.back());
      for (const auto& one : s.all<volume_snapshot>(within(v))) {
        urls.push_back(state::path_of(s, one));
        objects.push_back(volume_json::listed(s, v, one));
        if (is_full) objects.back().insert(1, R"("backups":null,"snapshots":null,"state":null,)");
      }
    }
  if (type == r.found.end() || instances::is_instance_kind(type->second))
    for (const auto& i : root_disks(s, r, rows_asked<instance>(a, s, r, ""))) {
      if (is_elsewhere(i.owner) || (type != r.found.end() && type->second != i.type)) continue;
      urls.push_back("/1.0/storage-pools/" + percent_encode(r.found.at("pool")) + "/volumes/" +
                     i.type + "/" + i.name);
      if (const auto in = project_name(s, i.head.project);
          r.asks("all-projects") && in != default_project)
        urls.back() += "?project=" + percent_encode(in);
      objects.push_back(volume_json::root_of(s, i));
      if (is_full) objects.back() = volume_json::with_details(a, s, i, objects.back());
    }
  if (type == r.found.end() || type->second == "image")
    list_image_volumes(a, r, s, is_full, urls, objects);
  if (listed.empty()) return list_answer(r, urls, objects);
  auto all = filtered_list(r, objects);
  if (!all) return error(all.error());
  for (const auto& [owner, list] : listed)
    if (list != "[]")
      *all = *all == "[]" ? list : all->substr(0, all->size() - 1) + "," + list.substr(1);
  return sync(*all);
}

response show_volume(api& a, const request& r, const state_view& s) {
  if (instances::is_instance_kind(r.found.at("type"))) return show_root_disk(a, r, s);
  if (r.found.at("type") == "image") return serve_image_volume(a, r);
  const auto v = volume_asked(s, r);
  if (!v) return error(v.error());
  if (auto there = details_from_owner(a, r, v->owner)) return *std::move(there);
  const auto shown = volume_json::whole(s, *v, a.caller_of(r));
  auto answer = sync(recursion_of(r) == 0 ? shown : volume_json::with_details(a, s, *v, shown));
  answer.headers["ETag"] = etag_of(volume_json::writable(*v));
  return answer;
}

/// A size below what it holds would keep everybody from working with it.
status check_size(api& a, const state_view& s, const volume& v, const volume& next) {
  const auto size = value_in(next.config, "size");
  const auto bytes = units::bytes(size).value_or(0);
  if (v.content == "block" && bytes < units::bytes(value_in(v.config, "size")).value_or(0))
    return fail(errc::bad_request, "Block volumes cannot be shrunk");
  if (bytes == 0 || size == value_in(v.config, "size")) return ok();
  const auto needed = storage::bytes_needed(workflows::place_of(a.work(), s, v).directory());
  if (bytes >= needed) return ok();
  return fail(errc::bad_request, "Storage volume cannot be shrunk to " + size + ": it needs " +
                                     std::to_string((needed >> 20) + 1) + "MiB");
}

/// Applies `zfs.remove_snapshots`. The snapshots of a dependent volume follow those of its
/// instance.
status remove_newer_snapshots(api& a, const request& r, const state_view& s, const volume& v,
                              const volume_snapshot& restored) {
  auto config = v.config;
  storage::add_driver_defaults(s.row<storage_pool>({}, v.pool).value_or(storage_pool{}), config);
  if (!units::is_true(value_in(config, "zfs.remove_snapshots")) || instance_owning(s, v))
    return ok();
  auto files = workflows::place_of(a.work(), s, v);
  for (const auto& one : s.all<volume_snapshot>(within(v))) {
    if (one.head.created_ms <= restored.head.created_ms) continue;
    if (const auto erased = a.submit(r, erase_object{key_of(one), {}}); !erased)
      return fail(erased.error().code, "The volume was restored, but its newer snapshot \"" +
                                           one.name +
                                           "\" was not deleted: " + erased.error().detail);
    files.uuid = one.uuid;
    (void)volumes::move_to_trash(files).ok();  // a later cleanup retries
  }
  return ok();
}

response restore_from(api& a, const request& r, const state_view& s, const volume& v,
                      const std::string& name) {
  const auto from = s.by_name<volume_snapshot>(within(v), name);
  if (!from) return error(404, "Storage volume snapshot not found");
  const auto restored = workflows::restore_volume(a.work(), a.for_whom(r), v, *from);
  if (restored) a.tell(r, "storage-volume-restored", r.path, {{"snapshot", name}});
  if (restored) workflows::enforce_size(a.work(), key_of(v));
  return answer_of(restored ? remove_newer_snapshots(a, r, s, v, *from) : restored);
}

/// When `security.unmapped` is turned on, records the ID maps of the containers that have the
/// volume.
void record_id_maps(const state_view& s, const volume& v, volume& next) {
  next.config.erase(kept_maps_key);
  if (!units::is_true(value_in(next.config, "security.unmapped"))) return;
  const bool was_unmapped = units::is_true(value_in(v.config, "security.unmapped"));
  auto maps = was_unmapped ? value_in(v.config, kept_maps_key) : "";
  for (const auto& i : was_unmapped ? std::vector<instance>{} : s.all<instance>()) {
    const auto attaches_volume = [&](const auto& device) {
      const auto found = state::find_volume(s, home_of(s, i.head.project, "storage.volumes"),
                                            value_in(device.second, "pool"), i.owner,
                                            value_in(device.second, "source"));
      return found && found->head.id == v.head.id;
    };
    if (is_machine(i) || std::ranges::none_of(expand(s, i).devices, attaches_volume)) continue;
    if (const auto name = id_map_name(s, i); maps.find(name) == std::string::npos)
      maps += (maps.empty() ? "" : ",") + name;
  }
  if (!maps.empty()) next.config[kept_maps_key] = maps;
}

response update_volume(api& a, const request& r, const state_view& s, const volume& v) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  if (auto match = check_etag(r, [&] { return volume_json::writable(v); }); !match)
    return error(match.error());
  if (const auto from = body->text("restore"); !from.empty()) return restore_from(a, r, s, v, from);
  const bool is_whole = r.method == "PUT";
  auto next = v;
  const bool is_dependent = instance_owning(s, v).has_value();
  if (is_dependent) next.config[dependent_key] = "true";
  if (is_whole) next.config.clear();
  for (auto& [key, value] : body->map("config").value_or(string_map{})) next.config[key] = value;
  std::erase_if(next.config, [](const auto& item) { return item.second.empty(); });
  if (const auto marker = v.config.find(kept_for_key); marker != v.config.end())
    next.config.insert(*marker);
  next.description = body->text("description", is_whole ? "" : v.description);
  if (auto good = body->good(); !good) return error(good.error());
  if (auto good = take_dependent_key(next.config, is_dependent); !good) return error(good.error());
  if (auto known = check_keys_known_to_all(s, next.config); !known) return error(known.error());
  if (v.content == "iso" && next.config != v.config)
    return error(400, "ISO volume configuration cannot be changed");
  if (auto good = check_volume_config(next.config, v.config); !good) return error(good.error());
  const auto driver = s.row<storage_pool>({}, v.pool).value_or(storage_pool{}).driver;
  if (auto good = check_volume_in_pool(driver, next.config, &v.config); !good)
    return error(good.error());
  if (auto good = check_size(a, s, v, next); !good) return error(good.error());
  record_id_maps(s, v, next);
  const object before = v;
  // The driver must not reserve space beyond the project's limits.
  if (auto may = next.config.contains("zfs.reserve_space")
                     ? state::check_restrictions(s, &before, next)
                     : ok();
      !may)
    return error(may.error());
  const auto applied =
      storage::configure_volume(workflows::place_of(a.work(), s, v).directory(), next.config);
  const auto done = applied ? a.submit(r, replace_object{next, v.head.modified}) : applied.error();
  workflows::enforce_size(a.work(), key_of(v));  // after a failure, this restores the driver's keys
  return done ? empty_sync() : error(done.error());
}

response rebuild_volume(api& a, const request& r) {
  return at_volume(a, r, [&](const state_view& s, const volume& v) {
    if (v.content == "iso")
      return error(400, "ISO volumes cannot be rebuilt: import the file again");
    auto o = a.new_operation("Rebuilding storage volume", project_name(s, v.head.project));
    o.resources["storage_volumes"] = {state::path_of(s, v)};
    return a.start_operation(std::move(o), [&a, by = a.for_whom(r), v](node::operations::handle&) {
      return workflows::rebuild_volume(a.work(), by, v);
    });
  });
}

response change_volume(api& a, const request& r) {
  if (instances::is_instance_kind(r.found.at("type")) && (r.method == "PUT" || r.method == "PATCH"))
    return change_root_disk(a, r);
  if (r.method == "POST") return move_volume(a, r);
  if (r.method == "DELETE" && r.found.at("type") == "image") return serve_image_volume(a, r);
  constexpr int changed_meanwhile = 412;
  for (;;) {
    auto answer = at_volume(a, r, [&](const state_view& s, const volume& v) {
      if (r.method != "DELETE") return update_volume(a, r, s, v);
      return answer_of(workflows::delete_volume(a.work(), a.for_whom(r), v));
    });
    if (answer.status != changed_meanwhile || !r.header("if-match").empty()) return answer;
    if (clock::now() > r.arrived + limits::write_deadline / 2) return error(api::kept_changing());
  }
}

}  // namespace

void add_volume_routes(router& routes, api& a) {
  const std::string all = "/1.0/storage-pools/{pool}/volumes";
  const std::string one = all + "/{type}/{name}";
  for (const auto& path : {all, all + "/{type}"}) {
    routes.add("GET", path, a.reading([&a](const request& r, const captures&, const state_view& s) {
      return list_volumes(a, r, s);
    }));
    routes.add("POST", path, [&a](const request& r, const captures& c) {
      return create_volume(a, r, c.contains("type") ? c.at("type") : "");
    });
  }
  routes.add("GET", one, a.reading([&a](const request& r, const captures&, const state_view& s) {
    return show_volume(a, r, s);
  }));
  routes.add("POST", one + "/rebuild",
             [&a](const request& r, const captures&) { return rebuild_volume(a, r); });
  for (const char* method : {"PUT", "PATCH", "POST", "DELETE"})
    routes.add(method, one,
               [&a](const request& r, const captures&) { return change_volume(a, r); });
}

}  // namespace muster::http
