#include "actors/state/cluster/event_cache.hpp"

#include "actors/state/cluster/kept_events.hpp"
#include "tests/unit/state_world.hpp"

using namespace muster;

BOOST_AUTO_TEST_SUITE(cached_event_summaries)

namespace {

/// Counts the events that are read from a state.
class event_read_counter final : public state_view {
public:
  explicit event_read_counter(const state_view& base) : base_(&base) {}
  [[nodiscard]] row_ptr get(const row_key& key) const override {
    if (key.where == table::event) ++reads_;
    return base_->get(key);
  }
  [[nodiscard]] std::optional<object_id> find(table where, project_id project, std::string_view name) const override {
    return base_->find(where, project, name);
  }
  void each(table where, std::optional<project_id> project, const visitor& see) const override { base_->each(where, project, see); }
  [[nodiscard]] std::vector<row_key> find_referrers(const target& to, table from, std::optional<project_id> project,
                                                    std::size_t most) const override {
    return base_->find_referrers(to, from, project, most);
  }
  [[nodiscard]] log_index applied() const override { return base_->applied(); }
  [[nodiscard]] std::size_t reads() const { return reads_; }

private:
  const state_view* base_;
  mutable std::size_t reads_ = 0;
};

/// Applies each command with and without a cache, and requires the same digest.
struct cached_world {
  cached_world(std::uint32_t level, std::size_t capacity) : plain(cluster_of_one(level)), cache(capacity) {}

  void apply(const command_body& body) {
    plain.now_ms += 10;
    const event_read_counter counter(plain.state);
    state::transaction tx(counter, counter.applied(), plain.digest, &cache);
    tx.begin({plain.index + 1}, plain.now_ms);
    BOOST_REQUIRE(state::apply(tx, {{}, {"root", "unix", "@"}, {}, body}).done);
    BOOST_REQUIRE(plain.apply(body).done);
    BOOST_REQUIRE_EQUAL(tx.digest(), plain.digest);
    event_reads += counter.reads();
  }
  void emit(std::size_t count, const std::string& project_name = "default") {
    for (std::size_t n = 0; n < count; ++n) {
      event e;
      e.action = "profile-updated";
      e.source = "/1.0/profiles/" + std::string(1 + (n % 40), 'p');
      e.project = project_name;
      apply(record_events{{e}});
    }
  }

  world plain;
  state::event_cache cache;
  std::size_t event_reads = 0;
};

}  // namespace

BOOST_AUTO_TEST_CASE(full_history_drops_events_without_reading_them) {
  cached_world w(levels::sixth, 1000);
  w.apply(set_config{{{"cluster.events_kept", "100KiB"}}, {}});
  w.emit(1000);
  const auto first = state::kept_in(w.plain.state).first;
  w.event_reads = 0;
  w.emit(1024);
  BOOST_TEST(state::kept_in(w.plain.state).first > first + 1000);
  BOOST_TEST(w.event_reads == 0U);
}

BOOST_AUTO_TEST_CASE(cache_of_any_capacity_keeps_the_digest_through_upgrades_reserves_and_expiry) {
  for (const std::size_t capacity : {1U, 300U, 10'000U}) {
    cached_world w(levels::first, capacity);
    w.emit(1100);  // the first level overwrites a ring of rows
    w.apply(raise_level{levels::second});
    w.apply(set_config{{{"cluster.events_kept", "100KiB"}}, {}});
    w.emit(600);
    w.apply(raise_level{levels::sixth});
    project quiet;
    quiet.name = "quiet";
    const project_id quiet_id{w.plain.apply(create_object{quiet}).id.value};
    w.cache.clear();  // as after a restart
    w.emit(5, "quiet");
    w.emit(1000);
    BOOST_TEST(w.plain.state.all<event>(quiet_id).size() >= 5U);
    w.apply(set_config{{{"cluster.events_expiry", "1H"}}, {}});
    w.plain.now_ms += 3'600'000 - 1000;
    w.apply(drop_outdated{});
    BOOST_TEST(w.plain.state.all<event>().size() == 100U);
  }
}

BOOST_AUTO_TEST_SUITE_END()
