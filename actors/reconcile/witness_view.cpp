#include "actors/reconcile/witness_view.hpp"

#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::reconcile {

namespace {

class witness_view final : public state_view {
public:
  explicit witness_view(std::unique_ptr<state_view> whole) : whole_(std::move(whole)) {}

  [[nodiscard]] row_ptr get(const row_key& key) const override {
    return is_hidden(key.where) ? nullptr : whole_->get(key);
  }
  [[nodiscard]] std::optional<object_id> find(table where, project_id project,
                                              std::string_view name) const override {
    return is_hidden(where) ? std::nullopt : whole_->find(where, project, name);
  }
  void each(table where, std::optional<project_id> project, const visitor& see) const override {
    if (!is_hidden(where)) whole_->each(where, project, see);
  }
  [[nodiscard]] std::vector<row_key> find_referrers(const target& to, table from,
                                                    std::optional<project_id> project,
                                                    std::size_t most) const override {
    return is_hidden(from) ? std::vector<row_key>{}
                           : whole_->find_referrers(to, from, project, most);
  }
  [[nodiscard]] log_index applied() const override { return whole_->applied(); }

private:
  static bool is_hidden(table where) {
    constexpr table hidden[]{table::storage_pool,    table::network,       table::network_lease,
                             table::network_forward, table::load_balancer, table::network_peer,
                             table::network_zone};
    return std::ranges::count(hidden, where) != 0;
  }

  std::unique_ptr<state_view> whole_;
};

}  // namespace

std::optional<acting_member> with_hosted_objects(std::optional<acting_member> me) {
  if (me && is_witness(*me->view, me->self))
    me->view = std::make_unique<witness_view>(std::move(me->view));
  return me;
}

}  // namespace muster::reconcile
