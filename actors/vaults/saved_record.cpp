#include "actors/vaults/saved_record.hpp"

#include "actors/instances/vms/open_volumes.hpp"
#include "actors/state/volumes.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "schemas/projects.hpp"

#include <filesystem>

namespace muster::workflows {

namespace {

/// Writes the fields that all kinds of records share, and leaves the JSON object open.
template <class Row>
json_writer& begin_saved(json_writer& w, const Row& row) {
  w.begin_object().field("name", row.name).field("description", row.description);
  w.field("config", row.config);
  if constexpr (requires { row.devices; }) w.field("devices", row.devices);
  return w;
}

template <class Row>
Row read_saved(const json_object& from) {
  Row row;
  row.name = from.text("name");
  row.description = from.text("description");
  row.config = from.map("config").value_or(string_map{});
  if constexpr (requires { row.devices; })
    row.devices = from.devices("devices").value_or(device_map{});
  return row;
}

}  // namespace

device_map saved_record::devices() const {
  device_map all;
  for (const auto& p : profiles)
    for (const auto& [name, device] : p.devices) all[name] = device;
  if (it)
    for (const auto& [name, device] : it->devices) all[name] = device;
  return all;
}

std::vector<contained_volume> saved_record::contained() const {
  const auto home = units::is_true(value_in(in.config, "features.storage.volumes")) || !it
                        ? in.name
                        : std::string(default_project);
  std::vector<contained_volume> all;
  all.reserve(volumes.size());
  for (const auto& v : volumes) all.push_back({v.origin, home + "/" + v.pool + "/" + v.row.name});
  return all;
}

std::vector<std::string> saved_record::excluded_in_backup() const {
  std::vector<std::string> all;
  for (const auto& pattern : excluded) {
    all.push_back("/rootfs" + pattern);
    for (const auto& [name, device] : devices()) {
      const auto mount =
          (std::filesystem::path("/") / value_in(device, "path") / "").lexically_normal().string();
      const auto pool = value_in(device, "pool");
      const auto source = value_in(device, "source");
      if (!pool.empty() && !source.empty() && pattern.starts_with(mount))
        all.push_back(as_pattern("/volumes/" + pool + "/" + source) +
                      pattern.substr(mount.size() - 1));
    }
  }
  return all;
}

std::optional<saved_record> record_to_save(const state_view& s, const row_key& of,
                                           const std::string& data_dir) {
  const auto row = s.get(of);
  const auto in = s.row<project>({}, {of.project.value});
  if (!row || !in) return std::nullopt;
  if (const auto* v = std::get_if<volume>(row.get()))
    return saved_record{*in, {}, {}, {{state::pool_name(s, *v), *v, volume_origin(*v)}}};
  const auto* i = std::get_if<instance>(row.get());
  if (!i) return std::nullopt;
  saved_record r{*in, *i};
  for (const auto& name : i->profiles)
    if (auto p = s.by_name<profile>(home_of(s, of.project, "profiles"), name))
      r.profiles.push_back(*std::move(p));
  for (const auto& v : volumes_of(s, *i))
    r.volumes.push_back({v.pool, v.row, volume_origin(v.row)});
  for (const auto& v : instances::vms::lingering_volumes(s, *i, data_dir))
    r.volumes.push_back({v.pool, v.row, volume_origin(v.row)});
  return r;
}

std::string text_of(const saved_record& r) {
  json_writer w;
  begin_saved(w.begin_object().key("project"), r.in).end_object();
  if (r.it) {
    begin_saved(w.key("instance"), *r.it).field("uuid", r.it->uuid).field("type", r.it->type);
    w.field("architecture", r.it->architecture).field("profiles", r.it->profiles);
    w.field("ephemeral", r.it->ephemeral).field("running", r.it->wanted != power::stopped);
    w.field("bytes", r.root_bytes).field("excluded", r.excluded).end_object();
  }
  w.key("profiles").begin_array();
  for (const auto& p : r.profiles) begin_saved(w, p).end_object();
  w.end_array().key("volumes").begin_array();
  for (const auto& v : r.volumes) {
    begin_saved(w, v.row).field("pool", v.pool).field("content", v.row.content);
    w.field("origin", v.origin).field("bytes", v.bytes).end_object();
  }
  return w.end_array().end_object().take() + "\n";
}

result<saved_record> read_saved_record(const std::string& text) {
  const auto damaged =
      fail(errc::corrupt, "the backup's record.json is damaged: choose another backup");
  const auto all = json_object::parse(text, text.size());
  if (!all) return damaged;
  saved_record r{read_saved<project>(all->object("project")), {}};
  if (const auto from = all->object("instance"); all->has("instance")) {
    auto& i = r.it.emplace(read_saved<instance>(from));
    i.uuid = from.text("uuid");
    i.type = from.text("type");
    i.architecture = from.text("architecture");
    i.profiles = from.list("profiles").value_or(i.profiles);
    i.ephemeral = from.flag("ephemeral");
    i.wanted = from.flag("running") ? power::running : power::stopped;
    r.root_bytes = static_cast<std::uint64_t>(from.number("bytes"));
    r.excluded = from.list("excluded").value_or(r.excluded);
    if (!text_rules::check_path_name("uuid", i.uuid)) return damaged;
  }
  for (const auto& one : all->objects("profiles").value_or(std::vector<json_object>{}))
    r.profiles.push_back(read_saved<profile>(one));
  for (const auto& one : all->objects("volumes").value_or(std::vector<json_object>{})) {
    auto& v = r.volumes.emplace_back(saved_volume{one.text("pool"), read_saved<volume>(one)});
    v.row.content = one.text("content");
    v.origin = one.text("origin");
    v.bytes = static_cast<std::uint64_t>(one.number("bytes"));
    if (!text_rules::check_path_name("pool", v.pool) ||
        !text_rules::check_path_name("volume", v.row.name))
      return damaged;
  }
  return all->good() ? result<saved_record>(std::move(r)) : damaged;
}

result<saved_record> read_saved_record(const repository& repo, const std::string& id) {
  const auto text = repo.read(id, saved_record_name);
  return text ? read_saved_record(*text) : text.error();
}

}  // namespace muster::workflows
