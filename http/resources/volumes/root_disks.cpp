#include "actors/workflows/instances/creation.hpp"
#include "http/config/spread_keys.hpp"
#include "http/config/volume_keys.hpp"
#include "http/resources/instances/backups.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/instances/snapshots_json.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/expanded.hpp"
#include "storage/driver_pools/driver_keys.hpp"

#include <algorithm>

/// Root disks of instances, as volumes.
namespace muster::http {

namespace {

std::optional<instance> find_root(const state_view& s, const request& r) {
  for (auto& i : root_disks(s, r, s.all<instance>(api::project_of(s, r, ""))))
    if (i.name == r.found.at("name")) return std::move(i);
  return std::nullopt;
}

std::string writable_notes(const string_map& notes) {
  volume v;
  v.config = volume_json::noted_config(notes);
  v.description = value_in(notes, volume_description_key);
  return volume_json::writable(v);
}

/// What a request says of a root disk, or of a snapshot of one.
struct root_edit {
  string_map config;
  std::optional<std::string> description;
  bool is_whole = false;

  void write_into(string_map& notes) const {
    if (is_whole)
      std::erase_if(notes, [](const auto& item) { return item.first.starts_with(volume_notes); });
    for (const auto& [key, value] : config) notes[std::string(volume_notes) + key] = value;
    if (description) notes[volume_description_key] = *description;
    std::erase_if(notes, [](const auto& item) { return item.second.empty(); });
  }
};

/// What the instance or its pool decides is not for the volume to say.
status check_root_config(const string_map& config) {
  if (auto good = check_volume_config(config); !good) return good;
  for (const auto& [key, value] : config)
    if (!key.starts_with("user.") && !is_driver_key(key) && !value.empty())
      return fail(errc::bad_request,
                  "The root volume of an instance accepts only user.* keys and driver keys: \"" +
                      key + "\" is set on the disk device of the instance");
  return ok();
}

}  // namespace

std::vector<instance> root_disks(const state_view& s, const request& r, std::vector<instance> all) {
  std::erase_if(all, [&](const instance& i) {
    return root_pool_of(expand(s, i).devices) != r.found.at("pool");
  });
  return all;
}

string_map volume_json::noted_config(const string_map& notes) {
  string_map config;
  for (const auto& [key, value] : notes)
    if (key.starts_with(volume_notes) && key != volume_description_key)
      config[key.substr(volume_notes.size())] = value;
  return config;
}

volume_snapshot volume_json::root_snapshot(const instance_snapshot& of) {
  return {of.head,
          of.home,
          of.name,
          of.uuid,
          of.expires_ms,
          value_in(of.was.config, volume_description_key),
          noted_config(of.was.config),
          of.expires_as};
}

response show_root_disk(api& a, const request& r, const state_view& s) {
  const auto i = find_root(s, r);
  if (!i) return error(404, "Storage volume not found");
  if (auto there = details_from_owner(a, r, i->owner)) return *std::move(there);
  const auto shown = volume_json::root_of(s, *i);
  auto answer = sync(recursion_of(r) == 0 ? shown : volume_json::with_details(a, s, *i, shown));
  answer.headers["ETag"] = etag_of(writable_notes(i->config));
  return answer;
}

response show_root_snapshots(const request& r, const state_view& s) {
  const auto i = find_root(s, r);
  if (!i) return error(404, "Storage volume not found");
  const std::string content = is_machine(*i) ? "block" : "";
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& one : s.all<instance_snapshot>(within(*i))) {
    const auto shown = volume_json::root_snapshot(one);
    if (r.found.contains("snapshot") && r.found.at("snapshot") == one.name) {
      auto answer = sync(volume_json::snapshot(shown, one.name, content));
      answer.headers["ETag"] = etag_of(writable_notes(one.was.config));
      return answer;
    }
    urls.push_back("/1.0/storage-pools/" + percent_encode(r.found.at("pool")) + "/volumes/" +
                   i->type + "/" + i->name + "/snapshots/" + percent_encode(one.name));
    objects.push_back(volume_json::snapshot(shown, i->name + "/" + one.name, content));
  }
  if (r.found.contains("snapshot")) return error(404, "Storage volume snapshot not found");
  return list_answer(r, urls, objects);
}

namespace {

result<root_edit> read_edit(const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return body.error();
  root_edit e{body->map("config").value_or(string_map{}), body->maybe_text("description"),
              r.method == "PUT"};
  if (!body->text("restore").empty())
    return fail(errc::bad_request,
                "The root disk is restored with its instance: incus snapshot restore");
  if (auto good = body->good(); !good) return good.error();
  if (auto good = check_root_config(e.config); !good) return good.error();
  return e;
}

}  // namespace

response change_root_disk(api& a, const request& r) {
  const auto edit = read_edit(r);
  if (!edit) return error(edit.error());
  return a.changing(r, [edit = *edit](const request& q, const state_view& s) -> api::change {
    auto i = find_root(s, q);
    if (!i) return error(404, "Storage volume not found");
    if (auto match = check_etag(q, [&] { return writable_notes(i->config); }); !match)
      return error(match.error());
    const auto before = volume_json::noted_config(i->config);
    edit.write_into(i->config);
    const auto after = volume_json::noted_config(i->config);
    const auto driver =
        s.by_name<storage_pool>({}, q.found.at("pool")).value_or(storage_pool{}).driver;
    if (auto good = check_volume_in_pool(driver, after, &before); !good) return error(good.error());
    if (auto known = check_keys_known_to_all(s, after); !known) return error(known.error());
    const auto expected = i->head.modified;
    return {replace_object{*std::move(i), expected}, empty_sync()};
  });
}

response change_root_snapshot(api& a, const request& r) {
  const auto edit = read_edit(r);
  if (!edit) return error(edit.error());
  return a.changing(r, [edit = *edit](const request& q, const state_view& s) -> api::change {
    const auto i = find_root(s, q);
    auto one = i ? s.by_name<instance_snapshot>(within(*i), q.found.at("snapshot")) : std::nullopt;
    if (!one) return error(404, "Storage volume snapshot not found");
    if (s.only<cluster>().value_or(cluster{}).level < levels::fourth)
      return error(503,
                   "members of an earlier version do not support changes to root volume snapshots: "
                   "upgrade them first");
    if (auto match = check_etag(q, [&] { return writable_notes(one->was.config); }); !match)
      return error(match.error());
    const auto fixed = storage::root_volume_keys(one->was.config);
    edit.write_into(one->was.config);
    std::erase_if(one->was.config,
                  [](const auto& item) { return !storage::root_volume_keys({item}).empty(); });
    for (const auto& [key, value] : fixed) one->was.config[std::string(volume_notes) + key] = value;
    for (const auto& [key, value] : edit.config)
      if (is_driver_key(key) && value != value_in(fixed, key))
        return error(400, key + " cannot be changed on a snapshot");
    const auto expected = one->head.modified;
    return {replace_object{*std::move(one), expected}, empty_sync()};
  });
}

}  // namespace muster::http
