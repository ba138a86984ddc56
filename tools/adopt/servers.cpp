#include "http/config/volume_keys.hpp"
#include "schemas/attached_volumes.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/parts/backup_index.hpp"
#include "tools/adopt/origins.hpp"

#include <filesystem>
#include <set>

/// Imports everything from a running Incus or LXD server. A repeated run updates the copies that an
/// earlier run has made, unless they have been started in this cluster. The failure of one object
/// does not stop the import of the others.
namespace muster::adopt {

namespace {

using text_rules::percent_encode;

/// A placeholder for the local name of a volume that is not imported.
constexpr const char* not_imported = "/";

string_map config_of(const json_object& shown) {
  return shown.map("config").value_or(string_map{});
}

class adoption {
public:
  explicit adoption(adopt_context with) : with_(std::move(with)) {}

  status run() {
    const auto theirs = with_.source_server.show("/1.0");
    const auto ours = with_.local_server.show("/1.0");
    if (!theirs || !ours) return theirs ? ours.error() : theirs.error();
    if (theirs->text("auth") != "trusted")
      return fail(errc::forbidden,
                  "the server does not trust this certificate: add it there with incus config "
                  "trust add-certificate");
    const auto addresses =
        ours->object("environment").list("addresses").value_or(std::vector<std::string>{});
    if (addresses.empty())
      return fail(
          errc::refused,
          "the source server sends its files over HTTPS: set core.https_address on this member");
    address_ = addresses.front();
    certificate_ = ours->object("environment").text("certificate");
    server_ = theirs->object("environment").text("certificate_fingerprint");
    is_cluster_ = theirs->object("environment").flag("server_clustered");
    auto projects = listed("/1.0/projects");
    std::stable_partition(projects.begin(), projects.end(),
                          [](const auto& p) { return p.text("name") == "default"; });
    for (const auto& one : projects) adopt_project(one);
    if (failed_ == 0) return ok();
    return fail(errc::refused,
                std::to_string(failed_) +
                    " could not be adopted, see above. Repeat the command to retry them");
  }

private:
  [[nodiscard]] std::string path(const std::string& below) const {
    return "/1.0/" + below + in_project(with_.project);
  }

  std::vector<json_object> listed(const std::string& target) {
    auto all = with_.source_server.list(target);
    if (!all && all.error().code != errc::not_found) record_result(all.error());
    return all ? *std::move(all) : std::vector<json_object>{};
  }

  void record_result(const status& how) {
    if (how) return;
    ++failed_;
    print("    failed: " + how.error().detail, {});
  }

  /// Returns whether the object exists in this cluster, and prints a line if so. Returns false in a
  /// run without `--yes` if the project does not exist here yet, because the API might then show
  /// the default project's objects.
  [[nodiscard]] bool exists_locally(const std::string& collection, const std::string& name) const {
    if (is_new_ && !with_.is_confirmed) return false;
    const bool is = with_.local_server.show(path(collection + "/" + percent_encode(name))).ok();
    if (is) print("    it is here already, and stays as it is", {});
    return is;
  }

  static std::string body_of(const json_object& shown, const string_map& config,
                             const std::string& more = {}) {
    json_writer w;
    w.begin_object()
        .field("name", shown.text("name"))
        .field("description", shown.text("description"))
        .field("config", config);
    auto text = w.end_object().take();
    return more.empty() ? text : text.insert(1, more + ",");
  }

  void adopt_project(const json_object& shown) {
    with_.project = shown.text("name");
    auto config = config_of(shown);
    std::vector<std::string> left_out;
    drop_unsupported_keys("project", "", config, left_out);
    const auto own = [&](const char* what) {
      return with_.project == "default" ||
             units::is_true(value_in(config, std::string("features.") + what));
    };
    for (const auto& [what, feature] : {std::pair{"images", "images"},
                                        {"network-acls", "networks"},
                                        {"network-zones", "networks.zones"}})
      if (const auto count = own(feature) ? listed(path(what)).size() : 0; count != 0)
        left_out.push_back(std::string(what) + ": " + std::to_string(count));
    print("project " + with_.project, left_out);
    const auto target = "/1.0/projects/" + percent_encode(with_.project);
    constexpr const char* unfinished = "user.adoption.unfinished";
    const auto ours = with_.local_server.show(target);
    is_new_ = !ours || config_of(*ours).contains(unfinished);
    for (const auto& [key, value] : is_new_ ? string_map{} : config)
      if (value_in(config_of(*ours), key) != value && !key.starts_with("features."))
        print("    left out, as the project is here already: " + key + "=" + value, {});
    // The project is created with its features only. Its limits and restrictions are set last,
    // because existing objects may predate them.
    string_map features{{unfinished, "true"}};
    for (const std::string what :
         {"images", "networks", "networks.zones", "profiles", "storage.buckets", "storage.volumes"})
      features["features." + what] = own(what.c_str()) ? "true" : "false";
    if (!ours && with_.is_confirmed)
      if (auto made = with_.local_server.request_and_wait("POST", "/1.0/projects",
                                                          body_of(shown, features));
          !made)
        return record_result(made);
    auto networks = own("networks") ? listed(path("networks")) : std::vector<json_object>{};
    std::stable_partition(networks.begin(), networks.end(),  // uplinks precede their overlays
                          [](const auto& one) { return one.text("type") != "ovn"; });
    for (const auto& one : networks) adopt_network(one);
    volume_home_ = own("storage.volumes") ? with_.project : "default";
    if (own("storage.volumes"))
      for (const auto& pool : listed("/1.0/storage-pools"))
        for (const auto& one :
             listed(path("storage-pools/" + percent_encode(pool.text("name")) + "/volumes/custom")))
          adopt_volume(pool.text("name"), one);
    home_ = own("profiles") ? with_.project : "default";
    if (own("profiles"))
      for (const auto& one : listed(path("profiles"))) adopt_profile(one);
    for (const auto& one : listed(path("instances"))) adopt_instance(one);
    config.insert(features.begin(), features.end());
    config.erase(unfinished);
    if (is_new_ && with_.is_confirmed)
      record_result(with_.local_server.request_and_wait("PUT", target, body_of(shown, config)));
  }

  void adopt_network(const json_object& shown) {
    if (!shown.flag("managed") || !with_.network.empty()) return;
    const auto type = shown.text("type");
    auto config = config_of(shown);
    std::vector<std::string> left_out;
    drop_unsupported_keys("network-" + type, "", config, left_out);
    for (const char* key : {"dns.zone.forward", "dns.zone.reverse.ipv4", "dns.zone.reverse.ipv6"})
      if (config.erase(key) != 0)
        left_out.push_back(std::string(key) + ": the object that it refers to is not imported");
    for (const std::string what : {"forwards", "load-balancers"})
      if (const auto all = with_.source_server.list(
              path("networks/" + percent_encode(shown.text("name")) + "/" + what));
          all && !all->empty())
        left_out.push_back(what + ": " + std::to_string(all->size()));
    const auto name = shown.text("name");
    const auto ours = with_.local_server.show(path("networks/" + percent_encode(name)));
    if (ours)
      for (const auto& [key, value] : config)
        if (value_in(config_of(*ours), key) != value)
          left_out.push_back(key + "=" + value +
                             ": its instances join the network of that name here");
    print("network " + shown.text("name") + " of type " + type, left_out);
    const bool exists = exists_locally("networks", name) && ours;
    auto done = exists ? check_stays_restricted(name, config, config_of(*ours))
                       : check_network_references(name, config);
    if (done && !exists && with_.is_confirmed)
      done = with_.local_server.request_and_wait(
          "POST", path("networks"),
          body_of(shown, config, "\"type\":" + json_writer().value(type).take()));
    networks_[with_.project + " " + name] = done.ok();
    record_result(done);
  }

  /// Checks that the uplink and the ACLs of a network exist here, or are imported before it.
  [[nodiscard]] status check_network_references(const std::string& name,
                                                const string_map& config) const {
    const auto missing = [&](const std::string& what) {
      return fail(errc::not_found, "Cannot adopt network " + name + ": its " + what +
                                       " does not exist here. Create it, and repeat the command");
    };
    const auto uplink = value_in(config, "network");
    if (const auto adopted = networks_.find("default " + uplink);
        !uplink.empty() && uplink != "none" && (adopted == networks_.end() || !adopted->second) &&
        !with_.local_server.show("/1.0/networks/" + percent_encode(uplink)))
      return missing("uplink network " + uplink);
    for (const auto& acl : units::words(value_in(config, "security.acls")))
      if (!with_.local_server.show(path("network-acls/" + percent_encode(acl))))
        return missing("network ACL " + acl);
    return ok();
  }

  /// Fails if a NIC of the instance is on a network whose import has failed.
  [[nodiscard]] status check_networks_of(const json_object& shown) const {
    for (const auto& [name, device] : shown.devices("expanded_devices").value_or(device_map{})) {
      const auto network = value_in(device, device.contains("network") ? "network" : "parent");
      auto adopted = networks_.find(with_.project + " " + network);
      if (adopted == networks_.end()) adopted = networks_.find("default " + network);
      if (adopted != networks_.end() && !adopted->second)
        return fail(errc::refused, "its network " + network + " was not adopted");
    }
    return ok();
  }

  /// Creates a local operation that receives a migration, makes the source server push the files to
  /// it, and waits for both sides.
  status request_push(const std::string& to, const std::string& body, const std::string& from,
                      const std::string& name) const {
    const auto waits = with_.local_server.request("POST", to, body);
    MUSTER_TRY(waits);
    const auto operation = "/1.0/operations/" + waits->object("metadata").text("id");
    json_writer w;
    w.begin_object()
        .field("name", name)
        .field("migration", true)
        .field("live", false)
        .field("allow_inconsistent", true);
    w.key("target")
        .begin_object()
        .field("operation", "https://" + address_ + operation)
        .field("certificate", certificate_);
    w.field("secrets", waits->object("metadata").map("metadata").value_or(string_map{}));
    const auto sends =
        with_.source_server.request("POST", from, w.end_object().end_object().take());
    if (!sends) {
      // Cancel the local operation, which would otherwise wait until it times out.
      ignore_error(with_.local_server.request("DELETE", operation),
                   "the local operation times out by itself");
      return sends.error();
    }
    const auto taken = with_.local_server.await(waits);
    const auto sent = with_.source_server.await(sends);
    return taken || sent ? taken
                         : fail(errc::refused, taken.error().detail +
                                                   "; the other server: " + sent.error().detail);
  }

  /// Returns the local name for a source volume: the same name, or NAME-adopted if an unrelated
  /// volume has that name.
  /// @param existing receives the copy that an earlier run has made, if any
  result<std::string> local_name(const std::string& collection, const std::string& name,
                                 const std::string& origin, std::optional<json_object>& existing) {
    std::string free;
    for (const auto& candidate : {name, name + "-adopted"}) {
      const auto ours =
          is_new_ && !with_.is_confirmed
              ? fail(errc::not_found, "")
              : with_.local_server.show(path(collection + "/" + percent_encode(candidate)));
      if (!ours && ours.error().code != errc::not_found) return ours.error();
      if (ours && has_origin(*ours, origin)) existing = *ours;
      if (existing) return candidate;
      if (!ours && free.empty() && !volumes_.contains(path(collection) + candidate))
        free = candidate;
    }
    if (!free.empty()) return free;
    return fail(errc::conflict, "unrelated volumes have the names " + name + " and " + name +
                                    "-adopted here: rename one of them");
  }

  void adopt_volume(const std::string& pool, const json_object& shown) {
    const auto name = shown.text("name");
    // Snapshots are transferred together with their volume.
    if (name.find('/') != std::string::npos) return;
    const auto place = is_cluster_ ? shown.text("location") : "";
    auto& becomes = volume_names_[with_.project + "/" + pool + "/" + name][place];
    if (const auto content = shown.text("content_type", "filesystem"); content != "filesystem") {
      becomes = not_imported;
      return print("volume " + name, {"all of it: volumes of type " + content +
                                      " cannot be transferred from a server"});
    }
    auto config = config_of(shown);
    std::vector<std::string> left_out;
    const auto shift = value_in(config, "volatile.idmap.last");
    drop_unsupported_keys(http::volume_keys().of, "", config, left_out);
    // The server needs the last ID map to undo the shifting of the files' owners.
    if (!shift.empty()) config["volatile.idmap.last"] = shift;
    config[origin_key] = origin_on_server(server_, with_.project + "/" + pool + "/" + name, shown);
    const auto pool_here = pool_for(with_, pool);
    const auto here = "storage-pools/" + percent_encode(pool_here) + "/volumes/custom";
    print("volume " + name + " of pool " + pool + ", into pool " + pool_here, left_out);
    config[adopted_unused_key] = "true";
    std::optional<json_object> existing;
    const auto called = local_name(here, name, config[origin_key], existing);
    auto user = called && existing ? started_user_of(with_, pool_here, *called) : std::string{};
    if (!called || !user) return record_result(called ? user.error() : called.error());
    volumes_.insert(path(here) + *called);
    if (*called != name) print("    becomes " + *called + ": an unrelated volume has its name", {});
    if (!user->empty()) user->insert(0, "the instance ");
    if (user->empty() && existing && !is_unused(*existing)) *user = "an instance with this volume";
    if (existing) print_already_imported(*user);
    json_writer w;
    w.begin_object().field("name", *called).field("description", shown.text("description"));
    w.field("config", config).field("type", "custom");
    write_push_source(w, existing.has_value());
    const auto from =
        path("storage-pools/" + percent_encode(pool) + "/volumes/custom/" + percent_encode(name));
    const auto done =
        !with_.is_confirmed || !user->empty()
            ? ok()
            : request_push(path(here), w.end_object().take(),
                           is_cluster_ ? from + "&target=" + percent_encode(place) : from, name);
    if (done) becomes = *called;
    record_result(done);
  }

  static void write_push_source(json_writer& w, bool is_refresh) {
    w.key("source").begin_object().field("type", "migration").field("mode", "push");
    w.field("refresh", is_refresh).end_object();
  }

  /// Prints that an object was imported before, and whether it is updated.
  /// @param started names the local instance whose start prevents the update; empty if there is
  /// none
  static void print_already_imported(const std::string& started) {
    print("    it is here already" +
              (started.empty() ? ", and gets the changes made since"
                               : ", and gets no changes: " + started + " has been started here"),
          {});
  }

  /// Returns the local name of the volume that a disk device uses: `not_imported` if the volume is
  /// not imported, or an empty string if its import failed. Returns nothing if the project has no
  /// such volume on the source.
  /// @param place the source's cluster member that has the instance
  [[nodiscard]] std::optional<std::string> local_volume_name(const std::string& project,
                                                             const string_map& device,
                                                             const std::string& place) const {
    const auto source = value_in(device, "source");
    const auto volume = source.substr(0, source.find('/'));
    const auto known = volume_names_.find(project + "/" + value_in(device, "pool") + "/" + volume);
    if (known == volume_names_.end()) return std::nullopt;
    const auto own = known->second.find(place);
    return own == known->second.end() ? known->second.begin()->second : own->second;
  }

  /// Points the plan's disk devices at the local copies of their volumes. A device whose volume is
  /// not imported is left out.
  /// @errors errc::refused: the import of a device's volume has failed
  status map_volume_devices(import_plan& one, const std::string& place) const {
    for (const auto& [name, device] : device_map(one.devices)) {
      const auto source = value_in(device, "source");
      const auto volume = source.substr(0, source.find('/'));
      if (value_in(device, "pool").empty() || source.empty()) continue;
      // A profile keeps a volume name that its own project lacks, because the volume may exist in
      // the projects of the instances that use the profile.
      const auto becomes = local_volume_name(volume_home_, device, place)
                               .value_or(one.type.empty() ? volume : not_imported);
      if (becomes.empty()) return fail(errc::refused, "its volume " + volume + " was not adopted");
      if (becomes != not_imported) {
        one.devices[name]["source"] = becomes + source.substr(volume.size());
        continue;
      }
      one.left_out.push_back("device " + name + ": its volume stays there");
      one.devices[name] = {{"type", "none"}};
    }
    return ok();
  }

  /// Copies a profile's disk device into the instance if the imported profile would give the
  /// instance another volume than it had on the source.
  void override_profile_volumes(const json_object& shown, import_plan& one,
                                const std::string& place) const {
    for (const auto& [name, device] : shown.devices("expanded_devices").value_or(device_map{})) {
      const auto source = value_in(device, "source");
      if (value_in(device, "pool").empty() || source.empty()) continue;
      const auto of_profile =
          local_volume_name(home_, device, "").value_or(source.substr(0, source.find('/')));
      if (local_volume_name(volume_home_, device, place) != of_profile)
        one.devices.try_emplace(name, device);
    }
  }

  /// Imports a profile. If a different local profile has the same name, the imported one is
  /// renamed.
  void adopt_profile(const json_object& shown) {
    auto one = read_import_plan(shown, "");
    const auto theirs = one.name;
    const auto followed = map_volume_devices(one, "");
    drop_unsupported(with_, one);
    const bool is_first = is_new_ && one.name == "default";
    for (int n = 1; !is_first && !(is_new_ && !with_.is_confirmed); ++n) {
      const auto there = with_.local_server.show(path("profiles/" + percent_encode(one.name)));
      if (!there || (config_of(*there) == one.config &&
                     there->devices("devices").value_or(device_map{}) == one.devices))
        break;
      one.name = theirs + "-adopted" + (n == 1 ? "" : "-" + std::to_string(n));
    }
    print(one);
    if (!followed) {
      failed_profiles_.insert(home_ + " " + theirs);
      return record_result(followed);
    }
    renamed_[home_ + " " + theirs] = one.name;
    if ((!is_first && exists_locally("profiles", one.name)) || !with_.is_confirmed) return;
    json_writer w;
    write_fields(w.begin_object(), one);
    record_result(with_.local_server.request_and_wait(
        is_first ? "PUT" : "POST", path(is_first ? "profiles/default" : "profiles"),
        w.end_object().take()));
  }

  /// Deletes the local copy of an instance that an earlier run has made.
  status delete_copy(const std::string& name) const {
    const auto target = path("instances/" + percent_encode(name));
    const auto unprotected = with_.local_server.request_and_wait(
        "PATCH", target, R"({"config":{"security.protection.delete":"false"}})");
    return unprotected ? with_.local_server.request_and_wait("DELETE", target) : unprotected;
  }

  /// Imports an instance through a backup, as `incus export` does. An earlier copy is replaced only
  /// after the backup has been downloaded.
  status adopt_through_backup(const import_plan& one, bool replaces) const {
    const auto backups = "instances/" + percent_encode(one.name) + "/backups";
    const auto name = "adopt-" + std::to_string(wall_ms());
    const auto scratch = scratch_file(with_);
    MUSTER_TRY(scratch);
    const storage::descriptor file(*scratch);
    auto done =
        with_.source_server.request_and_wait("POST", path(backups), R"({"name":")" + name + "\"}");
    MUSTER_TRY(done);
    done = with_.source_server.download(path(backups + "/" + name + "/export"), file.fd);
    if (const auto gone =
            with_.source_server.request_and_wait("DELETE", path(backups + "/" + name));
        !gone)
      print("    its backup " + name + " is left there: " + gone.error().detail, {});
    const auto place = "/proc/self/fd/" + std::to_string(file.fd);
    const auto text = done ? storage::read_backup_index(place) : done.error();
    const auto index = text ? json_object::parse(*text, text->size()) : text.error();
    MUSTER_TRY(index);
    if (replaces) {
      const auto ours = with_.local_server.show(path("instances/" + percent_encode(one.name)));
      if (ours && (has_run(*ours) || !is_unused(*ours)))
        return fail(errc::refused, "it was started here meanwhile, and stays as it is");
      MUSTER_TRY(delete_copy(one.name));
    }
    return import_export_file(with_, place, *index, one);
  }

  void adopt_instance(const json_object& shown) {
    auto one = read_import_plan(shown, shown.text("type", "container"));
    const auto place = is_cluster_ ? shown.text("location") : "";
    override_profile_volumes(shown, one, place);
    const auto follow_devices = [&]() -> status {
      MUSTER_TRY(map_volume_devices(one, place));
      return check_networks_of(shown);
    };
    auto followed = follow_devices();
    for (auto& name : one.profiles) {
      if (failed_profiles_.contains(home_ + " " + name))
        followed = fail(errc::refused, "its profile " + name + " was not adopted");
      if (const auto other = value_in(renamed_, home_ + " " + name); !other.empty()) name = other;
    }
    drop_unsupported(with_, one);
    if (shown.text("status") != "Stopped")
      one.left_out.emplace_back(
          "further writes, because it is running: stop it on the source, and repeat this command");
    print(one);
    if (one.type == machine_type)
      print(
          "    transferred through a temporary backup on the source; a restricted project needs "
          "restricted.backups=allow",
          {});
    one.config[origin_key] = origin_on_server(server_, with_.project + "/" + one.name, shown);
    one.config[adopted_unused_key] = "true";
    one.config[settings_key] = settings_digest(one);
    record_result(followed ? transfer_instance(one) : followed);
  }

  status transfer_instance(import_plan one) {
    const auto target = path("instances/" + percent_encode(one.name));
    const auto ours = is_new_ && !with_.is_confirmed ? fail(errc::not_found, "")
                                                     : with_.local_server.show(target);
    if (!ours && ours.error().code != errc::not_found) return ours.error();
    if (ours && !has_origin(*ours, one.config[origin_key]))
      return fail(errc::conflict, "an unrelated instance has the name " + one.name +
                                      " here: rename one of the two");
    const bool has_new_settings =
        ours && value_in(config_of(*ours), settings_key) != one.config[settings_key];
    const bool is_used = ours && (has_run(*ours) || !is_unused(*ours));
    if (ours) print_already_imported(is_used ? "it" : "");
    if (is_used) return ok();
    const auto renamed = ours || (is_new_ && !with_.is_confirmed)
                             ? std::string{}
                             : renamed_copy_of(with_, one.config[origin_key]);
    MUSTER_TRY(renamed);
    if (!renamed->empty()) {
      print("    it is here already as " + *renamed + ", and gets no changes", {});
      return ok();
    }
    if (has_new_settings) print("    its settings have changed there, and replace those here", {});
    if (!with_.is_confirmed) return ours ? ok() : check_preview(one);
    if (ours && !has_new_settings) {  // keep local edits if the source's settings are unchanged
      one = read_import_plan(*ours, one.type);
      std::erase_if(one.config,
                    [](const auto& item) { return item.first.starts_with("volatile."); });
    }
    if (one.type == machine_type) return adopt_through_backup(one, ours.ok());
    json_writer w;
    write_fields(w.begin_object(), one);
    write_push_source(w, ours.ok());
    const auto body = w.end_object().take();
    auto done = request_push(path("instances") + own_target(), body, target, one.name);
    if (!done || !has_new_settings) return done;
    const auto refreshed = with_.local_server.show(target);
    MUSTER_TRY(refreshed);
    for (const auto& [key, value] : config_of(*refreshed))
      if (key.starts_with("volatile.")) one.config[key] = value;
    json_writer settings;
    write_fields(settings.begin_object(), one);
    return with_.local_server.request_and_wait("PUT", target, settings.end_object().take());
  }

  /// Checks in a preview whether the instance could be imported. Skips everything that depends on
  /// objects that have not been imported yet.
  [[nodiscard]] status check_preview(import_plan one) const {
    if (is_new_) return ok();
    const auto exists = [&](const std::string& what) {
      return with_.local_server.show(path(what)).ok();
    };
    const bool has_all = std::ranges::all_of(
        one.profiles, [&](const auto& name) { return exists("profiles/" + percent_encode(name)); });
    std::erase_if(one.devices, [](const auto& device) {
      return device.second.contains("source") || value_in(device.second, "type") == "nic";
    });
    return has_all ? check_import(with_, one) : ok();
  }

  /// Returns the query parameter that places an instance on the local member, which has the
  /// imported volumes.
  [[nodiscard]] std::string own_target() const {
    const auto ours = with_.local_server.show("/1.0");
    if (!ours || !ours->object("environment").flag("server_clustered")) return {};
    return "&target=" + percent_encode(ours->object("environment").text("server_name"));
  }

  adopt_context with_;
  std::string address_;
  std::string certificate_;
  bool is_cluster_ = false;
  bool is_new_ = false;  ///< the current project does not exist in this cluster yet
  std::string home_;     ///< the project that holds the profiles of the current project
  string_map renamed_;
  std::set<std::string> volumes_;
  std::set<std::string> failed_profiles_;
  std::map<std::string, bool> networks_;  ///< whether each "PROJECT NETWORK" was imported
  std::string server_;                    ///< the fingerprint of the source server's certificate
  std::string volume_home_;  ///< the project that holds the volumes of the current project
  /// The local name of each source volume, indexed first by PROJECT/POOL/VOLUME, and then by the
  /// source's cluster member that has the volume. An empty name means that the import failed.
  std::map<std::string, string_map> volume_names_;
  int failed_ = 0;
};

}  // namespace

status adopt_server(const adopt_context& with) {
  constexpr std::string_view scheme = "https://";
  if (!with.name.empty())
    return fail(errc::bad_request, "--name is for one instance, not for a server");
  auto all = with;
  if (with.what.starts_with(scheme))
    all.source_server.address = tls::canonical_address(
        with.what.substr(scheme.size(), with.what.find('/', scheme.size()) - scheme.size()));
  else
    all.source_server.socket =
        std::filesystem::is_directory(with.what) ? with.what + "/unix.socket" : with.what;
  return adoption(std::move(all)).run();
}

}  // namespace muster::adopt
