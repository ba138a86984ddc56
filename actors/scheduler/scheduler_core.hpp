#pragma once
#include "actors/scheduler/fleet.hpp"

/// Which member an instance goes to, and why: filters, rank, choice.
namespace muster::scheduler {

/// How instances of one placement group stand to each other.
struct together {
  bool is_compact = false;    ///< they share a place; else each has its own
  bool over_domains = false;  ///< a place is a failure domain; else a member
  bool is_strict = false;     ///< rather no instance than one in a wrong place
};

struct wish {
  std::string architecture;                   ///< empty: any
  std::string group;                          ///< cluster group; empty: any
  std::vector<std::string> allowed_groups{};  ///< empty: all
  load takes{};
  together near{};            ///< means something with `takes.beside`
  bool by_resources = false;  ///< the least full member, not the one with the fewest instances
  bool must_fit = false;      ///< no member with too little memory or disk, as far as is known
  member_id away_from{};      ///< it moves: this member is not chosen again
  std::vector<member_id> without_machines{};  ///< of a virtual machine: they cannot run it
  std::vector<member_id> emulating{};         ///< the same: they have no KVM, and others have
  std::vector<member_id> unsuitable{};  ///< they lack its volumes, or its ports are taken there
  /// Shuffles the members that rank equally. With 0, the member with the lowest id wins.
  std::uint64_t tie_seed = 0;
};

/// What was found of a member, so that the choice can be explained.
struct verdict {
  member_id id;
  std::string name;
  std::string rejected_by;  ///< empty: it could have been chosen
  std::uint64_t instances = 0;
  std::uint64_t beside = 0;  ///< how many of the placement group are in its place
  std::uint64_t full = 0;    ///< by resources: per mille of what it has least of, then
};

struct placement {
  member_id chosen;               ///< none if every member was rejected
  std::vector<verdict> verdicts;  ///< the best first, then those that were rejected
  std::uint64_t others = 0;       ///< that are not among the verdicts
  std::vector<pending> coming{};  ///< of a look
};

/// The members that rules on records alone leave, and those they reject: alike for equal wishes
/// until the members change.
struct short_list {
  struct rejected {
    std::uint32_t at;  ///< among the fleet's hosts
    std::uint32_t by;  ///< bits, one a filter
  };
  std::vector<std::uint32_t> left;
  std::vector<rejected> out;
};
/// @param target if there is one, only it may be chosen, and only the project's groups are asked.
short_list filter(const fleet& members, const wish& what, member_id target = {});

/// Equal wishes of a burst share one list. To be cleared when the hosts are set.
class short_lists {
public:
  const short_list& of(const fleet& members, const wish& what, member_id target);
  void clear() { all_.clear(); }

private:
  struct key {
    std::string architecture;
    std::string group;
    std::string pool;
    std::vector<std::string> allowed_groups;
    member_id target;
    member_id away_from;
    auto operator<=>(const key&) const = default;
  };
  static constexpr std::size_t lists_max = 1000;
  std::map<key, short_list> all_;
};

/// How many members that could be chosen, and how many that could not, a placement tells of.
constexpr std::size_t verdicts_kept = 8;

/// Of those that are left: by the placement group, then the fewest instances, or the least full,
/// then by `wish::tie_seed`.
/// @param from of the same fleet and an equal wish
placement choose(const fleet& members, const wish& what, const short_list& from,
                 std::size_t verdicts = verdicts_kept);
inline placement place(const fleet& members, const wish& what, member_id target = {}) {
  return choose(members, what, filter(members, what, target));
}

/// In one line: "n3: fewest instances; n4: 1 more; n5: offline". It is kept with the instance,
/// whose users may see no others: how many there are it does not say.
std::string told(const placement& p);

}  // namespace muster::scheduler
