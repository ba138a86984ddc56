#include "schemas/only_copies.hpp"

#include "schemas/file_positions.hpp"
#include "schemas/intent.hpp"
#include "schemas/projects.hpp"
#include "schemas/shared_pools.hpp"
#include "schemas/volume_replicas.hpp"

#include <algorithm>

namespace muster {

namespace {

class copy_counter {
public:
  copy_counter(const state_view& s, const std::set<member_id>& members)
      : s_(s), members_(members) {}

  /// Returns whether the members have one of these copies, and no other online member does.
  [[nodiscard]] bool have_all(const std::vector<member_id>& copies) const {
    const auto is_given_up = [&](member_id id) { return members_.contains(id); };
    return std::ranges::any_of(copies, is_given_up) && std::ranges::all_of(copies, [&](auto id) {
             return is_given_up(id) || standing_of(id).is_offline;
           });
  }
  [[nodiscard]] std::vector<member_id> copies_of(const instance& i) const {
    auto all = awaits_promotion(i) ? i.holders : i.seeded;
    if (i.status != instance_status::error || standing_of(i.owner).is_dead) all.push_back(i.owner);
    return all;
  }
  [[nodiscard]] std::vector<member_id> copies_of(const volume& v) const {
    std::vector<member_id> all;
    if (!has_lost_files(s_, v)) all.push_back(v.owner);
    for (const auto& replica : replicas_of(s_, v)) all.push_back(replica.on());
    return all;
  }

private:
  [[nodiscard]] member_standing standing_of(member_id id) const {
    return s_.row<member_standing>({}, {id.value}).value_or(member_standing{});
  }

  const state_view& s_;
  const std::set<member_id>& members_;
};

}  // namespace

std::vector<std::string> only_copies_on(const state_view& s, const std::set<member_id>& members) {
  const copy_counter theirs(s, members);
  std::vector<std::string> all;
  const auto add = [&](const char* noun, project_id in, const std::string& name) {
    all.push_back(noun + (" " + project_name(s, in)) + "/" + name);
  };
  for (const auto& i : s.all<instance>()) {
    if (theirs.have_all(theirs.copies_of(i)) && !has_shared_root(s, i))
      add("instance", i.head.project, i.name);
    for (const auto& stored : s.all<backup>(project_id{i.head.id.value}))
      if (members.contains(stored.stored_on ? stored.stored_on : i.owner))
        add("backup", i.head.project, i.name + "/" + stored.name);
  }
  for (const auto& v : s.all<volume>())
    if (const auto pool = s.row<storage_pool>({}, v.pool);
        pool && !is_shared_driver(pool->driver) && theirs.have_all(theirs.copies_of(v)))
      add("storage volume", v.head.project, v.name);
  constexpr std::size_t fingerprint_digits = 12;
  for (const auto& one : s.all<image>())
    if (theirs.have_all(one.locations))
      add("image", one.head.project, one.fingerprint.substr(0, fingerprint_digits));
  return all;
}

std::string listed_names(const std::vector<std::string>& names) {
  constexpr std::size_t listed_max = 200;
  std::string text;
  for (std::size_t n = 0; n < std::min(names.size(), listed_max); ++n)
    text += (n == 0 ? "" : ", ") + names[n];
  return names.size() > listed_max
             ? text + ", and " + std::to_string(names.size() - listed_max) + " more"
             : text;
}

}  // namespace muster
