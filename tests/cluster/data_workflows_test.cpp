// Replica syncs and vault restores between fake members. The files, muster-box and restic are real, so these tests need root.
#include "actors/pools/pool_driver.hpp"
#include "actors/replicas/outgoing_syncs.hpp"
#include "actors/replicas/replica_tracker.hpp"
#include "actors/vaults/restoring.hpp"
#include "actors/vaults/saving.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "storage/identity.hpp"
#include "storage/instances/replica_store.hpp"
#include "tests/actors/fake_cluster.hpp"

#include <boost/test/unit_test.hpp>

using namespace muster;
using namespace muster::fakes;
namespace fs = std::filesystem;

namespace {

template <class Value>
Value required(result<Value> done) {
  BOOST_REQUIRE_MESSAGE(done.ok(), (done ? "" : done.error().detail));
  return *std::move(done);
}

struct members_with_pool : three_members {
  members_with_pool() {
    storage_pool pool;
    pool.name = "default";
    pool.driver = "dir";
    for (const auto id : log.online) pool.across.parts[id];
    required(log.write(create_object{pool}));
    pool = log.view()->all<storage_pool>().at(0);
    for (const auto* s : {&n1, &n2, &n3}) {
      const auto chosen = required(keeper::find_driver(keeper::pool_drivers(), "dir")->make({s->server.data_dir(), pool.name, {}, {}}));
      required(log.write(report_part{key_of(pool), s->server.self(), pool.across.version, part_state::created, {}, chosen}));
    }
  }
};

/// The instance "web" runs on n1, and n2 is its replica member.
struct replicated_instance : members_with_pool {
  const instance web = launch("web", n1);
  const std::string root = instances::container_directory(n1.server.data_dir(), web.head.id) + "/rootfs";

  replicated_instance() {
    fs::create_directory(root);
    required(log.write(place_replicas{key_of(web), web.generation, {n2.server.self()}}));
  }
  void write(const std::string& name, const std::string& text) const { required(storage::write_file_durably(root + "/" + name, text)); }
  [[nodiscard]] status sync() const { return replicas::sync_now(n1.ctx, key_of(web), std::nullopt); }
  [[nodiscard]] replicas::replica_progress progress() const { return n1.ctx.replicas().find(web.head.id).at(n2.server.self()); }
  [[nodiscard]] std::string in_replica(const std::string& name) const {
    for (const auto& file : fs::recursive_directory_iterator(instances::replica_store(n2.server.data_dir(), "default", web.head.id)))
      if (file.path().filename() == name) return required(storage::read_file(file.path()));
    return "missing";
  }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(second_sync_sends_only_the_changes, replicated_instance) {
  const std::string large(500'000, 'x');
  write("large", large);
  write("changed", "old");
  write("deleted", "old");
  required(sync());
  BOOST_TEST(in_replica("deleted") == "old");
  BOOST_CHECK(find("web").value_or(instance{}).seeded == std::vector{n2.server.self()});

  write("changed", "new");
  fs::remove(root + "/deleted");
  required(sync());
  BOOST_TEST(in_replica("changed") == "new");
  BOOST_TEST(in_replica("deleted") == "missing");
  BOOST_CHECK(in_replica("large") == large);
  BOOST_TEST(progress().bytes < large.size() / 10);
}

BOOST_FIXTURE_TEST_CASE(failed_sync_is_recorded_until_the_replica_member_returns, replicated_instance) {
  write("file", "old");
  required(sync());
  const auto synced_at = progress().as_of;
  write("file", "new");
  log.online.erase(n2.server.self());
  BOOST_TEST(!sync().ok());
  BOOST_TEST(progress().failed == "\"n2\" is offline");
  BOOST_CHECK(progress().as_of == synced_at);
  BOOST_TEST(in_replica("file") == "old");

  log.online.insert(n2.server.self());
  required(sync());
  BOOST_TEST(progress().failed == "");
  BOOST_TEST(in_replica("file") == "new");
}

BOOST_FIXTURE_TEST_CASE(vault_restores_a_deleted_volume_on_another_member, members_with_pool) {
  volume data;
  data.head.project = planned("web").head.project;
  data.name = "data";
  data.uuid = "11111111-1111-4111-8111-111111111111";
  data.owner = n1.server.self();
  data.pool = log.view()->find(table::storage_pool, {}, "default").value_or(object_id{});
  const volumes::place files{n1.server.data_dir(), "default", data.uuid};
  required(volumes::make(files, "u"));
  required(storage::write_file_durably(files.files() + "/file", "saved"));
  required(log.write(create_object{data}));
  data = log.view()->all<volume>().at(0);

  vault nightly;
  nightly.name = "nightly";
  nightly.uuid = "22222222-2222-4222-8222-222222222222";
  nightly.config = {{"to", n3.server.data_dir() + "/repository"}};
  nightly.secrets = {{vault_key, "secret"}};
  fs::create_directory(nightly.config["to"]);
  required(log.write(create_object{nightly}));
  nightly = log.view()->all<vault>().at(0);
  const workflows::vault_job backup(n1.ctx, by, nightly.head.id, "backup");
  required(backup.open(nightly).create());
  const auto saved = workflows::save_locally(n1.ctx, backup, nightly, key_of(data), true, 0);
  BOOST_REQUIRE_EQUAL(saved.error, "");
  required(workflows::delete_volume(n1.ctx, by, data));

  const workflows::vault_job restore(n2.ctx, by, nightly.head.id, "restore");
  required(workflows::restore_locally(n2.ctx, restore, nightly, {.id = saved.id, .is_dry_run = true}));
  BOOST_TEST(log.view()->all<volume>().empty());
  BOOST_TEST(required(workflows::restore_locally(n2.ctx, restore, nightly, {.id = saved.id})) == "volume data was restored");
  const auto restored = log.view()->all<volume>().at(0);
  BOOST_CHECK(restored.owner == n2.server.self());
  BOOST_TEST(required(storage::read_file(paths::volume(n2.server.data_dir(), "default", restored.uuid) + "/files/file")) == "saved");
}
