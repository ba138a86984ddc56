#include "storage/instances/image_texts.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::instances;

BOOST_AUTO_TEST_SUITE(image_texts)

BOOST_AUTO_TEST_CASE(yaml_that_expands_exponentially_through_aliases_is_refused) {
  BOOST_TEST(metadata_as_json("a: [x, y]\n").value() == R"({"a":["x","y"]})");
  std::string yaml = "l0: &l0 [x,x,x,x,x,x,x,x,x,x]\n";
  for (int i = 1; i < 30; ++i) {  // expands to more than any memory holds
    const auto alias = "*l" + std::to_string(i - 1);
    yaml += "l" + std::to_string(i) + ": &l" + std::to_string(i) + " [" + alias;
    for (int n = 1; n < 10; ++n) yaml += "," + alias;
    yaml += "]\n";
  }
  BOOST_TEST(!metadata_as_json(yaml).ok());
}

BOOST_AUTO_TEST_CASE(template_names_cannot_escape_their_directory) {
  container c;
  c.config = {{own_templates_key, "own"}};
  for (const std::string name : {"hosts.tpl", "../../seen", "/seen", "..", "a b", ""})
    c.config[own_template_prefix + name] = "text";
  const string_map good{{"hosts.tpl", "text"}};
  BOOST_TEST((templates_of(c) == good));
}

BOOST_AUTO_TEST_SUITE_END()
