#include "tests/unit/state_world.hpp"

#include <functional>

using namespace muster;

namespace {

struct step {
  std::uint64_t digest;  ///< the state digest that the first release has after this step
  const char* what;
  std::function<command_body(const world&)> does;
};

project_id id_of(const world& w, const std::string& name) {
  return {w.state.by_name<project>({}, name).value_or(project{}).head.id.value};
}

template <class Row>
Row there(const world& w, const std::string& name, const std::string& in = "") {
  const auto where = in.empty() ? project_id{} : id_of(w, in);
  return w.state.by_name<Row>(where, name).value_or(Row{});
}

project a_project(const std::string& name, string_map config) {
  project p;
  p.name = name;
  p.config = std::move(config);
  return p;
}

profile a_profile_in(const world& w, const std::string& name, const std::string& in) {
  profile p;
  p.head.project = id_of(w, in);
  p.name = name;
  return p;
}

certificate a_certificate(const std::string& print, std::vector<std::string> projects) {
  certificate c;
  c.fingerprint = print;
  c.name = "who\nit is";
  c.restricted = true;
  c.projects = std::move(projects);
  return c;
}

instance a_container(const world& w, const std::string& name, const std::string& in,
                     std::uint64_t owner) {
  instance i;
  i.head.project = id_of(w, in);
  i.name = name;
  i.owner = {owner};
  i.image_fingerprint = "gone";
  i.profiles = {"default", "of a team"};
  i.config = {{"raw.lxc", "any"}, {"user.x", "a\x01"}};
  i.devices["d"] = {{"type", "gpu"}, {"pool", "fast"}, {"network", "br"}};
  return i;
}

image an_image(const world& w, const std::string& print, std::vector<member_id> where) {
  image i;
  i.head.project = id_of(w, "default");
  i.fingerprint = print;
  i.locations = std::move(where);
  return i;
}

image_alias an_alias(const world& w, const std::string& name, const std::string& of) {
  image_alias a;
  a.head.project = id_of(w, "default");
  a.name = name;
  a.target = there<image>(w, of, "default").head.id;
  return a;
}

token a_join_token(const std::string& name, std::uint64_t end) {
  auto t = join_token_for(name, "hash-" + name);
  t.expires_ms = end;
  return t;
}

template <class Row>
Row across(const std::string& name) {
  Row row;
  row.name = name;
  return row;
}

put_group group_of(const std::string& name, bool is_new, std::vector<std::string> members) {
  put_group p;
  p.value.name = name;
  p.is_new = is_new;
  p.sets_members = true;
  p.members = std::move(members);
  return p;
}

bootstrap first_start() {
  bootstrap b;
  b.uuid = "u";
  b.first = named("n1", "f1");
  b.enabled = true;
  return b;
}

set_config odd_config() {
  set_config c;
  c.changes = {{"user.odd", "a\x02"}};
  c.own_of = {1};
  c.own_changes = {{"storage.images_volume", "nowhere/none"}};
  return c;
}

template <class Row>
replace_object described(Row row, const std::string& text) {
  row.description = text;
  return {std::move(row), {}};
}

replace_object without_profiles(project p) {
  p.config["features.profiles"] = "false";
  return {std::move(p), {}};
}

// clang-format off
const std::vector<step> steps{
    {2797247432882824188U, "bootstrap", [](auto&) { return first_start(); }},
    {18031605581439414549U, "a project", [](auto&) { return create_object{a_project("p", {{"features.profiles", "true"}})}; }},
    {16381333230261913747U, "one without profiles", [](auto&) { return create_object{a_project("q", {{"features.profiles", "false"}})}; }},
    {7774805170047404097U, "an odd name", [](auto&) { return create_object{a_project("a b_c", {})}; }},
    {7307450094303870921U, "restrictions", [](auto&) { return create_object{a_project("r", {{"restricted", "true"}, {"limits.instances", "0"}})}; }},
    {16818166225250682349U, "a profile", [](auto& w) { return create_object{a_profile_in(w, "of a team", "default")}; }},
    {6630709358873452008U, "the same again", [](auto& w) { return create_object{a_profile_in(w, "of a team", "default")}; }},
    {15332987735819212872U, "in a project", [](auto& w) { return create_object{a_profile_in(w, "a/b", "p")}; }},
    {10316576562051663848U, "its text", [](auto& w) { return described(there<profile>(w, "a/b", "p"), "a\x01"); }},
    {3721108712803713176U, "no profiles any more", [](auto& w) { return without_profiles(there<project>(w, "p")); }},
    {1099617589172186049U, "a certificate", [](auto&) { return create_object{a_certificate("print", {"p", "none"})}; }},
    {7529082513708313342U, "an instance", [](auto& w) { return create_object{a_container(w, "c1", "default", 1)}; }},
    {2502298253761180865U, "in the restricted project", [](auto& w) { return create_object{a_container(w, "c2", "r", 1)}; }},
    {8863397159681879205U, "under a wrong name", [](auto& w) { return create_object{a_container(w, "c_3", "r", 1)}; }},
    {14898563938672428113U, "its text", [](auto& w) { return described(there<instance>(w, "c1", "default"), "new"); }},
    {5513723408524749755U, "it runs", [](auto& w) { return want_instance{key_of(there<instance>(w, "c2", "r")), power::running, "started"}; }},
    {11379091710474058421U, "it cannot be erased", [](auto& w) { return erase_object{key_of(there<instance>(w, "c2", "r")), {}}; }},
    {16512172815030992271U, "it is renamed", [](auto& w) { return rename_object{key_of(there<instance>(w, "c1", "default")), "c9"}; }},
    {17589170741338870556U, "a used profile is renamed", [](auto& w) { return rename_object{key_of(there<profile>(w, "of a team", "default")), "x y"}; }},
    {864757869376609946U, "and erased", [](auto& w) { return erase_object{key_of(there<profile>(w, "x y", "default")), {}}; }},
    {9752007718002290534U, "a project that is named is renamed", [](auto& w) { return rename_object{key_of(there<project>(w, "p")), "p 2"}; }},
    {17866901041979373518U, "a project with a profile stays", [](auto& w) { return erase_object{key_of(there<project>(w, "p 2")), {}}; }},
    {1317841327283878735U, "one with an instance goes", [](auto& w) { return erase_object{key_of(there<project>(w, "r")), {}}; }},
    {6693241554645812472U, "an image", [](auto& w) { return create_object{an_image(w, "short", {{1}})}; }},
    {17282270625284463114U, "its alias", [](auto& w) { return create_object{an_alias(w, "an\talias", "short")}; }},
    {17446631202370401050U, "a join token", [](auto&) { return create_object{a_join_token("n2", 900'000)}; }},
    {8430839263825604087U, "one that is over", [](auto&) { return create_object{a_join_token("n3", 500)}; }},
    {7029718351325901298U, "a join", [](auto&) { return join_member{"hash-n2", named("n2", "f2")}; }},
    {3477076375168571231U, "a join too late", [](auto&) { return join_member{"hash-n3", named("n3", "f3")}; }},
    {17881550917734041728U, "a group", [](auto&) { return group_of("g", true, {"n2"}); }},
    {1399927397808206820U, "a group under a wrong name", [](auto&) { return group_of("g/", true, {}); }},
    {12547049204331180442U, "nobody is in the default group", [](auto&) { return group_of("default", false, {}); }},
    {18402351757131914196U, "the group has no member", [](auto&) { return group_of("g", false, {}); }},
    {7888984623557475646U, "configuration", [](auto&) { return odd_config(); }},
    {16544424993312659664U, "a pool", [](auto&) { return create_object{across<storage_pool>("fast")}; }},
    {7218986459822160426U, "a used pool", [](auto& w) { return erase_object{key_of(there<storage_pool>(w, "fast")), {}}; }},
    {1884817573690997300U, "a network", [](auto&) { return create_object{across<network>("br:1")}; }},
    {9627683695199861814U, "a network that nobody uses", [](auto& w) { return erase_object{key_of(there<network>(w, "br:1")), {}}; }},
    {2434419767015112594U, "an image elsewhere", [](auto& w) { return create_object{an_image(w, "there", {{2}})}; }},
    {12038644114288140476U, "its alias", [](auto& w) { return create_object{an_alias(w, "there", "there")}; }},
    {13378542873938887070U, "an instance elsewhere", [](auto& w) { return create_object{a_container(w, "c4", "default", 2)}; }},
    {11934999945159907781U, "its member holds something", [](auto&) { return remove_member{{2}, false}; }},
    {8905867496376214783U, "its member is removed", [](auto&) { return remove_member{{2}, true}; }},
    {4138921024384256982U, "a member is renamed", [](auto&) { return rename_object{{table::member, {}, {1}}, "n one"}; }},
    {13605301272652720762U, "warning", [](auto&) { return raise_warning{"odd", {1}, {}, "why", severity::high}; }},
};
// clang-format on

}  // namespace

/// During an upgrade, members of the first release apply the same log entries as this build, so
/// both must reach the same state.
BOOST_AUTO_TEST_CASE(log_entries_in_the_format_of_the_first_release_yield_the_same_state_checksums_as_in_that_release) {
  world w;
  for (const auto& s : steps) {
    w.apply(s.does(w), {{1}, {1}, w.index + 1});
    BOOST_TEST_CONTEXT(s.what) BOOST_TEST(w.digest == s.digest);
  }
}
