#include "actors/host/limits/id_ranges.hpp"

#include "schemas/basic/units.hpp"

#include <algorithm>
#include <limits>

namespace muster::instances {

namespace {

constexpr std::uint64_t id_max = std::numeric_limits<unsigned>::max();

std::uint64_t end_of(const id_range& r) { return std::uint64_t{r.base} + r.count; }

bool holds(const id_range& all, const id_range& part) {
  return part.base >= all.base && end_of(part) <= end_of(all);
}

std::string line(std::uint64_t there, std::uint64_t shown, std::uint64_t count) {
  return std::to_string(there) + " " + std::to_string(shown) + " " + std::to_string(count) + "\n";
}

unsigned count_of(const id_range& on_disk, const id_range& shown) {
  return shown.count != 0 ? shown.count : on_disk.count;
}

}  // namespace

std::optional<range_wish> own_range_in(const string_map& config) {
  if (!units::is_true(value_in(config, "security.idmap.isolated")) &&
      value_in(config, "security.idmap.base").empty())
    return std::nullopt;
  const auto number = [&](const char* key) { return units::number(value_in(config, key), id_max); };
  range_wish wish;
  if (const auto size = number("security.idmap.size"); size && *size != 0)
    wish.count = static_cast<unsigned>(*size);
  if (const auto base = number("security.idmap.base")) wish.base = static_cast<unsigned>(*base);
  return wish;
}

result<id_range> choose_range(const range_wish& wish, const id_range& shared,
                              const id_range& before, std::vector<id_range> taken) {
  const auto none = [&](const std::string& why) {
    return fail(errc::refused, "Not enough uid/gid available for the container: " + why +
                                   "; /etc/subuid and /etc/subgid give root " +
                                   std::to_string(shared.count) + " IDs starting at " +
                                   std::to_string(shared.base));
  };
  if (wish.base) {
    const id_range wanted{*wish.base, wish.count};
    return holds(shared, wanted) ? result<id_range>(wanted)
                                 : none("it needs " + std::to_string(wish.count) +
                                        " IDs starting at " + std::to_string(*wish.base));
  }
  std::sort(taken.begin(), taken.end(), [](auto& a, auto& b) { return a.base < b.base; });
  const auto first_free = [&](std::uint64_t from) {
    for (const auto& t : taken)
      if (t.base < from + wish.count && from < end_of(t)) from = end_of(t);
    return from;
  };
  const auto lowest = std::uint64_t{shared.base} + usual_ids;
  const bool can_stay = before.count == wish.count && before.base >= lowest &&
                        holds(shared, before) && first_free(before.base) == before.base;
  if (can_stay) return before;
  const auto from = first_free(lowest);
  if (from + wish.count > end_of(shared))
    return none("it needs " + std::to_string(wish.count) + " isolated IDs");
  return id_range{static_cast<unsigned>(from), wish.count};
}

id_range range_on_disk(unsigned owner, const id_range& shared) {
  if (owner < usual_ids) return {};
  const bool is_ours = holds(shared, {owner, 1});
  return is_ours ? shared : id_range{owner, usual_ids};  // of other days, or of another server
}

std::string shifting(const id_range& on_disk, const id_range& shown) {
  return line(on_disk.base, shown.base, count_of(on_disk, shown));
}

std::string shifting_with_root(const id_range& on_disk, const id_range& shown) {
  const auto beyond = count_of(on_disk, shown);
  return shifting(on_disk, shown) +
         line(on_disk.base == 0 ? beyond : 0, shown.base == 0 ? beyond : 0, 1);
}

}  // namespace muster::instances
