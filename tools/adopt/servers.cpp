#include "http/config/volume_keys.hpp"
#include "schemas/basic/text_rules.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/images/parts/backup_index.hpp"
#include "tools/adopt/newcomer.hpp"

#include <filesystem>
#include <set>

/// All of a running Incus or LXD server. What has its name here already stays as it is, so that a
/// run that was cut short can be repeated; what fails holds up nothing else.
namespace muster::adopt {

namespace {

using text_rules::percent_encode;

string_map config_of(const json_object& shown) {
  return shown.map("config").value_or(string_map{});
}

class adoption {
public:
  explicit adoption(wishes with) : with_(std::move(with)) {}

  status run() {
    const auto theirs = with_.there.show("/1.0");
    const auto ours = with_.here.show("/1.0");
    if (!theirs || !ours) return theirs ? ours.error() : theirs.error();
    if (theirs->text("auth") != "trusted")
      return fail(errc::forbidden,
                  "the server does not trust this certificate: add it there with incus config "
                  "trust add-certificate");
    const auto addresses =
        ours->object("environment").list("addresses").value_or(std::vector<std::string>{});
    if (addresses.empty())
      return fail(errc::refused,
                  "the other server sends its files by HTTPS: set core.https_address here");
    address_ = addresses.front();
    certificate_ = ours->object("environment").text("certificate");
    is_cluster_ = theirs->object("environment").flag("server_clustered");
    auto projects = listed("/1.0/projects");
    std::stable_partition(projects.begin(), projects.end(),
                          [](const auto& p) { return p.text("name") == "default"; });
    for (const auto& one : projects) take_project(one);
    if (failed_ == 0) return ok();
    return fail(errc::refused,
                std::to_string(failed_) +
                    " could not be adopted, see above; the same command tries them again");
  }

private:
  [[nodiscard]] std::string path(const std::string& below) const {
    return "/1.0/" + below + in_project(with_.project);
  }

  std::vector<json_object> listed(const std::string& target) {
    auto all = with_.there.list(target);
    if (!all && all.error().code != errc::not_found) note(all.error());
    return all ? *std::move(all) : std::vector<json_object>{};
  }

  void note(const status& how) {
    if (how) return;
    ++failed_;
    print("    failed: " + how.error().detail, {});
  }

  /// Of a project that is not here yet, the default one's may show through.
  [[nodiscard]] bool is_here(const std::string& collection, const std::string& name) const {
    if (is_new_ && !with_.does_it) return false;
    const bool is = with_.here.show(path(collection + "/" + percent_encode(name))).ok();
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

  void take_project(const json_object& shown) {
    with_.project = shown.text("name");
    auto config = config_of(shown);
    std::vector<std::string> left_out;
    sift_keys("project", "", config, left_out);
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
    const auto ours = with_.here.show(target);
    is_new_ = !ours || config_of(*ours).contains(unfinished);
    for (const auto& [key, value] : is_new_ ? string_map{} : config)
      if (value_in(config_of(*ours), key) != value && !key.starts_with("features."))
        print("    left out, as the project is here already: " + key + "=" + value, {});
    string_map features{
        {unfinished,
         "true"}};  // limits and restrictions come last: what is there may be older than they
    for (const std::string what :
         {"images", "networks", "networks.zones", "profiles", "storage.buckets", "storage.volumes"})
      features["features." + what] = own(what.c_str()) ? "true" : "false";
    if (!ours && with_.does_it)
      if (auto made = with_.here.carry_out("POST", "/1.0/projects", body_of(shown, features));
          !made)
        return note(made);
    if (own("networks"))
      for (const auto& one : listed(path("networks"))) take_network(one);
    if (own("storage.volumes"))
      for (const auto& pool : listed("/1.0/storage-pools"))
        for (const auto& one :
             listed(path("storage-pools/" + percent_encode(pool.text("name")) + "/volumes/custom")))
          take_volume(pool.text("name"), one);
    home_ = own("profiles") ? with_.project : "default";
    if (own("profiles"))
      for (const auto& one : listed(path("profiles"))) take_profile(one);
    for (const auto& one : listed(path("instances"))) take_instance(one);
    config.insert(features.begin(), features.end());
    config.erase(unfinished);
    if (is_new_ && with_.does_it) note(with_.here.carry_out("PUT", target, body_of(shown, config)));
  }

  void take_network(const json_object& shown) {
    if (!shown.flag("managed") || !with_.network.empty()) return;
    const auto type = shown.text("type");
    auto config = config_of(shown);
    std::vector<std::string> left_out;
    sift_keys("network-" + type, "", config, left_out);
    for (const char* key : {"security.acls", "dns.zone.forward", "dns.zone.reverse.ipv4",
                            "dns.zone.reverse.ipv6", "network"})
      if (config.erase(key) != 0)
        left_out.push_back(std::string(key) + ": what it names does not come along");
    for (const std::string what : {"forwards", "load-balancers"})
      if (const auto all =
              with_.there.list(path("networks/" + percent_encode(shown.text("name")) + "/" + what));
          all && !all->empty())
        left_out.push_back(what + ": " + std::to_string(all->size()));
    print("network " + shown.text("name") + " of type " + type, left_out);
    if (is_here("networks", shown.text("name")) || !with_.does_it) return;
    note(with_.here.carry_out(
        "POST", path("networks"),
        body_of(shown, config, "\"type\":" + json_writer().value(type).take())));
  }

  /// The other server brings its files to the operation that waits for them here.
  status have_pushed(const std::string& to, const std::string& body, const std::string& from,
                     const std::string& name) const {
    const auto waits = with_.here.ask("POST", to, body);
    if (!waits) return waits.error();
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
    const auto sends = with_.there.ask("POST", from, w.end_object().end_object().take());
    if (!sends) {
      (void)with_.here.ask("DELETE", operation).ok();  // else it gives up by itself
      return sends.error();
    }
    const auto taken = with_.here.await(waits);
    const auto sent = with_.there.await(sends);
    return taken || sent ? taken
                         : fail(errc::refused, taken.error().detail +
                                                   "; the other server: " + sent.error().detail);
  }

  void take_volume(const std::string& pool, const json_object& shown) {
    const auto name = shown.text("name");
    if (name.find('/') != std::string::npos) return;  // snapshots come with their volume
    if (const auto content = shown.text("content_type", "filesystem"); content != "filesystem") {
      left_volumes_.insert(pool + "/" + name);
      return print("volume " + name, {"all of it: volumes of type " + content +
                                      " do not go from server to server yet"});
    }
    auto config = config_of(shown);
    std::vector<std::string> left_out;
    const auto shift = value_in(config, "volatile.idmap.last");
    sift_keys(http::volume_keys().of, "", config, left_out);
    if (!shift.empty()) config["volatile.idmap.last"] = shift;  // by it, its owners are put right
    const auto here = "storage-pools/" + percent_encode(pool_for(with_, pool)) + "/volumes/custom";
    print("volume " + name + " of pool " + pool + ", into pool " + pool_for(with_, pool), left_out);
    if (!volumes_.insert(with_.project + " " + here + " " + name).second)
      return note(
          fail(errc::conflict,
               "another volume of that name comes into that pool: make a pool " + pool + " here"));
    if (is_here(here, name) || !with_.does_it) return;
    const auto from =
        path("storage-pools/" + percent_encode(pool) + "/volumes/custom/" + percent_encode(name));
    note(have_pushed(
        path(here),
        body_of(shown, config, R"("type":"custom","source":{"type":"migration","mode":"push"})"),
        is_cluster_ ? from + "&target=" + percent_encode(shown.text("location")) : from, name));
  }

  /// Where another profile has its name here, it gets one of its own.
  void take_profile(const json_object& shown) {
    auto one = read_newcomer(shown, "");
    sift(with_, one);
    const auto there = with_.here.show(path("profiles/" + percent_encode(one.name)));
    const bool is_first = is_new_ && one.name == "default";
    const bool is_same = there && config_of(*there) == one.config &&
                         there->devices("devices").value_or(device_map{}) == one.devices;
    if (there && !is_new_ && !is_same)
      one.name = renamed_[home_ + " " + shown.text("name")] = one.name + "-adopted";
    print(one);
    if ((!is_first && is_here("profiles", one.name)) || !with_.does_it) return;
    json_writer w;
    write_fields(w.begin_object(), one);
    note(with_.here.carry_out(is_first ? "PUT" : "POST",
                              path(is_first ? "profiles/default" : "profiles"),
                              w.end_object().take()));
  }

  /// As `incus export` does.
  status take_by_backup(const newcomer& one) const {
    const auto backups = "instances/" + percent_encode(one.name) + "/backups";
    const auto name = "adopt-" + std::to_string(wall_ms());
    const auto scratch = scratch_file(with_);
    if (!scratch) return scratch.error();
    const storage::descriptor file(*scratch);
    auto done = with_.there.carry_out("POST", path(backups), R"({"name":")" + name + "\"}");
    if (!done) return done;
    done = with_.there.download(path(backups + "/" + name + "/export"), file.fd);
    if (const auto gone = with_.there.carry_out("DELETE", path(backups + "/" + name)); !gone)
      print("    its backup " + name + " is left there: " + gone.error().detail, {});
    const auto place = "/proc/self/fd/" + std::to_string(file.fd);
    const auto text = done ? storage::read_backup_index(place) : done.error();
    const auto index = text ? json_object::parse(*text, text->size()) : text.error();
    return index ? bring_export(with_, place, *index, one) : index.error();
  }

  void take_instance(const json_object& shown) {
    auto one = read_newcomer(shown, shown.text("type", "container"));
    for (auto& name : one.profiles)
      if (const auto other = value_in(renamed_, home_ + " " + name); !other.empty()) name = other;
    std::erase_if(one.devices, [&](const auto& device) {
      const bool stays = one.type == machine_type && value_in(device.second, "path").empty() &&
                         left_volumes_.contains(value_in(device.second, "pool") + "/" +
                                                value_in(device.second, "source"));
      if (stays) one.left_out.push_back("device " + device.first + ": its volume stays there");
      return stays;
    });
    sift(with_, one);
    if (shown.text("status") != "Stopped")
      one.left_out.emplace_back(
          "what it writes from now on: it runs; stop it there for a copy of one moment");
    print(one);
    if (one.type == machine_type)
      print(
          "    by a backup that is made there, and deleted again; a restricted project needs "
          "restricted.backups=allow",
          {});
    if (is_here("instances", one.name) || !with_.does_it) return;
    if (one.type == machine_type) return note(take_by_backup(one));
    json_writer w;
    write_fields(w.begin_object().field("architecture", shown.text("architecture")), one);
    w.key("source").raw(R"({"type":"migration","mode":"push"})");
    note(have_pushed(path("instances") + own_target(), w.end_object().take(),
                     path("instances/" + percent_encode(one.name)), one.name));
  }

  /// The member that is asked has the volumes.
  [[nodiscard]] std::string own_target() const {
    const auto ours = with_.here.show("/1.0");
    if (!ours || !ours->object("environment").flag("server_clustered")) return {};
    return "&target=" + percent_encode(ours->object("environment").text("server_name"));
  }

  wishes with_;
  std::string address_;
  std::string certificate_;
  bool is_cluster_ = false;
  bool is_new_ = false;  ///< the project
  std::string home_;     ///< of its profiles
  string_map renamed_;
  std::set<std::string> volumes_;
  std::set<std::string> left_volumes_;  ///< POOL/NAME
  int failed_ = 0;
};

}  // namespace

status adopt_server(const wishes& with) {
  constexpr std::string_view scheme = "https://";
  if (!with.name.empty())
    return fail(errc::bad_request, "--name is for one instance, not for a server");
  auto all = with;
  if (with.what.starts_with(scheme))
    all.there.address = tls::canonical_address(
        with.what.substr(scheme.size(), with.what.find('/', scheme.size()) - scheme.size()));
  else
    all.there.socket =
        std::filesystem::is_directory(with.what) ? with.what + "/unix.socket" : with.what;
  return adoption(std::move(all)).run();
}

}  // namespace muster::adopt
