#pragma once
#include "actors/workflows/replicas/held_replicas.hpp"
#include "actors/workflows/replicas/own_replicas.hpp"
#include "actors/workflows/replicas/replica_board.hpp"

/// How an owner makes rounds: one way for each kind of pool. All of it blocks.
namespace muster::workflows {

inline constexpr std::chrono::seconds keep_time_max{60};
struct round_way;

/// An instance as it lies here, and its next round.
struct replicated {
  instance row;
  std::string pool;
  std::string directory;
  std::string store;
  const round_way* way = nullptr;
  round_for purpose = round_for::replicas;
  instances::round_note next;
  std::string tied;         ///< why a volume of it stays on its member; empty: none does
  clock::time_point as_of;  ///< the round has all that was written by then
};

struct round_taker {
  const member& who;
  const described_replica& has;
  instances::may_have& parts;  ///< kept up to date for `tidy`
};

struct sent_round {
  std::uint64_t number = 0;  ///< an earlier one if nothing has changed
  std::uint64_t bytes = 0;
};

struct round_way {
  /// What is done once for all who get it.
  status (*begin)(const context& ctx, replicated& r);
  result<sent_round> (*send)(const context& ctx, const caller& by, const replicated& r,
                             const round_taker& to);
  /// What none of them needs goes.
  void (*tidy)(const context& ctx, const replicated& r, const replica_board::of_holders& all);
};
extern const round_way subvolume_rounds;
extern const round_way mirror_rounds;

std::string path_of_replica(const replicated& r);
status claim_store_of(const context& ctx, const replicated& r);
/// @param still a round that is as the files were at `r.as_of`
result<described_replica> ask_holder(const context& ctx, const replicated& r, const member& to,
                                     std::uint64_t still);
/// What a helper writes goes to that member, if it writes anything. Gives how many bytes.
result<std::uint64_t> post_round(const context& ctx, const caller& by, const replicated& r,
                                 const member& to, const std::vector<std::string>& helper,
                                 const std::string& message);

}  // namespace muster::workflows
