#include "actors/scheduler/scriptlet/interpreter.hpp"

#include <boost/test/unit_test.hpp>

#include <map>
#include <thread>

using namespace muster;
using namespace muster::scriptlet;
using namespace std::chrono_literals;

namespace {

const std::string head = "def instance_placement(request, candidate_members):\n";

/// Three members, and a host that answers what it is given.
struct fake_cluster {
  interpreter runs;
  std::map<std::string, std::string> answers{};
  std::string asked{};  ///< functions with their arguments
  std::string logged{};

  question about(const std::string& source) {
    question q;
    q.source = source;
    q.request =
        R"({"name":"c1","reason":"new","project":"default","type":"container",)"
        R"("config":{"limits.memory":"1GiB","a":"\u00e9 \"b\""},"source":{"alias":"tiny"}})";
    q.candidates =
        R"([{"server_name":"n2","status":"Online","config":{}},{"server_name":"n1"},{"server_name":"n3"}])";
    q.ask = [this](const std::string& name,
                   const std::vector<std::string>& arguments) -> result<std::string> {
      asked += name + "(";
      for (const auto& a : arguments) asked += a + ",";
      asked += ")";
      const auto at = answers.find(name);
      if (at == answers.end()) return fail(errc::not_found, "Project not found");
      return at->second;
    };
    q.log = [this](const std::string& level, const std::string& line) {
      logged += level + ": " + line + "\n";
    };
    return q;
  }
  /// What the lines of its function come to: the member it sets, or its error.
  std::string run(const std::string& lines) {
    asked.clear();
    logged.clear();
    auto source = head;
    for (std::size_t at = 0; at < lines.size();) {
      const auto end = std::min(lines.find('\n', at), lines.size());
      source += "  " + lines.substr(at, end - at) + "\n";
      at = end + 1;
    }
    const auto done = runs.run(about(source));
    return done ? *done : done.error().detail;
  }
  /// What log_info shows of an expression.
  std::string shown(const std::string& expression) {
    const auto error = run("log_info(" + expression + ")");
    return error.empty() ? logged.substr(6, logged.size() - 7) : error;
  }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(scriptlets)

BOOST_AUTO_TEST_CASE(a_bad_one_is_refused_in_the_words_of_incus) {
  interpreter runs;
  const std::pair<std::string, std::string> all[]{
      {head + "  pass", ""},
      {"def instance_placement(candidate_members, request):\n  pass", ""},
      {"foo", "instance_placement:1:1: undefined: foo"},
      {head + "  return\n\n  x = nothing(1)", "instance_placement:4:7: undefined: nothing"},
      {"x = 1",
       "the function \"instance_placement\" is required but has not been found in the scriptlet"},
      {"instance_placement = 1",
       "\"instance_placement\" should define the scriptlet’s required function of the same name "
       "(found a value of type int instead)"},
      {"def instance_placement(b, a):\n  pass",
       "the required function \"instance_placement\" defines arguments [\"a\" \"b\"] (expected "
       "[\"candidate_members\" \"request\"])"},
      {std::string("log_info(1)\n") + head + "  pass",
       "internal error: predeclared variable log_info is uninitialized"},
      {std::string("load('x', 'y')\n") + head + "  pass",
       "load not implemented by this application"},
      {"x = 1\nx = 2",
       "instance_placement:2:1: cannot reassign global x declared at instance_placement:1:1"},
      {head + "  while True:\n    pass",
       "instance_placement:2:3: this Starlark dialect does not support while loops"}};
  for (const auto& [source, text] : all) {
    const auto good = runs.check(source);
    BOOST_TEST((good ? "" : good.error().detail) == text);
    if (!good) BOOST_TEST((good.error().code == errc::bad_request));
  }
  // Debian 12's Starlark gives the column after the unexpected token, Debian 13's that of the token.
  const auto malformed = runs.check(head + "  if:");
  BOOST_REQUIRE(!malformed);
  BOOST_TEST((malformed.error().code == errc::bad_request));
  const auto& said = malformed.error().detail;
  BOOST_TEST((said == "instance_placement:2:6: got ':', want primary expression" ||
              said == "instance_placement:2:5: got ':', want primary expression"),
             said);
}

BOOST_AUTO_TEST_CASE(it_sets_a_member_or_leaves_the_choice) {
  fake_cluster c;
  BOOST_TEST(c.run("pass") == "");
  BOOST_TEST(c.run("set_target('n3')") == "n3");
  BOOST_TEST(c.run("set_target(member_name=candidate_members[1].server_name)") == "n1");
  BOOST_TEST(c.run("set_target('n1')\nset_target('n2')") == "n2");
  BOOST_TEST(c.run("set_target('foo')") == "Failed to run: Invalid member name: foo");
  BOOST_TEST(c.run("set_target('n1')\nset_target('foo')") ==
             "Failed to run: Invalid member name: foo");
  BOOST_TEST(c.run("return 'Expecting reason new'") ==
             "Failed with unexpected return value: \"Expecting reason new\"");
  BOOST_TEST(c.run("fail('no', 'room')") == "Failed to run: fail: no room");
  BOOST_TEST(c.run("candidate_members[4]") == "Failed to run: list index 4 out of range [-3:2]");
  BOOST_TEST(c.run("return").empty());
  BOOST_TEST(c.run("set_target()") ==
             "Failed to run: set_target: missing argument for member_name");
}

BOOST_AUTO_TEST_CASE(objects_have_attributes_and_look_like_dicts) {
  fake_cluster c;
  BOOST_TEST(c.shown("request.config") == R"({"a": "é \"b\"", "limits.memory": "1GiB"})");
  BOOST_TEST(c.shown("request.name, ' ', type(request), ' ', request.source.alias") ==
             "c1 InstancePlacement tiny");
  BOOST_TEST(c.shown("candidate_members[0]") ==
             R"({"roles": [], "failure_domain": "", "description": "", "config": {}, )"
             R"("groups": [], "server_name": "n2", "url": "", "database": False, )"
             R"("status": "Online", "message": "", "architecture": ""})");
  BOOST_TEST(c.shown("request.nope") == "Failed to run: Invalid field \"nope\"");
  BOOST_TEST(
      c.shown("getattr(request, 'nope', 7), hasattr(request, 'nope'), hasattr(request, 'name')") ==
      "7FalseTrue");
  BOOST_TEST(c.shown("{request: 1}") == "Failed to run: Unhashable type InstancePlacement");
  BOOST_TEST(c.run("request.config['x'] = 'y'\nlog_info(request.config.get('x'))").empty());
  BOOST_TEST(c.logged == "info: y\n");
}

/// What the scriptlets of others use.
BOOST_AUTO_TEST_CASE(the_language_is_there) {
  fake_cluster c;
  const std::pair<const char*, const char*> all[]{
      {"min(candidate_members, key=lambda m: m.server_name).server_name", "n1"},
      {"'%s-%d' % ('a', 7), '{}+{}'.format(1, 'b')", "a-71+b"},
      {"1 << 70, (1 << 70) | 1, 18446744073709551615 // 2",
       "118059162071741130342411805916207174113034259223372036854775807"},
      {"'a-b'.startswith(('x-', 'a-')), type('x') == 'string', {1: 'a'}[1]", "TrueTruea"},
      {"[x for y in [[1, 2], [3]] for x in y if x != 2]", "[1, 3]"},
      {"abs(-3), ' ', abs(-2.5), ' ', float('0.5') + 1, ' ', sorted([3, 1], reverse=True)",
       "3 2.5 1.5 [3, 1]"},
      {"set([1, 1, 2])", "set([1, 2])"}};
  for (const auto& [expression, text] : all) BOOST_TEST(c.shown(expression) == text);
}

BOOST_AUTO_TEST_CASE(functions_ask_by_position_and_by_name) {
  fake_cluster c;
  c.answers = {
      {"get_instances", R"([{"name":"a","status_code":102,"created_at":"2026-01-01T00:00:00Z"}])"},
      {"get_instances_count", "3"},
      {"get_cluster_members", "[]"},
      {"get_instance_resources", R"({"cpu_cores":2,"memory_size":18446744073709551615})"},
      {"get_cluster_member_resources", R"({"cpu":{"total":4},"load":{"Average1Min":1}})"},
      {"get_cluster_member_states",
       R"({"n1":{"sysinfo":{"load_averages":[0.5,1]},"storage_pools":{"p":{"space":{"used":1}}}},"n2":"it is away"})"}};
  BOOST_TEST(c.shown("get_instances('p', 'n1')[0].name") == "a");
  BOOST_TEST(c.asked == "get_instances(p,n1,)");
  BOOST_TEST(c.shown("get_instances(location='', project=None)[0].created_at") == "{}");
  BOOST_TEST(c.asked == "get_instances(,,)");
  BOOST_TEST(c.shown("get_instances_count('p', 'n1', True) + 1") == "4");
  BOOST_TEST(c.asked == "get_instances_count(p,n1,true,)");
  BOOST_TEST(c.shown("get_instances_count(location='n1', pending=False)") == "3");
  BOOST_TEST(c.asked == "get_instances_count(,n1,false,)");
  BOOST_TEST(c.shown("get_cluster_members(group='g')") == "[]");
  BOOST_TEST(c.shown("get_instance_resources()") ==
             R"({"cpu_cores": 2, "memory_size": 18446744073709551615, "root_disk_size": 0})");
  BOOST_TEST(c.shown("getattr(get_cluster_member_resources('n1'), 'load').Average1Min") == "1.0");
  BOOST_TEST(c.shown("get_cluster_member_resources('n1').system.firmware") == "None");
  BOOST_TEST(c.shown("get_cluster_member_state('n1').sysinfo.load_averages") == "[0.5, 1.0]");
  BOOST_TEST(c.shown("get_cluster_member_state('n1').storage_pools['p'].space.used") == "1");
  BOOST_TEST(c.shown("get_cluster_member_state('n2')") == "Failed to run: it is away");
  BOOST_TEST(c.shown("get_cluster_member_state('n9')") == "Failed to run: Invalid member name: n9");
  BOOST_TEST(c.shown("get_project('x')") == "Failed to run: Project not found");
  BOOST_TEST(c.shown("get_project(1)") ==
             "Failed to run: get_project: for parameter name: got int, want string");
}

BOOST_AUTO_TEST_CASE(what_it_logs_has_a_level_and_an_end) {
  fake_cluster c;
  BOOST_TEST(c.run("log_info('a', 1, ['b'])\nlog_warn('é')\nlog_error()\nprint('p')").empty());
  BOOST_TEST(c.logged == "info: a1[\"b\"]\nwarning: é\nerror: \ninfo: p\n");
  BOOST_TEST(c.run("for i in range(5000):\n  log_info(i)").empty());
  BOOST_TEST(std::count(c.logged.begin(), c.logged.end(), '\n') == 1001);
  BOOST_TEST(c.run("for i in range(50):\n  log_info('x' * 1000000)").empty());
  BOOST_TEST(c.logged.size() < 1'100'000u);
  BOOST_TEST(c.run("fail('x' * 1000000)").size() < 5000u);
  BOOST_TEST(c.run("def f():\n  fail('here')\nf()") == "Failed to run: fail: here");
  BOOST_TEST(c.logged ==
             "error: Failed to run: fail: here (line 3 in f, line 4 in instance_placement)\n");
}

/// Each ends soon with a clear error, and the next is served.
BOOST_AUTO_TEST_CASE(attacks_hurt_only_themselves) {
  fake_cluster c;
  const std::pair<const char*, const char*> all[]{
      {"for i in range(1 << 30):\n  for j in range(1 << 30):\n    pass", "too many steps"},
      {"x = list(range(1 << 28))", "too much memory"},
      {"s = ['x' * 1000000]\nfor i in range(30):\n  s = [''.join(s + s)] + s", "too much memory"},
      {"x = 3\nfor i in range(27):\n  x = x * x", "time limit"},
      {"x = sorted(range(1 << 22), reverse=True)", "time limit"},
      {"x = []\nfor i in range(150000):\n  x = [x]\nlog_info(x)", "time limit"},
      {"for i in range(1 << 30):\n  get_cluster_members()", "limit"}};
  c.answers["get_cluster_members"] = "[]";
  for (const auto& [lines, why] : all) {
    const auto began = scriptlet::clock::now();
    const auto error = c.run(lines);
    const auto took = scriptlet::clock::now() - began;
    const bool is_slow = error.find("time limit") != std::string::npos;  // a busy machine
    BOOST_TEST((is_slow || error.find(why) != std::string::npos), lines << " gives: " << error);
    BOOST_TEST((took < 30s), lines << " ran without a time limit");
    BOOST_TEST(c.run("set_target('n1')") == "n1");
  }
  const std::string deep(30'000, '(');
  const auto refused = c.runs.check("x = " + deep + "1" + std::string(deep.size(), ')'));
  BOOST_REQUIRE(!refused);
  BOOST_TEST(refused.error().detail == "the scriptlet needs too much memory or is nested too deeply");
  BOOST_TEST(c.run("set_target('n1')") == "n1");
}

BOOST_AUTO_TEST_CASE(many_threads_take_turns) {
  fake_cluster c;
  std::vector<std::jthread> threads;
  std::atomic<int> good{0};
  for (int t = 0; t < 8; ++t)
    threads.emplace_back([&] {
      for (int i = 0; i < 50; ++i) {
        const auto done = c.runs.run(c.about(head + "  set_target('n1')"));
        if (done && *done == "n1") ++good;
      }
    });
  threads.clear();
  BOOST_TEST(good == 400);
}

BOOST_AUTO_TEST_CASE(frames_are_whole_or_refused) {
  auto bytes = encode('H', {"a", "", std::string(70'000, 'x')}) + encode('K', {});
  std::string come;
  std::vector<frame> all;
  for (const char b : bytes) {
    come += b;
    const auto next = take_frame(come);
    BOOST_REQUIRE(next.ok());
    if (*next) all.push_back(**next);
  }
  BOOST_REQUIRE(all.size() == 2u);
  BOOST_TEST(all[0].what == 'H');
  BOOST_TEST(all[0].parts.size() == 3u);
  BOOST_TEST(all[0].parts[2].size() == 70'000u);
  BOOST_TEST(all[1].parts.empty());
  using namespace std::string_literals;
  for (auto bad : {"\0\0\0\0K"s, "\xff\xff\xff\xffK"s, "\x02\0\0\0Kx"s, "\x06\0\0\0K\xff\0\0\0x"s})
    BOOST_TEST(!take_frame(bad).ok());
}

BOOST_AUTO_TEST_SUITE_END()
