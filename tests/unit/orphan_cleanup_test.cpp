#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/pools/volumes/volume_files.hpp"
#include "schemas/basic/fault_point.hpp"
#include "state_world.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/sync_history_files.hpp"
#include "storage/instances/trash.hpp"
#include "storage/owners/pool_mark.hpp"
#include "storage/owners/provenance.hpp"

#include <ctime>
#include <filesystem>
#include <sys/wait.h>
#include <unistd.h>

using namespace muster;
namespace fs = std::filesystem;

namespace {

/// An instance whose files were created on this member.
struct instance_directory_fixture {
  const std::string data_dir =
      fs::temp_directory_path() / ("upkeep_test." + std::to_string(::getpid()));
  world w = cluster_of_one();
  instance row = an_instance(w, "c1");
  std::string directory;

  instance_directory_fixture() {
    row.uuid = "i";
    row.head.id = w.apply(create_object{row}).id;
    row = *w.state.row<instance>(row.head.project, row.head.id);
    directory = instances::container_directory(data_dir, row.head.id);
    fs::create_directories(directory + "/upper");
    BOOST_REQUIRE(instances::store_container_identity(
                      directory, {"u", row.uuid, row.generation, instances::layout::overlay,
                                  storage::record_creation(data_dir, directory)})
                      .ok());
  }
  ~instance_directory_fixture() { fs::remove_all(data_dir); }

  void hold(const std::string& tree) const { fs::create_directories(directory + "/" + tree); }
  /// Returns the instance's subdirectories that the cleanup would delete a minute from now.
  [[nodiscard]] std::vector<std::string> left() const {
    const auto later = static_cast<std::uint64_t>(std::time(nullptr) + 60) * 1000;
    return instances::upkeep_of(w.state, row, data_dir, later).trees;
  }
};

using names = std::vector<std::string>;

}  // namespace

BOOST_AUTO_TEST_SUITE(upkeep)

BOOST_AUTO_TEST_CASE(
    cleanup_keeps_directories_without_a_record_only_if_they_predate_a_cluster_restore) {
  const instance_directory_fixture k;
  k.hold("tree-1");
  BOOST_CHECK(k.left() == names{"tree-1"});
  BOOST_REQUIRE(storage::begin_new_lineage(k.data_dir).ok());
  BOOST_CHECK(k.left().empty());
  k.hold("tree-2");
  BOOST_CHECK(k.left() == names{"tree-2"});
}

BOOST_AUTO_TEST_CASE(directory_that_was_restored_from_the_trash_is_not_deleted_again) {
  const instance_directory_fixture k;
  k.hold("snapshots/s");
  BOOST_CHECK(k.left() == names{"snapshots/s"});
  BOOST_REQUIRE(instances::move_tree_to_trash(k.data_dir, k.row.head.id, "snapshots/s").ok());
  k.hold("snapshots/s");
  BOOST_CHECK(k.left().empty());
}

BOOST_AUTO_TEST_CASE(interrupted_deletion_of_a_directory_is_completed_when_the_trash_is_emptied) {
  const instance_directory_fixture k;
  const auto trash = k.data_dir + "/trash";
  k.hold("upper/file");
  const auto child = ::fork();
  if (child == 0) {
    obeys_tests = true;
    ::setenv("MUSTER_TEST_FAULT", "trash.before_remove", 1);
    (void)instances::remove_at_once(k.data_dir, trash, k.directory).ok();
    ::_exit(0);
  }
  int how = 0;
  BOOST_REQUIRE(::waitpid(child, &how, 0) == child);
  BOOST_TEST(!fs::exists(k.directory));
  BOOST_REQUIRE(!fs::is_empty(trash));
  instances::empty_trash(trash);
  BOOST_TEST(fs::is_empty(trash));
}

namespace {

/// A storage pool that this server owns, in which tests create volumes.
struct pool_of_volumes : instance_directory_fixture {
  pool_of_volumes() {
    storage_pool p;
    p.name = "p";
    p.driver = "dir";
    BOOST_REQUIRE(w.apply(create_object{p}).done);
    fs::create_directories(data_dir + "/storage-pools/p/custom");
    const auto number = storage::data_directory_id(data_dir);
    BOOST_REQUIRE(number.ok());
    BOOST_REQUIRE(
        storage::store_pool_mark(data_dir + "/storage-pools/p", {*number, data_dir, "u", "n1"})
            .ok());
  }
  [[nodiscard]] volumes::place at(const std::string& uuid) const { return {data_dir, "p", uuid}; }
  [[nodiscard]] names left_volumes() const {
    names all;
    for (const auto& one : volumes::left_over(w.state, data_dir)) all.push_back(one.uuid);
    return all;
  }
};

}  // namespace

BOOST_AUTO_TEST_CASE(half_created_volume_without_a_record_is_cleaned_up) {
  const pool_of_volumes k;
  (void)storage::record_creation(k.data_dir, k.at("begun").directory());
  (void)storage::record_creation(k.data_dir, k.at("filled").directory());
  for (const char* uuid : {"begun", "brought"}) fs::create_directories(k.at(uuid).directory());
  fs::create_directories(k.at("filled").files());
  BOOST_CHECK(k.left_volumes() == names{"begun"});
  BOOST_REQUIRE(storage::begin_new_lineage(k.data_dir).ok());
  BOOST_CHECK(k.left_volumes().empty());
}

BOOST_AUTO_TEST_CASE(files_of_a_moved_volume_are_kept_until_its_new_owner_has_them) {
  pool_of_volumes k;
  volume v;
  v.head.project = k.row.head.project;
  v.name = v.uuid = "there";
  v.pool = k.w.state.by_name<storage_pool>({}, "p")->head.id;
  v.owner = {1};
  BOOST_REQUIRE(volumes::make(k.at("here"), "u").ok());
  BOOST_CHECK(k.left_volumes() == names{"here"});
  BOOST_TEST(volumes::note_move(k.at("here"), "there").ok());
  BOOST_CHECK(k.left_volumes().empty());
  const auto made = k.w.apply(create_object{v});
  BOOST_REQUIRE(made.done);
  BOOST_CHECK(k.left_volumes().empty());
  BOOST_REQUIRE(volumes::moved_away(k.data_dir).size() == 1U);
  BOOST_TEST(volumes::moved_away(k.data_dir)[0].uuid == "there");
  BOOST_REQUIRE(k.w.apply(erase_object{{table::volume, v.head.project, made.id}, {}}).done);
  BOOST_CHECK(k.left_volumes().empty());
}

BOOST_AUTO_TEST_CASE(received_volume_is_no_longer_marked_as_incoming_once_its_record_exists) {
  const pool_of_volumes k;
  BOOST_REQUIRE(volumes::make(k.at("v"), "u").ok());
  BOOST_REQUIRE(volumes::keep_waiting({k.at("v")}).ok());
  const auto arrival = [&] {
    return storage::load_provenance(k.data_dir, k.at("v").directory())->arrival_token;
  };
  BOOST_TEST(!arrival().empty());
  volumes::own(k.at("v"));
  BOOST_TEST(arrival().empty());
}

BOOST_FIXTURE_TEST_CASE(sync_from_before_a_move_to_another_pool_leaves_the_replicas_outranked,
                        instance_directory_fixture) {
  const instances::file_lineage before{row.generation, ""};
  const instances::file_lineage moved{row.generation + 1, ""};
  BOOST_REQUIRE(
      instances::store_container_identity(directory, {"u", row.uuid, moved.generation}).ok());
  BOOST_REQUIRE(instances::next_sync_number(directory, row.head.id, before, 0).ok());
  const auto history = instances::load_sync_history(directory, row.head.id, moved.generation);
  BOOST_REQUIRE(history.ok());
  BOOST_TEST(includes_sync(*history, moved, {{3}, before, instances::first_counted_sync}));
}

BOOST_AUTO_TEST_SUITE_END()
