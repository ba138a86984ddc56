#include "actors/state/transaction.hpp"
#include "storage/data_layout.hpp"
#include "storage/rows/keys.hpp"
#include "storage/rows/map_view.hpp"
#include "storage/rows/state_store.hpp"

#include <boost/test/unit_test.hpp>
#include <rocksdb/db.h>

#include <atomic>
#include <filesystem>
#include <random>
#include <thread>
#include <unistd.h>

using namespace muster;
namespace fs = std::filesystem;

namespace {

struct opened {
  fs::path path = fs::temp_directory_path() / ("state_view_test." + std::to_string(::getpid()));
  std::unique_ptr<storage::state_store> store;
  opened() {
    fs::remove_all(path);
    store = *storage::state_store::open(path, nullptr);
  }
  ~opened() {
    store.reset();
    fs::remove_all(path);
  }
};

raft::snapshot_meta at(std::uint64_t index) {
  raft::snapshot_meta meta;
  meta.index = {index};
  return meta;
}

row_key key_at(std::uint64_t id) { return {table::profile, {1}, {id}}; }
std::string name_at(std::uint64_t id) { return "p" + std::to_string(id); }
std::string pool_at(std::uint64_t number) { return "pool" + std::to_string(number % 3); }
target pool_of(std::uint64_t number) { return {table::storage_pool, pool_at(number)}; }

/// @param bytes of configuration: rows above 8 KiB are never kept in memory.
row_ptr row_at(std::uint64_t id, std::uint64_t written, std::size_t bytes) {
  profile p;
  p.head.id = {id};
  p.head.project = {1};
  p.head.modified = {written};
  p.name = name_at(id);
  p.config["user.value"] = std::to_string(written) + std::string(bytes, 'x');
  p.devices["root"] = {{"pool", pool_at(written + id)}};
  return std::make_shared<const object>(std::move(p));
}

bool is_same(const row_ptr& a, const row_ptr& b) { return a && b ? *a == *b : a == b; }

/// Writes, renames nothing, erases some.
row_changes some_changes(std::mt19937& chance, std::uint64_t index) {
  row_changes changes;
  for (std::size_t i = chance() % 4; i-- > 0;) {
    const auto id = chance() % 6;
    const bool is_gone = chance() % 4 == 0;
    const name_key name{table::profile, {1}, name_at(id)};
    if (is_gone) {
      changes.rows[key_at(id)] = nullptr;
      changes.names[name] = std::nullopt;
    } else {
      changes.rows[key_at(id)] = row_at(id, index, chance() % 5 == 0 ? 9000 : 10);
      changes.names[name] = object_id{id};
    }
  }
  return changes;
}

/// By a look at each row.
std::vector<profile> users_of(const state_view& view, std::uint64_t pool) {
  auto all = view.all<profile>();
  std::erase_if(all,
                [&](const profile& p) { return p.devices.at("root").at("pool") != pool_at(pool); });
  return all;
}

std::uint64_t written_in(const state_view& view, std::uint64_t id) {
  const auto row = view.get(key_at(id));
  return row ? head_of(*row).modified.value : 0;
}

}  // namespace

BOOST_AUTO_TEST_CASE(each_view_stays_at_its_own_moment) {
  struct moment {
    std::unique_ptr<state_view> seen;
    storage::map_view expected;
  };
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::mt19937 chance(seed);
    const opened o;
    storage::map_view model;
    std::vector<moment> moments;
    for (std::uint64_t index = 1; index <= 200; ++index) {
      const auto changes = some_changes(chance, index);
      o.store->write(changes, at(index));
      model.write(changes, {index});
      if (chance() % 10 == 0) BOOST_REQUIRE(o.store->flush().ok());
      if (chance() % 3 == 0) moments.push_back({o.store->view(), model});
      if (moments.size() > 8) moments.erase(moments.begin());
      if (moments.empty()) continue;
      const auto& m = moments[chance() % moments.size()];
      for (std::uint64_t id = 0; id < 6; ++id) {
        BOOST_REQUIRE(is_same(m.seen->get(key_at(id)), m.expected.get(key_at(id))));
        BOOST_REQUIRE(m.seen->find(table::profile, {1}, name_at(id)) ==
                      m.expected.find(table::profile, {1}, name_at(id)));
      }
      BOOST_REQUIRE(m.seen->all<profile>() == m.expected.all<profile>());
      for (std::uint64_t pool = 0; pool < 3; ++pool)
        BOOST_REQUIRE(m.seen->referring<profile>(pool_of(pool)) == users_of(m.expected, pool));
      BOOST_REQUIRE(m.seen->applied() == m.expected.applied());
    }
  }
}

/// Also while the state goes to disk.
BOOST_AUTO_TEST_CASE(rows_of_one_write_are_seen_together) {
  const opened o;
  row_changes named;
  named.names[{table::profile, {1}, "always"}] = object_id{1};
  o.store->write(named, at(0));
  BOOST_REQUIRE(o.store->flush().ok());
  std::atomic<bool> ended = false;
  std::atomic<std::uint64_t> torn = 0;
  std::vector<std::thread> readers;
  for (int i = 0; i < 3; ++i)
    readers.emplace_back([&] {
      std::uint64_t last = 0;
      while (!ended) {
        const auto view = o.store->view();
        const auto first = written_in(*view, 1);
        if (first != written_in(*view, 2) || first != written_in(*view, 1) || first < last) ++torn;
        if (!view->find(table::profile, {1}, "always")) ++torn;
        last = first;
      }
    });
  for (std::uint64_t index = 1; index <= 20'000; ++index) {
    row_changes both;
    for (std::uint64_t id = 1; id <= 2; ++id) both.rows[key_at(id)] = row_at(id, index, 10);
    o.store->write(both, at(index));
    if (index % 2000 == 0) BOOST_REQUIRE(o.store->flush().ok());
  }
  ended = true;
  for (auto& r : readers) r.join();
  BOOST_TEST(torn == 0U);
}

/// What a group of entries has done so far is laid over what was there.
BOOST_AUTO_TEST_CASE(references_follow_rows_that_change) {
  std::mt19937 chance(1);
  storage::map_view state;
  for (std::uint64_t index = 1; index <= 300; ++index) {
    state::transaction tx(state);
    tx.begin({index}, 0);
    for (int i = 0; i < 5; ++i) {
      const auto id = chance() % 8;
      chance() % 3 == 0 ? tx.erase(key_at(id)) : tx.put(*row_at(id, chance() % 9, 1));
    }
    for (std::uint64_t pool = 0; pool < 3; ++pool) {
      const auto users = users_of(tx, pool);
      BOOST_REQUIRE(tx.referring<profile>(pool_of(pool)) == users);
      for (std::size_t most = 0; most < 4; ++most)
        BOOST_REQUIRE(tx.referrers(pool_of(pool), table::profile, std::nullopt, most).size() ==
                      std::min(most, users.size()));
    }
    state.write(tx.changes(), {index});
  }
}

BOOST_AUTO_TEST_CASE(row_that_is_created_again_loses_its_earlier_references) {
  opened db;
  for (std::uint64_t index = 1; index <= 2; ++index) {
    const auto before = db.store->view();
    state::transaction tx(*before);
    tx.begin({index}, 0);
    tx.erase(key_at(0));
    tx.add(*row_at(0, index, 1));
    db.store->write(tx.changes(), at(index));
  }
  BOOST_CHECK(db.store->view()->referrers(pool_of(1), table::profile).empty());
  BOOST_CHECK_EQUAL(db.store->view()->referrers(pool_of(2), table::profile).size(), 1U);
}

/// An older build has written the state, and knew none.
BOOST_AUTO_TEST_CASE(references_are_derived_from_an_old_state) {
  opened o;
  row_changes changes;
  for (std::uint64_t id = 0; id < 6; ++id) changes.rows[key_at(id)] = row_at(id, 1, 10);
  o.store->write(changes, at(1));
  BOOST_REQUIRE(o.store->flush().ok());
  o.store.reset();
  rocksdb::DB* raw = nullptr;
  BOOST_REQUIRE(rocksdb::DB::Open({}, o.path, &raw).ok());
  std::unique_ptr<rocksdb::DB> db(raw);
  const auto wrong = storage::keys::reference({pool_of(0), key_at(77)});
  BOOST_REQUIRE(db->Put({}, wrong, {}).ok());
  BOOST_REQUIRE(db->Delete({}, storage::keys::reference({pool_of(1), key_at(0)})).ok());
  BOOST_REQUIRE(db->Delete({}, storage::keys::references_meta()).ok());
  db.reset();
  for (int opened_again = 0; opened_again < 2; ++opened_again) {
    o.store = *storage::state_store::open(o.path, nullptr);
    const auto view = o.store->view();
    for (std::uint64_t pool = 0; pool < 3; ++pool) {
      BOOST_TEST(users_of(*view, pool).size() == 2U);
      BOOST_CHECK(view->referring<profile>(pool_of(pool)) == users_of(*view, pool));
    }
    BOOST_REQUIRE(o.store->flush().ok());
    o.store.reset();
  }
}

/// Killed between the link and the end of its old name: both names are of one file.
BOOST_AUTO_TEST_CASE(a_flush_that_was_cut_short_harms_no_rows) {
  opened o;
  for (std::uint64_t id = 1; id <= 2; ++id) {
    row_changes changes;
    changes.rows[key_at(id)] = row_at(id, id, 9000);
    o.store->write(changes, at(id));
    BOOST_REQUIRE(o.store->flush().ok());
    if (id == 2) break;
    // A compaction may replace the file between any two of these calls.
    for (int attempt = 0; attempt < 100 && !fs::exists(o.path / "coming.sst"); ++attempt)
      for (const auto& file : fs::directory_iterator(o.path))
        if (std::error_code gone;
            file.path().extension() == ".sst" && file.file_size(gone) > 9000 && !gone)
          fs::create_hard_link(file.path(), o.path / "coming.sst", gone);
    BOOST_REQUIRE(fs::exists(o.path / "coming.sst"));
  }
  o.store.reset();
  o.store = *storage::state_store::open(o.path, nullptr);
  for (std::uint64_t id = 1; id <= 2; ++id) BOOST_TEST(written_in(*o.store->view(), id) == id);
}

BOOST_AUTO_TEST_CASE(consecutive_events_are_read_correctly_across_gaps_and_later_flushes) {
  constexpr std::uint64_t count = 400;
  opened o;
  std::map<row_key, row_ptr> expected;
  std::vector<std::pair<std::unique_ptr<state_view>, std::map<row_key, row_ptr>>> views;
  for (const std::uint64_t stride : {1U, 11U, 17U}) {
    row_changes changes;
    for (std::uint64_t id = 1; id <= count; ++id) {
      event e;
      e.head.id = {id};
      e.number = id * stride;
      const bool is_deleted = stride > 1 && (id / 30 == stride / 2 || id % (3 * stride) == 0);
      if (is_deleted || id % stride == 0)
        expected[key_of(e)] = changes.rows[key_of(e)] =
            is_deleted ? nullptr : std::make_shared<const object>(e);
    }
    o.store->write(changes, at(stride));
    views.emplace_back(o.store->view(), expected);
    BOOST_REQUIRE(o.store->flush().ok());
    views.emplace_back(o.store->view(), expected);
  }
  for (auto& [view, rows] : views)
    for (std::uint64_t id = 1; id <= count + 10; ++id) {
      const row_key key{table::event, {}, {id}};
      BOOST_TEST(is_same(view->get(key), rows[key]), "event " << id);
    }
}
