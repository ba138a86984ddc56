#include "storage/instances/replicas_core.hpp"

#include <boost/test/unit_test.hpp>

#include <algorithm>
#include <random>
#include <set>
#include <stdexcept>

using namespace muster;
using namespace muster::instances;

namespace {

/// Returns the newest replica of the instance's current files. This is the model's simplified
/// choice; verdict_test.cpp tests the real one.
std::optional<reported_replica> newest_of(const std::vector<reported_replica>& all,
                                          const file_lineage& now) {
  std::optional<reported_replica> best;
  for (const auto& one : all)
    if (one.of == now && (!best || one.number > best->number)) best = one;
  return best;
}

/// The rules of the replication protocol. When a test disables a rule, the random search must find
/// a history that violates a guarantee.
struct replica_rules {
  bool waits_for_lease = true;  ///< failover waits for the lost member's lease
  bool counts_when_synced = true;
  decltype(&newest_of) newest = newest_of;
  decltype(&unneeded_parts) spare = unneeded_parts;
  decltype(&may_drop_replica) may_drop = may_drop_replica;
};

/// An instance's files at one point in time: how many writes they contain, and which of the
/// diverging histories of the files they belong to. Only the test knows these numbers, not the
/// simulated servers.
struct file_version {
  int written = 0;
  int history = 0;
  bool operator==(const file_version&) const = default;
};

/// A simulated server. Everything except `incoming` survives a power cut.
struct server {
  bool is_up = true;
  bool is_linked = true;
  bool is_leased = true;
  bool runs = false;
  std::optional<int> live;       ///< how many writes the instance's files on this server contain
  std::uint64_t generation = 0;  ///< the instance generation that `live` belongs to
  std::optional<file_version> arrived;  ///< the replica that a failover has prepared for a start
  std::map<std::string, file_version> parts;
  std::optional<sync_manifest> sync;
  std::vector<std::pair<sync_manifest, file_version>> incoming;
  std::map<member_id, known_parts> reported;
  [[nodiscard]] bool is_reachable() const { return is_up && is_linked; }
};

struct record {
  member_id owner{1};
  file_lineage of{1, ""};
  std::vector<member_id> replica_members;
  std::vector<member_id> seeded;
  member_id lost{};  ///< the former owner, which has the files from before the failover
};

template <class T>
bool is_in(const std::vector<T>& all, const T& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}
void require_invariant(bool holds, const char* what) {
  if (!holds) throw std::logic_error(what);
}

class history {
public:
  history(unsigned seed, replica_rules by) : by_(by), random_(seed) {
    for (std::uint64_t n = 1; n <= 4; ++n) all_[{n}];
    all_[{1}].live = 1;
    all_[{1}].generation = 1;
    for (auto& [id, s] : all_) ahead_[id] = below(300);
  }

  void step() {
    struct choice {
      int weight;
      void (history::*what)(member_id);
    };
    static constexpr choice choices[]{{12, &history::write},  {16, &history::look},
                                      {20, &history::send},   {4, &history::power},
                                      {3, &history::link},    {10, &history::end_lease},
                                      {10, &history::heal},   {2, &history::arrive_late},
                                      {4, &history::restore}, {3, &history::choose}};
    int at = below(84);
    for (const auto& c : choices) {
      if (at < c.weight) {
        ++now_;
        (this->*c.what)({static_cast<std::uint64_t>(1 + below(4))});
        return check();
      }
      at -= c.weight;
    }
  }
  [[nodiscard]] int healed() const { return healed_; }

private:
  int below(int n) { return static_cast<int>(random_() % static_cast<unsigned>(n)); }

  void write(member_id m) {
    if (all_[m].runs) ++*all_[m].live;
  }

  /// Lets the member read the log and reconcile its state.
  void look(member_id m) {
    auto& s = all_[m];
    if (!s.is_reachable()) return;
    s.is_leased = true;
    if (row_.owner == m) {
      if (s.generation != row_.of.generation) {
        s.live = s.arrived->written;
        s.generation = row_.of.generation;
        s.reported.clear();
      }
      s.runs = true;
      return;
    }
    s.runs = false;
    s.live.reset();  // a former owner sets its outdated files aside
    const former_replica_member here{wanted_ != 0, all_[row_.owner].is_reachable(),
                                     row_.seeded.size()};
    if (!is_in(row_.replica_members, m) && !s.parts.empty() && by_.may_drop(here)) {
      s.parts.clear();
      s.sync.reset();
    }
  }

  /// Returns the names of the server's complete replica snapshots, as `complete_parts` does.
  [[nodiscard]] static std::vector<std::string> complete_part_names(const server& s) {
    std::vector<std::string> names;
    names.reserve(s.parts.size());
    for (const auto& [name, what] : s.parts) names.push_back(name);
    return names;
  }

  void send(member_id to) {
    auto& from = all_[row_.owner];
    auto& replica_member = all_[to];
    if (!is_in(row_.replica_members, to) || !from.runs || !from.is_reachable() ||
        !replica_member.is_reachable() || replica_member.live ||
        from.generation != row_.of.generation)
      return;
    const bool has_common =
        std::any_of(replica_member.parts.begin(), replica_member.parts.end(), [&](auto& part) {
          const auto here = from.parts.find(part.first);
          return here != from.parts.end() && here->second == part.second;
        });
    require_invariant(has_common || row_.lost != to,
                      "who comes back gets everything, not what has changed");
    if (row_.lost == to) row_.lost = {};
    sync_manifest note{"c",       "u",
                       row_.of,   static_cast<std::uint64_t>(now_ + ahead_[row_.owner]),
                       "overlay", "upper"};
    for (const auto& [name, what] : from.parts)
      if (const auto n = number_of_part(name); n->generation == row_.of.generation)
        note.number = std::max(note.number, n->number + 1);
    const file_version files{*from.live, truth_};
    from.parts[instance_part(note)] = files;
    auto maybe = complete_part_names(replica_member);
    maybe.push_back(instance_part(note));
    from.reported[to] = maybe;
    replica_member.incoming = {{note, files}};  // a new transfer aborts the previous one
    const bool is_answered = below(10) >= 3 && arrive(to) && below(10) >= 2;
    if (is_answered) {
      from.reported[to] = std::vector{instance_part(note)};
      if (!is_in(row_.seeded, to)) row_.seeded.push_back(to);
    }
    std::map<member_id, known_parts> reported;
    for (const auto id : row_.replica_members) reported[id] = from.reported[id];
    for (const auto& name : by_.spare(complete_part_names(from), {}, reported))
      from.parts.erase(name);
  }

  /// Completes the transfer that is in flight to the member, if it is allowed to complete.
  bool arrive(member_id at) {
    auto& s = all_[at];
    if (!s.is_up || s.live || s.incoming.empty()) return false;
    const auto [note, files] = s.incoming.front();
    s.incoming.clear();
    if (!may_follow(s.sync, note)) return false;
    const bool is_torn = !by_.counts_when_synced && below(5) == 0;
    s.parts = {{instance_part(note), is_torn ? file_version{0, files.history} : files}};
    s.sync = note;
    return true;
  }
  void arrive_late(member_id m) { (void)arrive(m); }

  void heal(member_id) {
    const auto& owner = all_[row_.owner];
    const auto reachable_count = std::count_if(
        all_.begin(), all_.end(), [](const auto& one) { return one.second.is_reachable(); });
    if (owner.is_reachable() || reachable_count < 3 || row_.seeded.empty() ||
        (by_.waits_for_lease && owner.is_leased))
      return;
    std::vector<reported_replica> answers;
    int best = 0;
    for (const auto id : row_.replica_members) {
      const auto& s = all_[id];
      const auto part = s.sync ? s.parts.find(instance_part(*s.sync)) : s.parts.end();
      if (!s.is_reachable() || part == s.parts.end()) continue;
      answers.push_back({id, s.sync->of, s.sync->number});
      if (part->second.history == truth_) best = std::max(best, part->second.written);
    }
    const auto chosen = by_.newest(answers, row_.of);
    if (!chosen) return;
    auto& next = all_[chosen->on];
    const auto files = next.parts.at(instance_part(*next.sync));
    require_invariant(files.written > 0, "what is started is not whole");
    require_invariant(files.history == truth_, "what is started is of other files");
    require_invariant(files.written >= best, "a newer one has answered");
    next.arrived = files;
    row_.lost = row_.owner;
    row_.replica_members.insert(row_.replica_members.begin(), row_.owner);
    std::erase(row_.replica_members, chosen->on);
    row_.seeded.clear();
    row_.owner = chosen->on;
    ++row_.of.generation;
    ++truth_;
    ++healed_;
  }

  /// Simulates a user who restores a snapshot.
  void restore(member_id) {
    auto& owner = all_[row_.owner];
    if (below(8) != 0 || !owner.runs || !owner.is_reachable() ||
        owner.generation != row_.of.generation)
      return;
    owner.live = std::max(1, *owner.live / 2);
    row_.of.tree = "tree-" + std::to_string(now_);
    row_.seeded.clear();
    ++truth_;
  }

  void choose(member_id) {
    std::vector<current_replica_member> replica_members;
    std::vector<replica_candidate> others;
    replica_members.reserve(row_.replica_members.size());
    for (const auto id : row_.replica_members)
      replica_members.push_back(
          {id, all_[id].is_reachable(), id == row_.lost, is_in(row_.seeded, id)});
    for (const auto& [id, s] : all_)
      if (s.is_reachable() && id != row_.owner) others.push_back({id});
    std::shuffle(others.begin(), others.end(), random_);
    wanted_ = static_cast<std::size_t>(below(20) == 0 ? 0 : 1 + below(2));
    row_.replica_members = choose_replica_members(wanted_, replica_members, others);
    std::erase_if(row_.seeded, [&](member_id id) { return !is_in(row_.replica_members, id); });
    if (!is_in(row_.replica_members, row_.lost)) row_.lost = {};
  }

  void power(member_id m) {
    auto& s = all_[m];
    if (s.is_up && below(10) < 7) return;
    s.is_up = !s.is_up;
    s.runs = s.is_leased = false;
    s.incoming.clear();
    s.reported.clear();
  }
  void link(member_id m) { all_[m].is_linked = !all_[m].is_linked || below(10) < 7; }
  /// Expires the lease of an unreachable member and stops its instance, as fencing does, regardless
  /// of what else the member is doing.
  void end_lease(member_id m) {
    if (!all_[m].is_reachable()) all_[m].is_leased = all_[m].runs = false;
  }

  [[nodiscard]] bool has_copy() const {
    return std::any_of(all_.begin(), all_.end(), [&](const auto& one) {
      return one.first != row_.owner && (one.second.live || !one.second.parts.empty());
    });
  }
  void check() {
    require_invariant(std::count_if(all_.begin(), all_.end(),
                                    [](const auto& one) { return one.second.runs; }) <= 1,
                      "it runs twice");
    const bool may_have_none = wanted_ == 0 && all_[row_.owner].is_reachable();
    has_had_copy_ = has_copy() || (has_had_copy_ && !may_have_none);
    require_invariant(!has_had_copy_ || has_copy(), "the last copy beside the owner's has gone");
    for (const auto& [id, s] : all_)
      require_invariant(s.parts.size() <= parts_most, "kept moments pile up");
  }

  static constexpr std::size_t parts_most = 12;
  const replica_rules by_;
  std::mt19937 random_;
  std::map<member_id, server> all_;
  std::map<member_id, int> ahead_;  ///< each member's clock offset
  record row_;
  int now_ = 0;
  int truth_ = 1;
  int healed_ = 0;
  std::size_t wanted_ = 0;
  bool has_had_copy_ = false;
};

/// Runs random histories. Returns the first guarantee that was violated, or an empty string.
std::string search(unsigned histories, const replica_rules& by, int* healed = nullptr) {
  constexpr int steps = 400;
  for (unsigned seed = 0; seed < histories; ++seed) {
    history h(seed, by);
    try {
      for (int n = 0; n < steps; ++n) h.step();
    } catch (const std::logic_error& broken) {
      return "history " + std::to_string(seed) + ": " + broken.what();
    }
    if (healed) *healed += h.healed();
  }
  return {};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(replicas_search)

BOOST_AUTO_TEST_CASE(replication_invariants_hold_in_a_thousand_random_event_sequences) {
  int healed = 0;
  BOOST_TEST(search(1000, {}, &healed) == "");
  BOOST_TEST(healed > 200);
}

BOOST_AUTO_TEST_CASE(disabling_any_replication_rule_breaks_an_invariant) {
  const std::pair<const char*, void (*)(replica_rules&)> broken[]{
      {"lease", [](replica_rules& r) { r.waits_for_lease = false; }},
      {"sync", [](replica_rules& r) { r.counts_when_synced = false; }},
      {"newest",
       [](replica_rules& r) {
         r.newest = [](const std::vector<reported_replica>& all, const file_lineage& of) {
           const auto at = std::find_if(all.begin(), all.end(),
                                        [&](const reported_replica& one) { return one.of == of; });
           return at == all.end() ? std::nullopt : std::optional(*at);
         };
       }},
      {"line",
       [](replica_rules& r) {
         r.newest = [](const std::vector<reported_replica>& all, const file_lineage&) {
           const auto at = std::max_element(
               all.begin(), all.end(), [](const reported_replica& a, const reported_replica& b) {
                 return a.number < b.number;
               });
           return at == all.end() ? std::nullopt : std::optional(*at);
         };
       }},
      {"base",
       [](replica_rules& r) {
         r.spare = [](const std::vector<std::string>& have, const std::vector<std::string>&,
                      const std::map<member_id, known_parts>&) {
           return std::vector<std::string>(have.begin(), have.end() - 1);
         };
       }},
      {"last copy",
       [](replica_rules& r) { r.may_drop = [](const former_replica_member&) { return true; }; }}};
  for (const auto& [name, leave_out] : broken) {
    replica_rules by;
    leave_out(by);
    BOOST_CHECK_MESSAGE(!search(2000, by).empty(), "without " << name << " nothing is broken");
  }
}

BOOST_AUTO_TEST_SUITE_END()
