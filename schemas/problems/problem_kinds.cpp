#include "schemas/problems/problem_kinds.hpp"

#include <algorithm>

namespace muster::problems {

namespace {

constexpr kind_row kind_table[]{
#define SECTION(title)
#define KIND(name, type, title, effect, origin, delay_s, outage, action, step, command) \
  {kind::name,     #name,          type,    sizeof(title) > 1 ? (title) : (type),       \
   impact::effect, source::origin, delay_s, outage_relation::outage,                    \
   action,         step,           command},
#include "schemas/problems/kinds.inc"
#undef KIND
#undef SECTION
};

}  // namespace

std::span<const kind_row> all_kinds() { return kind_table; }

const kind_row& row_of(kind id) { return kind_table[static_cast<std::size_t>(id)]; }

const kind_row& kind_of_warning(std::string_view type) {
  const auto* found = std::ranges::find(kind_table, type, &kind_row::warning_type);
  return type.empty() || found == std::end(kind_table) ? row_of(kind::other) : *found;
}

}  // namespace muster::problems
