#include "actors/state/networks/network_numbers.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/network_kinds.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// Returns a pointer to the allocated number of a network, forward or load balancer; null for other
/// records.
template <class Row>
auto* number_in_row(Row& row) {
  if (auto* overlay = std::get_if<network>(&row)) return &overlay->uplink_number;
  if (auto* forward = std::get_if<network_forward>(&row)) return &forward->inner_number;
  auto* balancer = std::get_if<load_balancer>(&row);
  return balancer ? &balancer->inner_number : nullptr;
}

bool needs_number(const state_view& s, const object& row) {
  const auto parent = parent_of(row);
  const auto on = table_of(row) == table::network ? std::optional(std::get<network>(row))
                                                  : s.row<network>(parent.project, parent.id);
  return on && kind_of_network(on->type).is_cluster_wide;
}

/// Allocates one of two kinds of numbers: those that select the veth pair between the host and a
/// network's router, or those that select the internal address of a forward or load balancer.
class number_pool {
public:
  number_pool(const state_view& s, bool of_uplinks)
      : is_taken_(of_uplinks ? uplink_count : inner_address_count) {
    for (const auto where : of_uplinks ? std::vector{table::network}
                                       : std::vector{table::network_forward, table::load_balancer})
      s.each(where, std::nullopt, [&](const object& row) {
        if (const auto number = *number_in_row(row); number != 0)
          is_taken_[number - 1] = true;
        else if (needs_number(s, row))
          unnumbered_.push_back(row);
        return true;
      });
  }
  /// Allocates the number that is derived from the id if it is free, or else the next free number.
  /// Numbers start at 1. Returns 0 if the first `slots_to_try` candidates are all taken.
  std::uint32_t take(object_id id, std::size_t slots_to_try) {
    for (std::size_t i = 0; i < std::min(slots_to_try, is_taken_.size()); ++i) {
      const auto slot = (id.value + i) % is_taken_.size();
      if (is_taken_[slot]) continue;
      is_taken_[slot] = true;
      return static_cast<std::uint32_t>(slot + 1);
    }
    return 0;
  }
  [[nodiscard]] std::size_t size() const { return is_taken_.size(); }
  [[nodiscard]] std::vector<object>& unnumbered() { return unnumbered_; }

private:
  std::vector<bool> is_taken_;
  std::vector<object> unnumbered_;
};

std::uint32_t slot_of(const object& row, std::uint32_t count) {
  const auto number = *number_in_row(row);
  return number != 0 ? number - 1 : static_cast<std::uint32_t>(head_of(row).id.value % count);
}

}  // namespace

std::uint32_t uplink_slot(const network& overlay) { return slot_of(overlay, uplink_count); }
std::uint32_t inner_slot(const object& published) {
  return slot_of(published, inner_address_count);
}

bool is_tunnel_id_taken(const state_view& s, object_id id) {
  if (id.value < tunnel_id_count) return false;
  const auto all = s.all<network>();
  return std::any_of(all.begin(), all.end(), [&](const network& other) {
    return other.head.id.value % tunnel_id_count == id.value % tunnel_id_count;
  });
}

status allocate_numbers(const state_view& s, const object* old, object& next) {
  auto* number = number_in_row(next);
  if (!number) return ok();
  *number = old ? *number_in_row(*old) : 0;
  if (auto* changed = std::get_if<network>(&next))
    changed->predates_isolation = old && std::get<network>(*old).predates_isolation;
  if (*number != 0 || !needs_number(s, next)) return ok();
  const bool is_network = table_of(next) == table::network;
  number_pool pool(s, is_network);
  *number = pool.take(head_of(next).id, pool.size());
  if (*number != 0) return ok();
  return fail(errc::refused,
              "Cannot create " + in_quotes(name_of(next)) +
                  ": the cluster has reached the limit of " + std::to_string(pool.size()) +
                  (is_network ? " networks" : " listen addresses on networks") + " of type ovn");
}

void number_existing_objects(transaction& tx) {
  for (const bool of_uplinks : {true, false}) {
    number_pool pool(tx, of_uplinks);
    auto& rows = pool.unnumbered();
    std::sort(rows.begin(), rows.end(),
              [](const object& a, const object& b) { return head_of(a).id < head_of(b).id; });
    for (const auto slots_to_try : {std::size_t{1}, pool.size()})
      for (auto& row : rows)
        if (auto* number = number_in_row(row); *number == 0)
          *number = pool.take(head_of(row).id, slots_to_try);
    for (const auto& row : rows) tx.put(row);
  }
  constexpr std::uint64_t vrrp_id_count = 255;
  auto info = *tx.only<cluster>();
  info.vrrp_id = static_cast<std::uint32_t>(1 + info.epoch_random % vrrp_id_count);
  tx.put(info);
}

}  // namespace muster::state
