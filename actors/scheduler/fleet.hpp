#pragma once
#include "schemas/basic/strong.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

/// Which member an instance goes to, and why. Pure: values in, values out.
namespace muster::scheduler {

/// What an instance takes of a member. 0: it has no limit.
struct load {
  std::uint64_t cpus = 0;
  std::uint64_t memory = 0;
  std::uint64_t disk = 0;
  std::string pool;    ///< that its root disk lies in
  std::string beside;  ///< its placement group, with the project: "1/web"; empty: none
  auto operator<=>(const load&) const = default;
};

/// As measured. 0 of all: not known.
struct room {
  std::uint64_t total = 0;
  std::uint64_t used = 0;
};
struct measured {
  room cpus;
  room memory;
  std::map<std::string, room> pools;
  std::set<std::string> full{};     ///< pools that take no new files
  std::set<std::string> hanging{};  ///< pools that do not answer
};

struct host {
  member_id id;
  std::string name;
  std::string architecture;
  std::string failure_domain;
  std::string takes;  ///< its `scheduler.instance`: all, manual, or group (only by group)
  std::vector<std::string> groups;
  std::set<std::string> pools;  ///< that are made there
  bool is_online = false;
  bool is_evacuated = false;
  measured has{};
};

/// An instance that was chosen for, and whose record is still to come.
struct pending {
  project_id project;
  std::string name;
  member_id on;
};

/// Sums over the instances of one member.
struct promised {
  std::uint32_t instances = 0;
  std::uint64_t cpus = 0;
  std::uint64_t memory = 0;
  std::map<std::string, std::uint64_t> disk;  ///< by pool
};

/// The members, by id, with what their instances take. A value: whoever plans takes a copy.
class fleet {
public:
  /// The members as they are now; what is taken of them stays.
  void set_hosts(std::vector<host> all);
  void take(member_id on, const load& what);
  void give_back(member_id on, const load& what);
  /// Nothing is taken of it any more.
  void forget(member_id on);
  /// Clears the sums of the instances' limits. Keeps the numbers of instances.
  void forget_limits();

  [[nodiscard]] const std::vector<host>& hosts() const { return hosts_; }
  /// How many instances each has, in their order: what most choices read and nothing else.
  [[nodiscard]] const std::vector<std::uint32_t>& instances() const { return instances_; }
  [[nodiscard]] const promised& taken(member_id on) const;
  /// How many instances of a placement group each member has.
  [[nodiscard]] std::map<member_id, std::uint32_t> group(const std::string& beside) const;

private:
  /// Where it is among the hosts; their number if it is none.
  [[nodiscard]] std::size_t place_of(member_id id) const;

  std::vector<host> hosts_;
  std::vector<std::uint32_t> instances_;
  std::map<member_id, promised> taken_;  ///< also of who is no member any more
  std::map<std::string, std::map<member_id, std::uint32_t>> groups_;
};

}  // namespace muster::scheduler
