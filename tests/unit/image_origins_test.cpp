#include "actors/workflows/images/image_updates.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

/// A restricted project without images of its own shares the images of the default project.
BOOST_AUTO_TEST_CASE(image_update_source_is_not_trusted_if_a_restricted_client_may_have_set_it) {
  auto w = cluster_of_one(levels::of_this_build);
  image i;
  i.head.project = {w.state.by_name<project>({}, "default")->head.id.value};
  i.origin.server = "https://images";
  BOOST_TEST(!workflows::has_restricted_source(w.state, i));
  project p;
  p.name = "dev";
  p.config = {{"restricted", "true"}, {"features.images", "false"}};
  BOOST_REQUIRE(w.apply(create_object{p}).done);
  BOOST_TEST(workflows::has_restricted_source(w.state, i));
  i.origin_is_trusted = true;
  BOOST_TEST(!workflows::has_restricted_source(w.state, i));
}
