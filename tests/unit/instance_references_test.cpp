#include "schemas/codec/levels.hpp"
#include "schemas/relations/identities.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

/// A cluster with the projects "red" and "blue", a storage pool, and two bridges, of which only br0
/// provides DNS names.
struct shared_world : world {
  project_id red;
  project_id blue;
  object_id pool;

  shared_world() : world(cluster_of_one()) {
    must(raise_level{levels::of_this_build});
    red = {must(create_object{in("red")}).value};
    blue = {must(create_object{in("blue")}).value};
    for (const char* name : {"br0", "br1"}) {
      network n;
      n.name = name;
      n.type = "bridge";
      n.config["ipv4.address"] = "10.0.0.1/24";
      if (n.name == "br1") n.config["dns.mode"] = "none";
      must(create_object{n});
    }
    storage_pool p;
    p.name = "fast";
    p.driver = "dir";
    pool = must(create_object{p});
  }

  static project in(const char* name) {
    project p;
    p.name = name;
    p.config["features.profiles"] = p.config["features.storage.volumes"] = "true";
    return p;
  }
  object_id must(command_body body) {
    const auto made = apply(std::move(body));
    BOOST_REQUIRE_MESSAGE(made.done, made.why.detail);
    return made.id;
  }
  /// Tries to create an instance. Returns the reason for a refusal, or an empty string on success.
  std::string create(project_id where, const std::string& name, device_map devices,
                     std::vector<std::string> profiles = {}) {
    return apply(create_object{made_up(where, name, std::move(devices), std::move(profiles))})
        .why.detail;
  }
  static instance made_up(project_id where, const std::string& name, device_map devices,
                          std::vector<std::string> profiles = {}) {
    instance i;
    i.head.project = where;
    i.name = name;
    i.uuid = "uuid of " + name + std::to_string(where.value);
    i.owner = {1};
    i.devices = std::move(devices);
    i.profiles = std::move(profiles);
    return i;
  }
};

device_map on(const char* network, const char* hwaddr = "", const char* address = "") {
  return {{"eth0",
           {{"type", "nic"}, {"network", network}, {"hwaddr", hwaddr}, {"ipv4.address", address}}}};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(ties)

BOOST_FIXTURE_TEST_CASE(two_instances_cannot_share_a_dns_name_on_one_network, shared_world) {
  BOOST_TEST(create(red, "web", on("br0")) == "");
  BOOST_TEST(create(blue, "Web", on("br0")) ==
             "Instance DNS name \"Web\" already used on network "
             "\"br0\"");
  BOOST_TEST(create(blue, "web", on("br1")) == "");  // br1 has no DNS names
  BOOST_TEST(create(red, "other", on("br0")) == "");
  const auto other = *state.by_name<instance>(red, "other");
  auto third = made_up(blue, "third", on("br0"));
  const auto id = must(create_object{third});
  BOOST_TEST(
      (apply(rename_object{{table::instance, blue, id}, "other"}).why.code == errc::conflict));
  must(erase_object{key_of(other), {}});
  must(rename_object{{table::instance, blue, id}, "other"});
}

BOOST_FIXTURE_TEST_CASE(two_nics_cannot_share_a_mac_or_ip_address_on_one_network, shared_world) {
  BOOST_TEST(create(red, "a", on("br0", "10:66:6a:00:00:aa", "10.0.0.5")) == "");
  const std::string mac =
      "Invalid devices: Device validation failed for \"eth0\": MAC address \"10:66:6A:00:00:AA\" "
      "already defined on another NIC";
  BOOST_TEST(create(blue, "b", on("br0", "10:66:6A:00:00:AA")) == mac);
  BOOST_TEST(create(blue, "b",
                    {{"eth0",
                      {{"type", "nic"},
                       {"nictype", "bridged"},
                       {"parent", "br0"},
                       {"hwaddr", "10:66:6A:00:00:AA"}}}}) == mac);
  BOOST_TEST(create(blue, "b", on("br0", "", "10.0.0.5")) != "");
  BOOST_TEST(create(blue, "b", on("br1", "10:66:6a:00:00:aa", "10.0.0.5")) == "");
}

BOOST_FIXTURE_TEST_CASE(profile_cannot_add_a_name_or_address_that_is_in_use, shared_world) {
  profile p;
  p.head.project = blue;
  p.name = "net";
  p.head.id = must(create_object{p});
  BOOST_TEST(create(red, "a", on("br0", "10:66:6a:00:00:aa")) == "");
  BOOST_TEST(create(blue, "b", {}, {"net"}) == "");
  p.devices = on("br0", "10:66:6a:00:00:aa");
  BOOST_TEST(!apply(replace_object{p, {}}).done);
  p.devices = on("br0", "10:66:6a:00:00:bb");
  must(replace_object{p, {}});
  BOOST_TEST(create(blue, "c", {}, {"net"}) != "");
  p.devices = on("br0");
  must(replace_object{p, {}});
  BOOST_TEST(create(blue, "c", {}, {"net"}) == "");
  p.devices = on("br0", "10:66:6a:00:00:bb");
  BOOST_TEST(!apply(replace_object{p, {}}).done);  // two instances would share the MAC
}

BOOST_FIXTURE_TEST_CASE(two_instances_cannot_share_a_uuid, shared_world) {
  auto first = made_up(red, "a", {});
  must(create_object{first});
  first.name = "b";
  BOOST_TEST((apply(create_object{first}).why.code == errc::changed));
  first.uuid = "another";
  must(create_object{first});
}

BOOST_FIXTURE_TEST_CASE(instance_can_attach_only_an_existing_volume_of_its_project, shared_world) {
  const device_map data{
      {"data", {{"type", "disk"}, {"path", "/data"}, {"pool", "fast"}, {"source", "data"}}}};
  BOOST_TEST(create(red, "a", data).find("Storage volume \"data\" not found") != std::string::npos);
  volume v;
  v.head.project = red;
  v.name = "data";
  v.pool = pool;
  v.owner = {1};
  must(create_object{v});
  BOOST_TEST(create(red, "a", data) == "");
  BOOST_TEST(create(blue, "a", data) != "");  // the volume belongs to red
}

/// The instance may have moved to another pool since the snapshot.
BOOST_FIXTURE_TEST_CASE(snapshot_restore_keeps_the_instance_in_its_current_pool, shared_world) {
  const auto root = [](const char* in, const char* size) {
    return device_map{{"root", {{"type", "disk"}, {"path", "/"}, {"pool", in}, {"size", size}}}};
  };
  const auto id = must(create_object{made_up(red, "a", root("fast", "2GiB"))});
  const auto row = *state.row<instance>(red, id);
  instance_snapshot kept;
  kept.head.project = {id.value};
  kept.home = red;
  kept.name = "s0";
  kept.was = row;
  kept.was.devices = root("gone", "1GiB");
  const auto from = must(create_object{kept});
  must(restore_instance{key_of(row), row.generation, from, "tree-x"});
  BOOST_TEST((state.row<instance>(red, id)->devices == root("fast", "1GiB")));
}

/// A snapshot restore is applied completely or not at all.
BOOST_FIXTURE_TEST_CASE(snapshot_restore_with_a_taken_address_or_missing_profile_fails_and_says_why,
                        shared_world) {
  profile p;
  p.head.project = red;
  p.name = "web";
  const auto web = must(create_object{p});
  const auto id = must(create_object{made_up(red, "a", on("br0", "", "10.0.0.5"), {"web"})});
  const row_key key{table::instance, red, id};
  auto row = *state.row<instance>(red, id);
  instance_snapshot kept;
  kept.head.project = {id.value};
  kept.home = red;
  kept.name = "s0";
  kept.was = row;
  kept.was.config["volatile.evacuate.origin"] = "n9";
  kept.was.config["volatile.image.templates"] = "own";
  const auto from = must(create_object{kept});
  row.profiles.clear();
  row.devices.clear();
  row.config["volatile.placement"] = "n1";
  must(replace_object{row, {}});
  const restore_instance request{key, row.generation, from, "tree-x"};

  BOOST_TEST(create(blue, "b", on("br0", "", "10.0.0.5")) == "");
  BOOST_TEST(apply(request).why.detail.find("already defined") != std::string::npos);
  must(erase_object{key_of(*state.by_name<instance>(blue, "b")), {}});
  must(erase_object{{table::profile, red, web}, {}});
  BOOST_TEST(apply(request).why.detail == "Requested profile \"web\" doesn't exist");
  BOOST_TEST(state.row<instance>(red, id)->devices.empty());
  must(create_object{p});
  must(request);
  const auto now = *state.row<instance>(red, id);
  BOOST_TEST((now.devices == kept.was.devices && now.profiles == kept.was.profiles));
  const string_map notes{{"volatile.image.templates", "own"}, {"volatile.placement", "n1"}};
  BOOST_TEST((now.config == notes));
}

BOOST_AUTO_TEST_SUITE_END()
