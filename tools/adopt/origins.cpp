#include "tools/adopt/origins.hpp"

#include "schemas/attached_volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/sha256.hpp"

namespace muster::adopt {

std::string origin_on_server(const std::string& server, const std::string& path,
                             const json_object& shown) {
  // Incus volumes have no UUID, so the creation time distinguishes volumes of the same name.
  const auto uuid = value_in(shown.map("config").value_or(string_map{}), "volatile.uuid");
  return "server " + server.substr(0, 16) + " " + path + " " +
         (uuid.empty() ? shown.text("created_at") : uuid);
}

bool has_origin(const json_object& here, const std::string& origin) {
  return value_in(here.map("config").value_or(string_map{}), origin_key) == origin;
}

bool is_unused(const json_object& here) {
  return here.map("config").value_or(string_map{}).contains(adopted_unused_key);
}

bool has_run(const json_object& here) {
  return here.text("status") != "Stopped" || !here.text("last_used_at").starts_with("1970-");
}

result<std::string> renamed_copy_of(const adopt_context& with, const std::string& origin) {
  const auto all = with.local_server.list("/1.0/instances" + in_project(with.project));
  MUSTER_TRY(all);
  for (const auto& i : *all)
    if (has_origin(i, origin)) return i.text("name");
  return std::string{};
}

result<std::string> started_user_of(const adopt_context& with, const std::string& pool,
                                    const std::string& volume) {
  const auto all = with.local_server.list("/1.0/instances?all-projects=true");
  MUSTER_TRY(all);
  const auto sees_it = [&](const std::string& project) {
    if (project == with.project || with.project != "default") return project == with.project;
    const auto shown =
        with.local_server.show("/1.0/projects/" + text_rules::percent_encode(project));
    return !shown || !units::is_true(value_in(shown->map("config").value_or(string_map{}),
                                              "features.storage.volumes"));
  };
  for (const auto& i : *all)
    for (const auto& [name, device] : i.devices("expanded_devices").value_or(device_map{}))
      if (const auto source = value_in(device, "source");
          value_in(device, "pool") == pool && source.substr(0, source.find('/')) == volume &&
          has_run(i) && sees_it(i.text("project")))
        return i.text("name");
  return std::string{};
}

std::string settings_digest(const import_plan& one) {
  json_writer w;
  write_fields(w.begin_object(), one);
  return sha256_hex(w.end_object().take()).substr(0, 16);
}

}  // namespace muster::adopt
