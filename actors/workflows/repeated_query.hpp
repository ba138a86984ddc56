#pragma once
#include "actors/workflows/context.hpp"
#include "storage/threads/waits.hpp"

namespace muster::workflows {

constexpr auto member_query_timeout = std::chrono::seconds(1);
constexpr auto member_query_retry_delay = std::chrono::milliseconds(20);

/// Sends the query to every other online member until the member answers, and returns the replies
/// by member name. A reply is absent if the member did not answer in time.
/// @param takes_work each query restarts the member's work, so each retry gets more time
template <class Request>
std::map<std::string, std::optional<rpc::reply_of<Request>>> query_until_answered(
    const context& ctx, const Request& request, bool takes_work = false) {
  const auto begun = clock::now();
  const auto deadline = begun + (takes_work ? limits::parts_deadline : limits::seen_deadline);
  auto waiting = ctx.others_online(*ctx.server().local_view());
  std::map<std::string, std::optional<rpc::reply_of<Request>>> replies;
  for (const auto& m : waiting) replies[m.name];
  while (!waiting.empty() && clock::now() < deadline) {
    const auto more = takes_work ? clock::now() - begun : clock::duration{};
    const auto said = ctx.peers().query_each(
        waiting, [&](const member&) { return request; },
        std::min(deadline - clock::now(), member_query_timeout + more));
    std::vector<member> silent;
    const auto online = ctx.online();
    for (std::size_t i = 0; i < waiting.size(); ++i) {
      if (said[i])
        replies[waiting[i].name] = *said[i];
      else if (online.contains(waiting[i].id()))
        silent.push_back(std::move(waiting[i]));
      else  // no wait for an offline member: it catches up before it counts as online again
        replies.erase(waiting[i].name);
    }
    if (silent.size() == waiting.size())
      storage::pause(member_query_retry_delay, "the answers of other members");
    waiting = std::move(silent);
  }
  return replies;
}

}  // namespace muster::workflows
