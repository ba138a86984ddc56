#include "actors/state/restrictions/image_usage.hpp"

#include "actors/state/restrictions/restrictions.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/projects.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

namespace {

/// A restricted project that stores its own images, and has a disk limit of 100 bytes.
struct limited_project {
  world w;
  project_id id;

  explicit limited_project(std::uint32_t level = levels::of_this_build) : w(cluster_of_one(level)) {
    project p;
    p.name = "tenant";
    p.config = {{"restricted", "true"}, {"features.images", "true"}, {"limits.disk", "100"}};
    id = {w.apply(create_object{p}).id.value};
  }
  [[nodiscard]] project row() const { return w.state.all<project>().back(); }
  [[nodiscard]] std::uint64_t used() const {
    return *state::used_of(w.state, row(), "limits.disk");
  }
  [[nodiscard]] image image_of(char digit, std::uint64_t unpacked_bytes) const {
    image i;
    i.head.project = id;
    i.fingerprint = std::string(64, digit);
    i.size_bytes = 10;
    i.unpacked_bytes = unpacked_bytes;
    return i;
  }
  outcome add_instance(const std::string& name, char digit, const std::string& size,
                       const string_map& config = {}) {
    instance i;
    i.head.project = id;
    i.name = name;
    i.owner = {1};
    i.image_fingerprint = std::string(64, digit);
    i.config = config;
    i.devices = {{"root", {{"type", "disk"}, {"path", "/"}, {"pool", "default"}, {"size", size}}}};
    return w.apply(create_object{i});
  }
  bool resize(object_id of, const std::string& size) {
    auto i = std::get<instance>(*w.state.get({table::instance, id, of}));
    i.devices["root"]["size"] = size;
    return w.apply(replace_object{i, {}}).done;
  }
  bool erase(table where, object_id of) { return w.apply(erase_object{{where, id, of}, {}}).done; }
};

}  // namespace

BOOST_AUTO_TEST_SUITE(image_usage)

BOOST_AUTO_TEST_CASE(image_counts_once_and_also_after_its_deletion) {
  limited_project p;
  const auto added = p.w.apply(create_object{p.image_of('a', 60)});
  const auto first = p.add_instance("c1", 'a', "10");
  const auto second = p.add_instance("c2", 'a', "10");
  BOOST_TEST(p.used() == 80U);
  BOOST_TEST(!p.add_instance("c3", 'a', "21").done);
  BOOST_REQUIRE(p.erase(table::image, added.id));
  auto edited = p.row();
  edited.deleted_images.clear();
  BOOST_REQUIRE(p.w.apply(replace_object{edited, {}}).done);
  BOOST_TEST(!p.w.apply(create_object{p.image_of('b', 21)}).done);
  BOOST_REQUIRE(p.erase(table::instance, first.id));
  BOOST_TEST(p.used() == 70U);
  const auto again = p.w.apply(create_object{p.image_of('a', 60)});
  BOOST_TEST(p.used() == 70U);
  BOOST_REQUIRE(p.erase(table::image, again.id));
  BOOST_REQUIRE(p.erase(table::instance, second.id));
  BOOST_TEST(p.used() == 0U);
}

BOOST_AUTO_TEST_CASE(project_over_its_limit_may_change_but_not_grow) {
  limited_project p;
  const auto added = p.w.apply(create_object{p.image_of('a', 0)});
  const auto made = p.add_instance("c1", 'a', "50");
  BOOST_REQUIRE(p.w.apply(locate_image{{table::image, p.id, added.id}, {1}, true, 200}).done);
  BOOST_TEST(p.used() == 250U);
  BOOST_TEST(p.resize(made.id, "50"));
  BOOST_TEST(p.resize(made.id, "40"));
  BOOST_TEST(!p.resize(made.id, "41"));
  BOOST_TEST(p.w.apply(replace_object{p.row(), {}}).done);
}

BOOST_AUTO_TEST_CASE(download_counts_unless_the_operator_has_chosen_its_server) {
  const limited_project p;
  auto in = p.row();
  auto i = p.image_of('a', 60);
  i.origin.server = "https://images.test";
  BOOST_TEST(state::counts_towards_limit(p.w.state, in, i));
  in.config["restricted.images.servers"] = "images.test";
  BOOST_TEST(!state::counts_towards_limit(p.w.state, in, i));
  i.origin_is_trusted = true;
  BOOST_TEST(!state::counts_towards_limit(p.w.state, p.row(), i));
}

BOOST_AUTO_TEST_CASE(project_remembers_a_bounded_number_of_unused_images) {
  limited_project p;
  const auto used = p.w.apply(create_object{p.image_of('a', 20)});
  BOOST_REQUIRE(p.add_instance("c1", 'a', "10").done);
  BOOST_REQUIRE(p.erase(table::image, used.id));
  for (int n = 100; n < 200; ++n) {
    auto i = p.image_of('b', 20);
    i.fingerprint.replace(0, 3, std::to_string(n));
    BOOST_REQUIRE(p.erase(table::image, p.w.apply(create_object{i}).id));
  }
  BOOST_TEST(p.row().deleted_images.size() == 65U);
  BOOST_TEST(p.used() == 30U);
}

BOOST_AUTO_TEST_CASE(images_neither_count_nor_stay_for_a_failover_below_level_12) {
  for (const auto level : {levels::sixth, levels::seventh}) {
    const bool is_old = level == levels::sixth;
    limited_project p(level);
    const auto added = p.w.apply(create_object{p.image_of('a', 0)});
    BOOST_REQUIRE(p.add_instance("c1", 'a', "50", {{"cluster.healing", "recreate"}}).done);
    BOOST_TEST(p.add_instance("c2", 'a', "50").done == is_old);
    BOOST_TEST(p.erase(table::image, added.id));
    BOOST_TEST(p.w.state.all<image>().empty() == is_old);
    BOOST_TEST(p.row().deleted_images.empty() == is_old);
  }
}

BOOST_AUTO_TEST_CASE(image_that_stays_for_a_failover_counts_once_and_goes_with_its_project) {
  limited_project p;
  const auto added = p.w.apply(create_object{p.image_of('a', 60)});
  const auto made = p.add_instance("c1", 'a', "10", {{"cluster.healing", "recreate"}});
  BOOST_REQUIRE(p.erase(table::image, added.id));
  BOOST_TEST(p.used() == 70U);
  const auto again = p.w.apply(create_object{p.image_of('a', 60)});
  BOOST_TEST((again.done && p.w.state.all<image>().size() == 1U));
  BOOST_REQUIRE(p.erase(table::image, again.id));
  BOOST_REQUIRE(p.erase(table::instance, made.id));
  BOOST_TEST(p.w.apply(erase_object{key_of(p.row()), {}}).done);
  BOOST_TEST(p.w.state.all<image>().empty());
}

BOOST_AUTO_TEST_CASE(shared_image_from_the_server_of_a_tenant_counts_while_the_project_uses_it) {
  limited_project p;
  auto shared = p.row();
  shared.config["features.images"] = "false";
  BOOST_REQUIRE(p.w.apply(replace_object{shared, {}}).done);
  const auto home = home_of(p.w.state, p.id, "images");
  const auto download = [&](char digit) {
    auto i = p.image_of(digit, 60);
    i.head.project = home;
    i.cached = true;
    i.origin.server = "https://images.test";
    return p.w.apply(create_object{i}).id;
  };
  const auto first = download('a');
  download('b');
  BOOST_TEST(p.used() == 0U);
  BOOST_REQUIRE(p.add_instance("c1", 'a', "10").done);
  BOOST_TEST(!p.add_instance("c2", 'b', "10").done);
  BOOST_REQUIRE(p.w.apply(erase_object{{table::image, home, first}, {}}).done);
  BOOST_TEST(p.used() == 70U);
}

BOOST_AUTO_TEST_SUITE_END()
