#include "actors/link/inspector.hpp"

#include "storage/threads/thread_cache.hpp"

#include <algorithm>

namespace muster::link {

inspector::question inspector::ask(const inspected_actor& actor) {
  const auto key = actor.name + "/" + actor.part;
  if (const auto last = last_questions_.find(key);
      last && last->reply.wait_for(clock::duration::zero()) != std::future_status::ready)
    return *last;
  struct pending {
    std::promise<std::optional<answer>> promise;
    bool is_answered = false;
    ~pending() {
      if (!is_answered) promise.set_value(std::nullopt);
    }
  };
  const auto open = std::make_shared<pending>();
  question asked{clock::now(), open->promise.get_future()};
  last_questions_.put(key, asked);
  actor.send({[open](string_map facts) {
    open->is_answered = true;
    open->promise.set_value(answer{clock::now(), std::move(facts)});
    // Otherwise each actor would collect the memory of hundreds of questions, which it frees.
    storage::release_thread_cache();
  }});
  return asked;
}

std::vector<codec::actor_report> inspector::inspect_all(
    const std::vector<inspected_actor>& actors) {
  std::vector<question> questions;
  questions.reserve(actors.size());
  for (const auto& actor : actors) questions.push_back(ask(actor));
  std::vector<codec::actor_report> reports;
  for (std::size_t i = 0; i < actors.size(); ++i) {
    const auto& [asked_at, reply] = questions[i];
    const bool is_over = reply.wait_until(asked_at + answer_timeout) == std::future_status::ready;
    const auto given = is_over ? reply.get() : std::nullopt;
    const auto waited = (given ? given->given_at : clock::now()) - asked_at;

    auto report = std::ranges::find(reports, actors[i].name, &codec::actor_report::name);
    if (report == reports.end()) report = reports.insert(report, {.name = actors[i].name});
    report->waited_us = std::max<std::uint64_t>(
        report->waited_us, static_cast<std::uint64_t>(waited / std::chrono::microseconds(1)));
    if (given)
      report->facts.insert(given->facts.begin(), given->facts.end());
    else
      (is_over ? report->stopped : report->stuck).push_back(actors[i].part);
  }
  return reports;
}

}  // namespace muster::link
