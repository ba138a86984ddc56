#include "actors/scheduler/scheduler_core.hpp"

#include "schemas/basic/architectures.hpp"

#include <algorithm>
#include <array>
#include <cmath>

namespace muster::scheduler {

namespace {

enum rule : std::uint32_t {
  offline,
  evacuated,
  manual,
  only_by_group,
  outside_group,
  outside_project,
  wrong_architecture,
  no_pool,
  not_target,
  wrong_place,
  full,
  already_there,
  full_disk,
  no_machines,
  no_kvm,
  lacks_resources,
};
constexpr std::array rule_texts{
    "offline",
    "evacuated",
    "scheduler.instance=manual",
    "scheduler.instance=group",
    "not in the group",
    "not in a group of the project",
    "architecture",
    "its storage pool is not available",
    "not the target",
    "its placement group forbids it",
    "too little memory or disk",
    "the instance is already there",
    "its disk is full",
    "cannot run virtual machines",
    "no KVM",
    "it lacks a volume, a port, a host path or space, or cannot start instances"};

constexpr std::uint32_t bit(rule r) { return 1U << r; }

std::string texts_of(std::uint32_t rules) {
  std::string all;
  for (std::size_t i = 0; i < rule_texts.size(); ++i)
    if (rules & (1U << i)) all += (all.empty() ? "" : ", ") + std::string(rule_texts[i]);
  return all;
}

bool contains(const std::vector<std::string>& all, const std::string& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

/// The filters that reject a member.
std::uint32_t rejections(const host& h, const wish& what, member_id target) {
  const bool is_foreign =
      !what.allowed_groups.empty() &&
      std::none_of(what.allowed_groups.begin(), what.allowed_groups.end(),
                   [&](const std::string& group) { return contains(h.groups, group); });
  const std::uint32_t foreign = is_foreign ? bit(outside_project) : 0;
  if (target) return foreign | (h.id == target ? 0 : bit(not_target));
  const bool is_asked_for = !what.group.empty() && contains(h.groups, what.group);
  const std::pair<rule, bool> rules[] = {
      {offline, !h.is_online},
      {evacuated, h.is_evacuated},
      {manual, h.takes == "manual"},
      {only_by_group, h.takes == "group" && !is_asked_for},
      {outside_group, !what.group.empty() && !is_asked_for},
      {wrong_architecture, !architectures::can_run(h.architecture, what.architecture)},
      {already_there, h.id == what.away_from},
      {full_disk, h.has.full.contains("default") || h.has.full.contains(what.takes.pool)},
      {no_pool, !what.takes.pool.empty() && (!h.pools.contains(what.takes.pool) ||
                                             h.has.hanging.contains(what.takes.pool))}};
  std::uint32_t all = foreign;
  for (const auto& [which, rejects] : rules)
    if (rejects) all |= bit(which);
  return all;
}

constexpr std::uint64_t fullest = 0x3fff;
/// After who has room, before who has promised more than there is.
constexpr std::uint64_t unknown_full = 1001;

/// Of one thing, with the instance on it: per mille.
std::uint64_t share(const room& of, std::uint64_t promised, std::uint64_t asked) {
  if (of.total == 0) return 0;
  const auto then = static_cast<double>(std::max(of.used, promised) + asked);
  return static_cast<std::uint64_t>(std::ceil(1000 * then / static_cast<double>(of.total)));
}

/// What decides on a member beyond its record and the number of its instances.
class appraisal {
public:
  appraisal(const fleet& members, const wish& what) : members_(members), what_(what) {
    if (what.takes.beside.empty()) return;
    on_members_ = members.group(what.takes.beside);
    for (const auto& h : members.hosts())
      if (const auto at = on_members_.find(h.id); at != on_members_.end()) {
        in_domains_[h.failure_domain] += at->second;
        most_ = std::max(most_, beside(h));
      }
  }

  [[nodiscard]] bool is_needed() const {
    return what_.by_resources || what_.must_fit || !what_.takes.beside.empty() ||
           !what_.without_machines.empty() || !what_.emulating.empty() || !what_.unsuitable.empty();
  }

  [[nodiscard]] std::uint64_t beside(const host& h) const {
    if (what_.near.over_domains) {
      const auto at = in_domains_.find(h.failure_domain);
      return at == in_domains_.end() ? 0 : at->second;
    }
    return on_member(h);
  }

  [[nodiscard]] std::uint64_t fullness(const host& h) const {
    if (!what_.by_resources) return 0;
    if (h.has.memory.total == 0) return unknown_full;
    const auto& now = members_.taken(h.id);
    return std::min(fullest, std::max({share(h.has.cpus, now.cpus, what_.takes.cpus),
                                       share(h.has.memory, now.memory, what_.takes.memory),
                                       disk_share(h, now)}));
  }

  [[nodiscard]] std::uint32_t rejections(const host& h) const {
    const auto among = [&](const std::vector<member_id>& some, rule which) {
      return std::find(some.begin(), some.end(), h.id) == some.end() ? 0 : bit(which);
    };
    // For a 32-bit instance the list names the members that have no 32-bit mode.
    const auto unable =
        architectures::is_personality(what_.architecture) ? wrong_architecture : no_machines;
    std::uint32_t all = among(what_.without_machines, unable) | among(what_.emulating, no_kvm) |
                        among(what_.unsuitable, lacks_resources);
    const auto there = beside(h);
    if (what_.near.is_strict && !what_.takes.beside.empty() &&
        (what_.near.is_compact ? most_ > 0 && there == 0 : there > 0))
      all |= bit(wrong_place);
    if (!what_.must_fit) return all;
    const auto& now = members_.taken(h.id);
    if (share(h.has.memory, now.memory, what_.takes.memory) > 1000 || disk_share(h, now) > 1000)
      all |= bit(full);
    return all;
  }

  /// The lower the better: place, its member, fullness, instances.
  [[nodiscard]] std::uint64_t score(std::uint32_t at) const {
    constexpr std::uint64_t places = 0xfff;
    const auto& h = members_.hosts()[at];
    const auto there = std::min(beside(h), places);
    const auto first = what_.near.is_compact ? places - there : there;
    const auto second = std::min<std::uint64_t>(on_member(h), 0xff);
    return first << 52 | (what_.near.is_compact ? 0xff - second : second) << 44 |
           fullness(h) << 30 | members_.instances()[at];
  }

private:
  [[nodiscard]] std::uint64_t on_member(const host& h) const {
    const auto at = on_members_.find(h.id);
    return at == on_members_.end() ? 0 : at->second;
  }
  [[nodiscard]] std::uint64_t disk_share(const host& h, const promised& now) const {
    const auto pool = h.has.pools.find(what_.takes.pool);
    if (pool == h.has.pools.end()) return 0;
    const auto there = now.disk.find(what_.takes.pool);
    return share(pool->second, there == now.disk.end() ? 0 : there->second, what_.takes.disk);
  }

  const fleet& members_;
  const wish& what_;
  std::map<member_id, std::uint32_t> on_members_;
  std::map<std::string, std::uint64_t> in_domains_;
  std::uint64_t most_ = 0;
};

struct ranked {
  std::uint64_t score;
  std::uint32_t at;
};

/// Orders the members by a hash of the seed and their ids, so that a member's position among the
/// others does not depend on which further members are candidates.
std::vector<std::uint32_t> shuffled(std::vector<std::uint32_t> all, const fleet& members,
                                    std::uint64_t seed) {
  std::ranges::sort(all, {}, [&](std::uint32_t at) {
    auto hash = seed ^ members.hosts()[at].id.value;
    for (int round = 0; round < 3; ++round) hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15;
    return hash;
  });
  return all;
}

/// The best, in order. @param all in the order that decides among equals
template <class F>
std::vector<ranked> best_of(const std::vector<std::uint32_t>& all, std::size_t count, F score_of) {
  std::vector<ranked> best;
  best.reserve(std::min(all.size(), count) + 1);
  auto worst = UINT64_MAX;
  for (const auto at : all) {
    const std::uint64_t score = score_of(at);
    if (score >= worst) continue;
    best.insert(std::upper_bound(best.begin(), best.end(), score,
                                 [](std::uint64_t s, const ranked& r) { return s < r.score; }),
                {score, at});
    if (best.size() > count) best.pop_back();
    if (best.size() == count) worst = best.back().score;
  }
  return best;
}

/// Why the first goes before the second, in the words of the first or the second.
std::string difference(const verdict& first, const verdict& second, bool of_first) {
  if (first.beside != second.beside)
    return of_first                       ? "best for its placement group"
           : second.beside > first.beside ? "more of the placement group"
                                          : "fewer of the placement group";
  if (first.full != second.full) {
    if (of_first) return "least full";
    if (second.full == unknown_full) return "usage unknown";
    return std::to_string((second.full + 9) / 10) + " % full";
  }
  if (first.instances != second.instances)
    return of_first ? "fewest instances"
                    : std::to_string(second.instances - first.instances) + " more";
  return of_first ? "chosen among equally suitable members" : "equally suitable";
}

}  // namespace

short_list filter(const fleet& members, const wish& what, member_id target) {
  short_list all;
  for (std::uint32_t at = 0; at < members.hosts().size(); ++at)
    if (const auto by = rejections(members.hosts()[at], what, target))
      all.out.push_back({at, by});
    else
      all.left.push_back(at);
  return all;
}

const short_list& short_lists::of(const fleet& members, const wish& what, member_id target) {
  if (all_.size() >= lists_max) all_.clear();
  const auto [at, is_new] = all_.try_emplace({what.architecture, what.group, what.takes.pool,
                                              what.allowed_groups, target, what.away_from});
  if (is_new) at->second = filter(members, what, target);
  return at->second;
}

placement choose(const fleet& members, const wish& what, const short_list& from,
                 std::size_t verdicts) {
  const appraisal more(members, what);
  std::vector<ranked> best;
  std::vector<short_list::rejected> out;
  if (more.is_needed() || what.tie_seed != 0) {
    std::vector<std::uint32_t> fit;
    for (const auto at : from.left)
      if (const auto by = more.rejections(members.hosts()[at]))
        out.push_back({at, by});
      else
        fit.push_back(at);
    if (what.tie_seed != 0) fit = shuffled(std::move(fit), members, what.tie_seed);
    best = best_of(fit, verdicts, [&](std::uint32_t at) { return more.score(at); });
  } else {
    best = best_of(from.left, verdicts,
                   [&counts = members.instances()](std::uint32_t at) { return counts[at]; });
  }
  const auto kept = std::min(verdicts, out.size() + from.out.size());
  out.insert(out.end(), from.out.begin(),
             from.out.begin() + static_cast<std::ptrdiff_t>(kept - std::min(kept, out.size())));
  out.resize(kept);
  placement p;
  p.verdicts.reserve(best.size() + kept);
  const auto tell = [&](std::uint32_t at, std::string by) {
    const auto& h = members.hosts()[at];
    p.verdicts.push_back(
        {h.id, h.name, std::move(by), members.instances()[at], more.beside(h), more.fullness(h)});
  };
  for (const auto& one : best) tell(one.at, {});
  for (const auto& one : out) tell(one.at, texts_of(one.by));
  if (!best.empty()) p.chosen = p.verdicts.front().id;
  p.others = members.hosts().size() - p.verdicts.size();
  return p;
}

std::string told(const placement& p) {
  std::string text;
  const auto add = [&](const std::string& name, const std::string& why) {
    text += (text.empty() ? "" : "; ") + name + ": " + why;
  };
  for (std::size_t i = 0; i < p.verdicts.size(); ++i) {
    const auto& v = p.verdicts[i];
    const bool has_next = i + 1 < p.verdicts.size() && p.verdicts[i + 1].rejected_by.empty();
    if (!v.rejected_by.empty())
      add(v.name, v.rejected_by);
    else if (i > 0)
      add(v.name, difference(p.verdicts.front(), v, false));
    else
      add(v.name, has_next ? difference(v, p.verdicts[1], true) : "the only remaining candidate");
  }
  if (p.others) text += "; and " + std::to_string(p.others) + " others";
  return text;
}

}  // namespace muster::scheduler
