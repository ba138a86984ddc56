#include "actors/state/restrictions/restrictions.hpp"

#include "schemas/codec/levels.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

project_id a_project(world& w, string_map config) {
  project p;
  p.name = "p" + std::to_string(w.index);
  p.config = std::move(config);
  p.config["features.profiles"] = "true";
  const auto made = w.apply(create_object{p});
  BOOST_REQUIRE_MESSAGE(made.done, made.why.detail);
  return {made.id.value};
}

instance an_instance(project_id where, const std::string& name, string_map config,
                     device_map devices = {}, std::vector<std::string> profiles = {}) {
  instance i;
  i.head.project = where;
  i.name = name;
  i.owner = {1};
  i.config = std::move(config);
  i.devices = std::move(devices);
  i.profiles = std::move(profiles);
  return i;
}

status outcome_of(const outcome& o) { return o.done ? ok() : status(o.why); }

world up_to_date() {
  auto w = cluster_of_one();
  BOOST_REQUIRE(w.apply(raise_level{levels::of_this_build}).done);
  return w;
}

instance_snapshot a_snapshot(const instance& of, const std::string& name) {
  instance_snapshot s;
  s.head.project = {of.head.id.value};
  s.home = of.head.project;
  s.name = name;
  s.was = of;
  return s;
}

/// Whether an instance becomes what a snapshot has of it.
outcome restore(world& w, const instance& now, instance then) {
  then.head = now.head;
  const auto kept = w.apply(create_object{a_snapshot(then, "s" + std::to_string(w.index))});
  BOOST_REQUIRE_MESSAGE(kept.done, kept.why.detail);
  return w.apply(restore_instance{key_of(now), now.generation, kept.id, "tree-x"});
}

/// Each way in which a configuration comes to an instance; whether one let it pass.
constexpr std::size_t every_way = 8;
std::vector<std::string> ways_that_let_pass(const string_map& project_config,
                                            const string_map& config, const device_map& devices) {
  std::vector<std::string> passed;
  {
    auto w = up_to_date();
    const auto p = a_project(w, project_config);
    if (w.apply(create_object{an_instance(p, "c1", config, devices)}).done)
      passed.emplace_back("create");
  }
  {
    auto w = up_to_date();
    const auto p = a_project(w, project_config);
    const auto made = w.apply(create_object{an_instance(p, "c1", {})});
    auto next = an_instance(p, "c1", config, devices);
    next.head.id = made.id;
    if (w.apply(replace_object{next, {}}).done) passed.emplace_back("update");
  }
  {
    auto w = cluster_of_one();
    const auto p = a_project(w, project_config);
    profile bad;
    bad.head.project = p;
    bad.name = "bad";
    bad.config = config;
    bad.devices = devices;
    BOOST_REQUIRE(w.apply(create_object{bad}).done);  // as older builds have let it be
    BOOST_REQUIRE(w.apply(raise_level{levels::of_this_build}).done);
    if (w.apply(create_object{an_instance(p, "c1", {}, {}, {"bad"})}).done)
      passed.emplace_back("create with a profile");
    const auto made = w.apply(create_object{an_instance(p, "c2", {})});
    auto next = an_instance(p, "c2", {}, {}, {"bad"});
    next.head.id = made.id;
    if (w.apply(replace_object{next, {}}).done) passed.emplace_back("a profile is added");
  }
  {
    auto w = up_to_date();
    const auto p = a_project(w, project_config);
    profile mine;
    mine.head.project = p;
    mine.name = "mine";
    const auto made = w.apply(create_object{mine});
    BOOST_REQUIRE(w.apply(create_object{an_instance(p, "c1", {}, {}, {"mine"})}).done);
    mine.head.id = made.id;
    mine.config = config;
    mine.devices = devices;
    if (w.apply(replace_object{mine, {}}).done) passed.emplace_back("the profile is changed");
  }
  {
    auto w = up_to_date();
    const auto p = a_project(w, {});
    BOOST_REQUIRE(w.apply(create_object{an_instance(p, "c1", config, devices)}).done);
    auto row = *w.state.row<project>({}, {p.value});
    for (const auto& [key, value] : project_config) row.config[key] = value;
    if (w.apply(replace_object{row, {}}).done) passed.emplace_back("the project is restricted");
  }
  {
    auto w = up_to_date();
    auto bounds = project_config;
    bounds["restricted.snapshots"] = "allow";
    const auto p = a_project(w, bounds);
    const auto made = w.apply(create_object{an_instance(p, "c1", {})});
    const auto now = *w.state.row<instance>(p, made.id);
    if (restore(w, now, an_instance(p, "c1", config, devices)).done)
      passed.emplace_back("a snapshot is restored");
  }
  {
    auto w = up_to_date();
    const auto free = a_project(w, {});
    const auto p = a_project(w, project_config);
    const auto made = w.apply(create_object{an_instance(free, "c1", config, devices)});
    const row_key key{table::instance, free, made.id};
    BOOST_REQUIRE(w.apply(report_instance{key, 1, instance_status::stopped, ""}).done);
    auto next = *w.state.row<instance>(free, made.id);
    next.head.project = p;
    if (w.apply(remake_object{key, next.head.modified, next}).done)
      passed.emplace_back("it comes from another project");
  }
  return passed;
}

const string_map restricted{{"restricted", "true"}};

string_map with(string_map config, const std::string& key, const std::string& value) {
  config[key] = value;
  return config;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(restrictions)

BOOST_AUTO_TEST_CASE(profiles_fit_also_while_nobody_uses_them) {
  auto w = up_to_date();
  const auto bounded = a_project(w, restricted);
  const auto free = a_project(w, {});
  profile nested;
  nested.name = "nested";
  nested.config = {{"security.nesting", "true"}};
  nested.head.project = bounded;
  const auto refused = w.apply(create_object{nested});
  BOOST_TEST(!refused.done);
  BOOST_TEST(refused.why.detail.find("on profile \"nested\"") != std::string::npos);
  nested.head.project = free;
  BOOST_TEST(w.apply(create_object{nested}).done);
  auto next = *w.state.row<project>({}, {free.value});
  next.config["restricted"] = "true";
  BOOST_TEST(w.apply(replace_object{next, {}}).done);  // what is there stays
}

BOOST_AUTO_TEST_CASE(what_is_restricted_comes_in_by_no_way) {
  const std::vector<std::string> none;
  for (const auto* value : {"true", "1", "YES", "on"})
    BOOST_TEST(ways_that_let_pass(restricted, {{"security.privileged", value}}, {}) == none);
  // CVE-2026-34177: what is not listed may not be set, also what comes later.
  for (const auto* key :
       {"raw.lxc", "raw.idmap", "raw.apparmor", "security.nesting", "linux.kernel_modules", "x"})
    BOOST_TEST(ways_that_let_pass(restricted, {{key, "1"}}, {}) == none);
  for (const string_map& device :
       {string_map{{"type", "nic"}, {"nictype", "physical"}, {"parent", "eth0"}},
        {{"type", "nic"}, {"network", "br0"}, {"nictype", "bridged"}, {"parent", "outside"}},
        {{"type", "nic"}, {"network", "br0"}, {"parent", "outside"}},
        {{"type", "nic"}, {"nictype", "p2p"}},
        {{"type", "disk"}, {"path", "/mnt"}, {"source", "/"}},
        {{"type", "unix-char"}, {"path", "/dev/kmsg"}},
        {{"type", "proxy"}}})
    BOOST_TEST(ways_that_let_pass(restricted, {}, {{"d", device}}) == none);
}

/// Its root would make files of the server's root.
BOOST_AUTO_TEST_CASE(folders_of_the_server_are_those_that_are_named_and_not_shifted) {
  const auto paths = with(with(restricted, "restricted.devices.disk", "allow"),
                          "restricted.devices.disk.paths", "/srv/a");
  const auto disk = [](const char* source, const char* shift) {
    return device_map{
        {"d", {{"type", "disk"}, {"path", "/mnt"}, {"source", source}, {"shift", shift}}}};
  };
  BOOST_TEST(ways_that_let_pass(paths, {}, disk("/srv/a/b", "")).size() == every_way);
  for (const auto& bad : {disk("/srv/a/b", "true"), disk("/srv/b", ""), disk("/", "")})
    BOOST_TEST(ways_that_let_pass(paths, {}, bad) == std::vector<std::string>{});
  const auto all = with(paths, "restricted.devices.disk.paths", "/");
  BOOST_TEST(ways_that_let_pass(all, {}, disk("/srv/b", "")).size() == every_way);
  const auto none = with(paths, "restricted.devices.disk.paths", "");
  for (const auto& [config, bad] :
       {std::pair{all, disk("/srv/b", "true")}, {none, disk("/srv/b", "")}})
    BOOST_TEST(ways_that_let_pass(config, {}, bad) == std::vector<std::string>{});
}

BOOST_AUTO_TEST_CASE(the_server_waits_for_those_that_may_ask_for_it) {
  project p;
  BOOST_TEST(state::may_hold_back(p));
  p.config = restricted;
  BOOST_TEST(!state::may_hold_back(p));
  p.config["restricted.containers.lowlevel"] = "allow";
  BOOST_TEST(state::may_hold_back(p));
}

/// Of an older build, or from before the project had restrictions.
BOOST_AUTO_TEST_CASE(what_is_there_blocks_no_other_change) {
  auto w = cluster_of_one();
  BOOST_REQUIRE(w.apply(raise_level{levels::third - 1}).done);
  const auto p = a_project(w, restricted);
  const device_map old{{"d", {{"type", "nic"}, {"network", "br0"}, {"parent", "outside"}}}};
  const auto made = w.apply(create_object{an_instance(p, "c1", {}, old)});
  BOOST_REQUIRE(made.done);
  BOOST_REQUIRE(w.apply(raise_level{levels::third}).done);
  auto row = *w.state.row<instance>(p, made.id);
  row.config["user.x"] = "1";
  BOOST_TEST(outcome_of(w.apply(replace_object{row, {}})).ok());
  auto in = *w.state.row<project>({}, {p.value});
  in.config["user.x"] = "1";
  BOOST_TEST(outcome_of(w.apply(replace_object{in, {}})).ok());
  row.devices["d"]["parent"] = "another";
  BOOST_TEST(!w.apply(replace_object{row, {}}).done);
  BOOST_TEST(!w.apply(create_object{an_instance(p, "c2", {}, old)}).done);
}

/// CVE-2026-62313: what is not said is what is forbidden.
BOOST_AUTO_TEST_CASE(a_restriction_that_is_absent_or_empty_forbids) {
  const std::vector<std::string> none;
  const string_map privileged{{"security.privileged", "true"}};
  for (const auto* value : {"", "unprivileged", "isolated"})
    BOOST_TEST(ways_that_let_pass(with(restricted, "restricted.containers.privilege", value),
                                  privileged, {}) == none);
  BOOST_TEST(ways_that_let_pass({{"restricted", "1"}}, privileged, {}) == none);
  const std::size_t all = every_way;
  BOOST_TEST(ways_that_let_pass({}, privileged, {}).size() == all);
  BOOST_TEST(ways_that_let_pass({{"restricted", "false"}}, privileged, {}).size() == all);
  BOOST_TEST(ways_that_let_pass(with(restricted, "restricted.containers.privilege", "allow"),
                                privileged, {})
                 .size() == all);
}

BOOST_AUTO_TEST_CASE(containers_with_ids_of_their_own) {
  const auto apart = with(restricted, "restricted.containers.privilege", "isolated");
  const string_map own{{"security.idmap.isolated", "true"}};
  const string_map shared{{"security.idmap.isolated", "false"}};
  BOOST_TEST(ways_that_let_pass(restricted, own, {}).size() == every_way);
  BOOST_TEST(ways_that_let_pass(restricted, shared, {}).size() == every_way);
  BOOST_TEST(ways_that_let_pass(apart, own, {}).size() == every_way);
  BOOST_TEST(ways_that_let_pass(apart, shared, {}) == std::vector<std::string>{});
  for (const auto* key : {"security.idmap.base", "security.idmap.size"})
    BOOST_TEST(ways_that_let_pass(restricted, {{key, "1"}}, {}) == std::vector<std::string>{});
}

BOOST_AUTO_TEST_CASE(a_restriction_allows_its_keys_and_no_others) {
  const std::vector<std::string> none;
  const auto paths = with(with(restricted, "restricted.devices.disk", "allow"),
                          "restricted.devices.disk.paths", "/");
  string_map disk{{"type", "disk"}, {"source", "/dev/a"}, {"path", "/a"}};
  BOOST_TEST(ways_that_let_pass(paths, {}, {{"d", disk}}).size() == every_way);
  disk["raw.mount.options"] = "noatime";
  BOOST_TEST(ways_that_let_pass(paths, {}, {{"d", disk}}) == none);
  const auto characters = with(restricted, "restricted.devices.unix-char", "allow");
  for (const char* type : {"unix-char", "unix-block"})
    BOOST_TEST(
        ways_that_let_pass(characters, {}, {{"d", {{"type", type}, {"path", "/dev/a"}}}}).size() ==
        (std::string(type) == "unix-char" ? every_way : 0U));
  const string_map raw{{"raw.lxc", "lxc.cap.drop = mknod"}};
  const string_map nested{{"security.nesting", "true"}};
  const auto low = with(restricted, "restricted.containers.lowlevel", "allow");
  const auto nesting = with(restricted, "restricted.containers.nesting", "allow");
  BOOST_TEST(ways_that_let_pass(low, raw, {}).size() == every_way);
  BOOST_TEST(ways_that_let_pass(low, nested, {}) == none);
  BOOST_TEST(ways_that_let_pass(low, {{"raw.idmap", "both 1000 1000"}}, {}).size() == every_way);
  BOOST_TEST(ways_that_let_pass(restricted, {{"raw.idmap", "both 1000 1000"}}, {}) == none);
  BOOST_TEST(ways_that_let_pass(nesting, nested, {}).size() == every_way);
  BOOST_TEST(ways_that_let_pass(nesting, raw, {}) == none);
}

/// Trusts a client without restrictions and returns its fingerprint.
static std::string add_administrator(world& w) {
  certificate whole;
  whole.fingerprint = std::string(64, 'b');
  BOOST_REQUIRE(w.apply(create_object{whole}).done);
  return whole.fingerprint;
}

BOOST_AUTO_TEST_CASE(lines_for_liblxc_are_set_by_who_has_all_rights) {
  auto w = up_to_date();
  certificate bounded;
  bounded.fingerprint = std::string(64, 'a');
  bounded.restricted = true;
  bounded.projects = {"default"};
  BOOST_REQUIRE(w.apply(create_object{bounded}).done);
  const auto as = [&](const std::string& who, command_body body) {
    return w.apply(std::move(body), {}, {who, "tls", "@"});
  };
  auto one = an_instance(a_project(w, {}), "c1", {{"raw.lxc", "lxc.cap.drop = mknod"}});
  BOOST_TEST((as(bounded.fingerprint, create_object{one}).why.code == errc::forbidden));
  BOOST_TEST((as("unknown", create_object{one}).why.code == errc::forbidden));
  const auto made = as(add_administrator(w), create_object{one});
  BOOST_REQUIRE_MESSAGE(made.done, made.why.detail);
  one.head.id = made.id;
  one.description = "what was set stays";
  BOOST_TEST(as(bounded.fingerprint, replace_object{one, {}}).done);
  one.config["raw.lxc"] = "lxc.cap.drop =";
  BOOST_TEST(!as(bounded.fingerprint, replace_object{one, {}}).done);
}

BOOST_AUTO_TEST_CASE(how_long_the_server_waits_is_set_by_who_has_all_rights) {
  auto w = up_to_date();
  certificate bounded;
  bounded.fingerprint = std::string(64, 'a');
  bounded.restricted = true;
  BOOST_REQUIRE(w.apply(create_object{bounded}).done);
  const string_map slow{{"boot.host_shutdown_timeout", "60"}};
  const auto create = [&](const string_map& in, const std::string& who) {
    return w.apply(create_object{an_instance(a_project(w, in), "c1", slow)}, {}, {who, "tls", "@"})
        .done;
  };
  BOOST_TEST(!create(restricted, bounded.fingerprint));
  BOOST_TEST(!create(restricted, "unknown"));
  BOOST_TEST(create(restricted, add_administrator(w)));
  BOOST_TEST(create({}, bounded.fingerprint));
  BOOST_TEST(
      create(with(restricted, "restricted.containers.lowlevel", "allow"), bounded.fingerprint));
}

BOOST_AUTO_TEST_CASE(snapshots_come_along_where_they_could_be_made) {
  auto w = up_to_date();
  certificate bounded;
  bounded.fingerprint = std::string(64, 'a');
  bounded.restricted = true;
  BOOST_REQUIRE(w.apply(create_object{bounded}).done);
  const auto import = [&](const string_map& in, std::vector<std::string> names, string_map config) {
    const auto p = a_project(w, in);
    std::vector<object> kept;
    for (const auto& name : names)
      kept.emplace_back(a_snapshot(an_instance(p, "c1", config), name));
    const auto made =
        w.apply(remake_object{{table::instance, p, {}}, {}, an_instance(p, "c1", {}), true, kept},
                {}, {bounded.fingerprint, "tls", "@"});
    return made.done ? std::nullopt : std::optional(made.why.code);
  };
  const auto allowed = with(restricted, "restricted.snapshots", "allow");
  BOOST_TEST((import(allowed, {"s0", "s1"}, {{"user.x", "1"}}) == std::nullopt));
  BOOST_TEST((import(restricted, {"s0"}, {}) == errc::forbidden));
  BOOST_TEST((import(restricted, {}, {}) == std::nullopt));
  BOOST_TEST((import({}, {"s0", "s0"}, {}) == errc::conflict));
  BOOST_TEST((import({}, {"../s0"}, {}) == errc::bad_request));
  BOOST_TEST((import({}, {"s0"}, {{"linux.sysctl.net.x", "1\n2"}}) == errc::bad_request));
  BOOST_TEST((import({}, {"s0"}, {{"raw.lxc", "lxc.pty.max = 9"}}) == errc::forbidden));
}

BOOST_AUTO_TEST_CASE(what_is_free_stays_free) {
  const device_map devices{{"root", {{"type", "disk"}, {"path", "/"}, {"pool", "p"}}},
                           {"eth0", {{"type", "nic"}, {"network", "br0"}}}};
  BOOST_TEST(ways_that_let_pass(restricted,
                                {{"limits.cpu", "2"},
                                 {"user.x", "y"},
                                 {"environment.A", "1"},
                                 {"security.privileged", "false"}},
                                devices)
                 .size() == every_way);
  const std::vector<std::string> none;
  BOOST_TEST(ways_that_let_pass(with(restricted, "restricted.devices.nic", "block"), {}, devices) ==
             none);
  BOOST_TEST(ways_that_let_pass(with(restricted, "restricted.networks.access", "br1"), {},
                                devices) == none);
  BOOST_TEST(
      ways_that_let_pass(with(restricted, "restricted.networks.access", "br1,br0"), {}, devices)
          .size() == every_way);
}

BOOST_AUTO_TEST_CASE(instances_are_counted) {
  auto w = up_to_date();
  const auto p = a_project(w, {{"limits.containers", "2"}});
  const auto create = [&](const std::string& name) {
    return outcome_of(w.apply(create_object{an_instance(p, name, {})}));
  };
  BOOST_TEST(create("c1").ok());
  BOOST_TEST(create("c2").ok());
  const auto third = create("c3");
  BOOST_REQUIRE(!third.ok());
  const auto name = w.state.row<project>({}, {p.value})->name;
  BOOST_TEST(third.error().detail ==
             "Reached maximum number of instances of type \"container\" in project \"" + name +
                 "\"");
  auto row = *w.state.row<project>({}, {p.value});
  row.config["limits.containers"] = "1";
  BOOST_TEST(!w.apply(replace_object{row, {}}).done);
  row.config["limits.containers"] = "3";
  BOOST_TEST(w.apply(replace_object{row, {}}).done);
  BOOST_TEST(create("c3").ok());
}

BOOST_AUTO_TEST_CASE(limits_are_summed_over_instances) {
  auto w = up_to_date();
  const auto p = a_project(w, {{"limits.memory", "3GiB"}, {"limits.cpu", "4"}});
  const auto create = [&](const std::string& name, const char* memory, const char* cpu) {
    return w.apply(
        create_object{an_instance(p, name, {{"limits.memory", memory}, {"limits.cpu", cpu}})});
  };
  BOOST_TEST(!w.apply(create_object{an_instance(p, "none", {})}).done);
  BOOST_TEST(!create("share", "10%", "1").done);
  const auto first = create("c1", "1GiB", "2");
  BOOST_TEST(first.done);
  BOOST_TEST(!create("c2", "2049MiB", "1").done);
  BOOST_TEST(!create("c2", "1GiB", "3").done);
  BOOST_TEST(!create("c2", "17179869183GiB", "1").done);
  BOOST_TEST(create("c2", "2GiB", "2").done);
  auto grown = an_instance(p, "c1", {{"limits.memory", "1025MiB"}, {"limits.cpu", "2"}});
  grown.head.id = first.id;
  BOOST_TEST(!w.apply(replace_object{grown, {}}).done);
  grown.config["limits.memory"] = "512MiB";
  BOOST_TEST(w.apply(replace_object{grown, {}}).done);
  grown.config.erase("limits.memory");
  BOOST_TEST(!w.apply(replace_object{grown, {}}).done);
}

BOOST_AUTO_TEST_CASE(disks_are_summed_in_all_and_by_pool) {
  auto w = up_to_date();
  const auto p = a_project(w, {{"limits.disk", "30GiB"},
                               {"limits.disk.pool.fast", "10GiB"},
                               {"limits.disk.pool.barred", "0"}});
  const auto create = [&](const std::string& name, const char* pool, const char* size) {
    device_map devices{{"root", {{"type", "disk"}, {"path", "/"}, {"pool", pool}}}};
    if (*size) devices["root"]["size"] = size;
    return w.apply(create_object{an_instance(p, name, {}, devices)}).done;
  };
  BOOST_TEST(!create("c1", "slow", ""));
  BOOST_TEST(create("c1", "fast", "10GiB"));
  BOOST_TEST(!create("c2", "fast", "1MiB"));
  BOOST_TEST(!create("c2", "barred", "1MiB"));
  BOOST_TEST(create("c2", "slow", "20GiB"));
  BOOST_TEST(!create("c3", "slow", "1MiB"));
}

/// Members of the first release must come to the same.
BOOST_AUTO_TEST_CASE(restrictions_hold_from_the_second_format_on) {
  auto w = cluster_of_one(levels::first);
  auto p = *w.state.by_name<project>({}, "default");
  p.config["restricted"] = "true";
  BOOST_REQUIRE(w.apply(replace_object{p, {}}).done);
  const auto nests = [&](const std::string& name) {
    auto i = an_instance(w, name);
    i.config["security.nesting"] = "true";
    return w.apply(create_object{i}).done;
  };
  BOOST_TEST(nests("c1"));
  BOOST_REQUIRE(w.apply(raise_level{levels::second}).done);
  BOOST_TEST(!nests("c2"));
  p.config["restricted.containers.nesting"] = "allow";
  BOOST_REQUIRE(w.apply(replace_object{p, {}}).done);
  BOOST_TEST(nests("c2"));
}

BOOST_AUTO_TEST_SUITE_END()
