#include "actors/node/topology_reconciler.hpp"

#include <algorithm>

namespace muster::node {

namespace {

constexpr std::size_t first_asked = 3;
constexpr auto others_asked_every = std::chrono::seconds(5);

}  // namespace

void topology_reconciler::set_records(records applied) {
  const std::lock_guard guard(lock_);
  applied_ = std::move(applied);
  plan();
}

void topology_reconciler::set_log(const raft::configuration& members, member_id leader) {
  const std::lock_guard guard(lock_);
  in_log_ = members;
  leader_ = leader;
  plan();
}

void topology_reconciler::plan() {
  if (!applied_.is_large) return links_.set_mesh({});
  raft::configuration named;
  named.voters = applied_.named_first;
  named.voters.resize(std::min(named.voters.size(), first_asked));
  auto next = named.voters.empty()
                  ? link::large_topology(in_log_, applied_.members, leader_, applied_.event_hubs)
                  : link::large_topology(named, {}, leader_);
  const auto links = links_.health();
  const bool has_hub =
      next.is_hub(self_) || std::any_of(links.begin(), links.end(), [&](const auto& one) {
        return one.is_up && next.is_hub(one.id);
      });
  const auto now = std::chrono::steady_clock::now();
  const auto since = without_hub_since_.value_or(now);
  without_hub_since_ = has_hub ? std::nullopt : std::optional(since);
  if (const auto turn = (now - since) / others_asked_every; !has_hub && turn > 0)
    next = link::with_extra_hubs(std::move(next), self_, applied_.others,
                                 static_cast<std::uint64_t>(turn));
  links_.set_mesh(next);
}

}  // namespace muster::node
