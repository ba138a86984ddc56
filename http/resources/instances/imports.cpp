#include "http/resources/instances/imports.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "actors/workflows/left_out_warnings.hpp"
#include "http/resources/instances/creation.hpp"
#include "http/resources/instances/dependent_volumes.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/expanded.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"
#include "schemas/relations/mac_patterns.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/parts/backup_index.hpp"
#include "storage/instances/image_texts.hpp"

#include <sstream>

/// Instances from the files of backups.
namespace muster::http {

namespace {

/// What somebody has set; what the server has noted is of another time.
void read_wishes(const json_object& from, instance& i) {
  i.description = from.text("description");
  i.architecture = architectures::kernel_name(from.text("architecture", node::machine()));
  i.ephemeral = from.flag("ephemeral");
  i.config = from.map("config").value_or(string_map{});
  std::erase_if(i.config, [](const auto& item) {
    const bool is_note =
        item.first.starts_with("volatile.") && !item.first.starts_with(volume_notes);
    return item.second.empty() || is_note;
  });
  i.devices = from.devices("devices").value_or(device_map{});
  i.profiles = from.list("profiles").value_or(std::vector<std::string>{});
}

/// It is the same one again, unless that is still there.
std::string free_uuid(const state_view& s, project_id in, const json_object& from) {
  const auto config = from.map("config").value_or(string_map{});
  const auto old = value_in(config, "volatile.uuid");
  constexpr std::size_t uuid_size = 36;
  const bool is_one =
      old.size() == uuid_size && old.find_first_not_of("0123456789abcdef-") == std::string::npos;
  // An edited backup could otherwise take any MAC address.
  const bool has_foreign_pattern =
      mac_pattern_in(old) != mac_pattern_in("") && mac_pattern_in(old) != mac_pattern_for(s, in);
  return !is_one || has_foreign_pattern || s.is_referred<instance>(by_uuid(old))
             ? with_mac_pattern(s, in, node::make_uuid({0}))
             : old;
}

/// What users have noted of a root disk as a volume, where backups of Incus have it.
void read_volume_notes(const json_object& volume, string_map& notes) {
  if (const auto text = volume.text("description"); !text.empty())
    notes[volume_description_key] = text;
  for (const auto& [key, value] : volume.map("config").value_or(string_map{}))
    if (key.starts_with("user.")) notes[std::string(volume_notes) + key] = value;
}

/// Where the pool of the backup is gone, its files go where new instances of the project go.
void settle_pool(const state_view& s, instance& i) {
  const auto root = std::find_if(i.devices.begin(), i.devices.end(), [](const auto& d) {
    return value_in(d.second, "path") == "/" && value_in(d.second, "type") == "disk";
  });
  if (root == i.devices.end() || s.find(table::storage_pool, {}, value_in(root->second, "pool")))
    return;
  const auto usual = s.by_name<profile>(home_of(s, i.head.project, "profiles"), "default");
  const auto pool = usual ? root_pool_of(usual->devices) : std::string{};
  if (!pool.empty()) root->second["pool"] = pool;
}

/// Applies the headers of `incus import --config KEY=VALUE --device NAME,KEY=VALUE`.
status apply_overrides(const state_view& s, const request& r, instance& i) {
  for (const bool is_device : {false, true}) {
    std::istringstream words(r.header(is_device ? "x-incus-devices" : "x-incus-config"));
    for (std::string word; words >> word;) {
      const auto equals = word.find('=');
      const auto comma = word.find(',');
      if (equals == std::string::npos || (is_device && comma > equals))
        return fail(errc::bad_request, "Invalid override " + in_quotes(word) + ": use " +
                                           (is_device ? "NAME," : "") + "KEY=VALUE without spaces");
      const auto key =
          is_device ? word.substr(comma + 1, equals - comma - 1) : word.substr(0, equals);
      if (key.starts_with("volatile."))
        return fail(errc::bad_request, key + " is managed by the server, and cannot be set");
      const auto name = word.substr(0, comma);
      auto& keys = is_device ? i.devices.try_emplace(name, expand(s, i).devices[name]).first->second
                             : i.config;
      keys[key] = word.substr(equals + 1);
      if (keys[key].empty()) keys.erase(key);
    }
  }
  return ok();
}

result<instance> read_instance(const state_view& s, const request& r, const json_object& from) {
  instance i;
  read_wishes(from, i);
  i.head.project = api::project_of(s, r, "");
  if (!i.head.project) return fail(errc::not_found, "Project not found");
  const auto name = r.header("x-incus-name");
  i.name = name.empty() ? from.text("name") : name;
  if (i.name.empty())
    return fail(errc::bad_request, "the backup does not say which instance it contains");
  i.type = from.text("type", "container");
  if (!instances::is_instance_kind(i.type))
    return fail(errc::bad_request,
                "Instance type \"" + i.type + "\" is not supported on this server");
  i.uuid = free_uuid(s, i.head.project, from);
  i.tree = "tree-" + i.uuid;
  i.generation = 1;
  i.status = instance_status::creating;
  if (const auto pool = r.header("x-incus-pool"); !pool.empty()) {
    if (const auto root = workflows::root_disk_of(i.devices).first; !root.empty())
      i.devices[root]["pool"] = pool;
    else
      i.devices["root"] = {{"type", "disk"}, {"path", "/"}, {"pool", pool}};
  } else {
    settle_pool(s, i);
  }
  if (auto applied = apply_overrides(s, r, i); !applied) return applied.error();
  if (s.find(table::instance, i.head.project, i.name))
    return fail(errc::conflict, "Instance \"" + i.name + "\" already exists");
  if (auto good = from.good(); !good) return good.error();
  return i;
}

/// Names of folders in the file come from its index.
status add_snapshots(const json_object& config, const instance& i, std::vector<object>& kept,
                     instances::backup_request& files) {
  for (const auto& from : config.objects("snapshots").value_or(std::vector<json_object>{})) {
    instance_snapshot one;
    one.home = i.head.project;
    one.uuid = node::make_uuid({0});
    one.head.created_ms = node::ms_of_rfc3339(from.text("created_at")).value_or(0);
    one.name = from.text("name");
    one.name.erase(0, one.name.rfind('/') + 1);  // some write it behind the instance's
    one.expires_ms = node::ms_of_rfc3339(from.text("expires_at")).value_or(0);
    one.was = i;
    one.was.head = {};
    read_wishes(from, one.was);
    for (const auto& of : config.objects("volume_snapshots").value_or(std::vector<json_object>{}))
      if (of.text("name") == one.name) read_volume_notes(of, one.was.config);
    if (auto good = from.good(); !good) return good;
    files.snapshots.emplace_back(
        (is_machine(i) ? "backup/virtual-machine-snapshots/" : "backup/snapshots/") + one.name,
        instances::snapshot_tree(one));
    kept.emplace_back(std::move(one));
  }
  return ok();  // a restore asks whether what they were may be in force
}

/// Stores the backup's metadata and templates in the configuration, because an imported container
/// has no image. Returns descriptions of those that a configuration cannot hold.
std::set<std::string> add_backup_templates(const std::string& file, instance& i,
                                           std::vector<object>& snapshots) {
  constexpr std::size_t snapshot_bytes_max = 128U << 10;  // all records share one log entry
  const auto everything = [](const failure& why) {
    return std::set{"metadata.yaml and all templates (" + why.detail.substr(0, 200) + ")"};
  };
  const auto texts = is_machine(i) ? string_map{} : storage::read_backup_templates(file);
  if (!texts) return everything(texts.error());
  if (const auto parsed = instances::metadata_as_json(value_in(*texts, "metadata.yaml")); !parsed)
    return everything(parsed.error());
  std::set<std::string> left_out;
  string_map keys;
  std::size_t bytes = 0;
  for (const auto& [path, text] : *texts) {
    bytes += text.size();
    if (path == "metadata.yaml") {
      keys[instances::own_metadata_key] = text;
    } else if (const auto name = path.substr(path.find('/') + 1);
               instances::is_template_name(name)) {
      keys[instances::own_templates_key] = "own";
      keys[instances::own_template_prefix + name] = text;
    } else {
      left_out.insert("template " + text_rules::percent_encode(name.substr(0, 60)) +
                      " (invalid name)");
    }
  }
  auto config = i.config;
  config.insert(keys.begin(), keys.end());
  if (const auto good = text_rules::check_config(config); !good) return everything(good.error());
  i.config = std::move(config);
  if (bytes * snapshots.size() > snapshot_bytes_max)
    left_out.insert(
        "metadata.yaml and the templates of the snapshots (they exceed 128 KiB in total)");
  else
    for (auto& one : snapshots)
      std::get<instance_snapshot>(one).was.config.insert(keys.begin(), keys.end());
  return left_out;
}

status warn_of_templates(const workflows::context& ctx, const instance& imported,
                         const std::set<std::string>& left_out) {
  const auto i = ctx.server().local_view()->by_name<instance>(imported.head.project, imported.name);
  return i ? workflows::warn_of_left_out(ctx, warning_type::templates_left_out, key_of(*i),
                                         left_out)
           : ok();
}

/// Another import of the same backup may have taken its uuid meanwhile.
status create_imported(const workflows::context& ctx, const workflows::caller& by, instance i,
                       std::vector<object> kept, instances::backup_request files,
                       const member& to) {
  const auto left_out = add_backup_templates(files.file, i, kept);
  for (bool is_first = true;; is_first = false) {
    files.snapshots.back().second = i.tree;
    auto done = workflows::create_with_files(
        ctx, by, i, kept, {std::make_shared<const instances::backup_request>(files)}, to, false);
    if (done) return warn_of_templates(ctx, i, left_out);
    if (!is_first || done.error().code != errc::changed ||
        !ctx.server().local_view()->is_referred<instance>(by_uuid(i.uuid)))
      return done;
    i.uuid = with_mac_pattern(*ctx.server().local_view(), i.head.project, node::make_uuid({0}));
    i.tree = "tree-" + i.uuid;
  }
}

}  // namespace

response import_instance(api& a, const request& asked) {
  auto begun = storage::image_upload::begin_backup(a.server().data_dir());
  if (!begun) return error(begun.error());
  const std::shared_ptr<storage::image_upload> file = *std::move(begun);
  if (auto read = asked.read_body([&](std::string_view part) { return file->take(part); }); !read)
    return error(read.error());
  auto r = asked;
  r.read_body = nullptr;
  const auto text = storage::read_backup_index(file->path());
  if (!text) return error(text.error());
  const auto index = json_object::parse(*text);
  if (!index) return error(index.error());
  const auto config = index->object("config");
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  auto i = read_instance(s, r, config.object(config.has("instance") ? "instance" : "container"));
  if (!i) return error(i.error());
  const auto backed_up = i->devices;
  new_dependent_volumes dependents;
  i->owner = a.server().self();
  auto valid = dependents.plan_imports(s, config, file->path(), *i);
  i->owner = {};  // the instance is validated before it is placed
  if (valid) valid = check_instance(s, nullptr, *i);
  if (valid) valid = state::check_restrictions(s, nullptr, *i);
  if (!valid) return error(valid.error());
  read_volume_notes(config.object("volume"), i->config);
  instances::backup_request files;
  std::vector<object> kept;
  files.file = file->path();
  if (auto good = add_snapshots(config, *i, kept, files); !good) return error(good.error());
  for (auto& one : kept) {
    auto& devices = std::get<instance_snapshot>(one).was.devices;
    // The backup has no volume for such a disk, for example after `export --root-only`.
    std::erase_if(devices, [&](const auto& device) {
      return is_dependent_disk(device.second) && !backed_up.contains(device.first);
    });
    dependents.redirect(devices);
  }
  files.snapshots.emplace_back("backup/" + i->type, i->tree);  // last: when it is there, all is
  // Its files are here; another member gets them only if somebody wants that.
  const auto by = a.for_whom(r);
  const auto here = s.row<member>({}, {a.server().self().value}).value_or(member{});
  const auto to =
      workflows::choose_for_local_files(a.work(), by, s, *i, here, requested_placement(a, r));
  if (!to) return error(to.error());
  i->owner = a.server().self();
  if (auto there = workflows::check_pool_on(s, *i, i->owner); !there) return error(there.error());
  auto o = a.new_operation("Restoring backup", project_name(s, i->head.project));
  i->operation = o.uuid;
  o.resources["instances"] = {instance_json::url(s, *i)};
  return a.start_operation(std::move(o), [&a, by, i = *i, kept, files, file, to = *to,
                                          dependents](node::operations::handle&) {
    return dependents.create(a.work(), by, i, [&](const instance& whole) {
      return create_imported(a.work(), by, whole, kept, files, to);
    });
  });
}

}  // namespace muster::http
