#include "tools/box/files/template_text.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::instances;

namespace {

const template_values values{
    {{"instance.name", "c1"}, {"trigger", "create"}, {"properties.default", "none"}},
    {{"user.foo", "bar"}, {"user.empty", ""}}};

std::string shown(const std::string& text) {
  const auto out = render_template(text, values);
  return out ? *out : "! " + out.error().detail;
}

}  // namespace

BOOST_AUTO_TEST_SUITE(templates)

BOOST_AUTO_TEST_CASE(values_come_to_their_places) {
  const std::pair<const char*, const char*> cases[] = {
      {"", ""},
      {"plain { } {x} %}", "plain { } {x} %}"},
      {"name: {{ instance.name }}\n", "name: c1\n"},
      {"{{instance.name}}{{ nothing }}", "c1"},
      {"{{ config_get(\"user.foo\", \"_unset_\") }}", "bar"},
      {"{{ config_get('user.no', properties.default) }}", "none"},
      {"{{ config_get(\"user.empty\", \"x\") }}", ""},
      {"a{# {{ instance.name }} #}b", "ab"},
      {"{{ instance.name|upper }} {{ nothing|default:\"x\" }} {{ \"A\"|lower|safe }}", "C1 x a"},
      {"{{ instance.name == \"c1\" }} {{ 1 != 1 }} {{ not nothing }}", "True False True"},
      {"{{ \"a \\\" }}\" }}", "! a string is not closed"},
  };
  for (const auto& [text, wanted] : cases) BOOST_TEST(shown(text) == wanted);
}

BOOST_AUTO_TEST_CASE(one_branch_is_shown) {
  const std::string text =
      "{% if trigger == \"copy\" %}1{% elif config_get(\"user.foo\", \"\") == \"bar\" and not "
      "nothing %}"
      "2{% if nothing %}x{{ no_such(1) }}{% else %}3{% endif %}{% else %}4{% endif %}5";
  BOOST_TEST(shown(text) == "235");
  BOOST_TEST(shown("{% if (nothing or trigger) && 1 %}y{% endif %}") == "y");
}

/// As images for cloud-init have them.
BOOST_AUTO_TEST_CASE(spaces_go_where_a_minus_says_so) {
  BOOST_TEST(shown("a {{- instance.name -}} \n b {{ instance.name }} c") == "ac1b c1 c");
  BOOST_TEST(shown("a \n{%- if nothing -%} x {%- else %} y {%- endif %}\n") == "a y\n");
  BOOST_TEST(shown("{{- instance.name -}}{ }") == "c1{ }");
  const std::string user_data =
      "{%- if config_get(\"cloud-init.user-data\", properties.default) == properties.default -%}\n"
      "{{ config_get(\"user.user-data\", properties.default) }}\n{%- else -%}\n"
      "{{- config_get(\"cloud-init.user-data\", properties.default) }}\n{%- endif %}\n";
  BOOST_TEST(shown(user_data) == "none\n");
  const template_values with{{{"properties.default", "none"}},
                             {{"cloud-init.user-data", "#cloud-config\npackages: [jq]\n"}}};
  BOOST_TEST(*render_template(user_data, with) == "#cloud-config\npackages: [jq]\n");
}

/// What a real one could do with files, and what is cut.
BOOST_AUTO_TEST_CASE(nothing_else_is_understood) {
  for (const char* bad :
       {"{% include \"/etc/shadow\" %}", "{% extends \"/etc/shadow\" %}", "{% import \"/x\" a %}",
        "{% ssi \"/etc/shadow\" %}", "{% for x in y %}", "{% if 1 %}", "{% endif %}", "{{ x",
        "{% if", "{{ open(\"/etc/shadow\") }}", "{{ x|ssi }}", "{{ a b }}", "{{ (a }}", "{{ }}",
        "{{ config_get(\"a\") }}", "{{ config_get(\"a\" \"b\") }}", "{% if a b %}{% endif %}"})
    BOOST_CHECK_MESSAGE(!render_template(bad, values), bad);
}

BOOST_AUTO_TEST_CASE(what_is_deep_or_long_ends) {
  std::string deep = "{{ ";
  for (int i = 0; i < 100'000; ++i) deep += "(";
  BOOST_TEST(!render_template(deep + " }}", values).ok());
  std::string nots = "{{ ";
  for (int i = 0; i < 100'000; ++i) nots += "not ";
  BOOST_TEST(!render_template(nots + "1 }}", values).ok());
  std::string ifs;
  for (int i = 0; i < 1000; ++i) ifs += "{% if 1 %}";
  BOOST_TEST(!render_template(ifs, values).ok());
  const template_values large{{{"x", std::string(1 << 20, 'x')}}, {}};
  std::string many;
  for (int i = 0; i < 100; ++i) many += "{{ x }}";
  BOOST_CHECK(render_template(many, large).error().code == errc::too_large);
}

BOOST_AUTO_TEST_SUITE_END()
