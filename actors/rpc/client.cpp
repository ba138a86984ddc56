#include "actors/rpc/client.hpp"

#include "actors/rpc/parallel.hpp"

namespace muster::rpc {

std::vector<result<std::string>> client::send_each(
    const std::vector<member>& all, const std::function<encoded_call(const member&)>& call_for,
    clock::duration timeout) const {
  constexpr std::size_t parallel_calls_max = 32;
  const caller by{{}, {}, clock::now() + timeout};
  std::vector<result<std::string>> replies(all.size(), std::string{});
  const auto ask = [&](std::size_t i) {
    replies[i] = send(by, all[i], call_for(all[i]), {.is_query = true});
  };
  run_in_parallel("query of members", all.size(), parallel_calls_max, [&] { return ask; });
  return replies;
}

}  // namespace muster::rpc
