#pragma once
#include "actors/problems/problem_list.hpp"
#include "http/resources/overview/verdict.hpp"
#include "tests/unit/state_world.hpp"

namespace muster {

/// A cluster of three voters, and a survey in which all is well.
struct surveyed_world : world {
  problems::seen_cluster seen{true, {1}, 1'000'000};

  explicit surveyed_world(std::uint32_t level = levels::of_this_build) : world(cluster_of_one(level)) {
    for (const char* name : {"n2", "n3"}) {
      must(create_object{join_token_for(name, name)});
      must(join_member{name, named(name, name), {}});
    }
    for (const auto& row : state.all<member>()) {
      auto& m = seen.members.emplace_back();
      m = {row.id(), row.name, "voter", "Online"};
      m.is_voter = m.is_reachable = m.has_answered = true;
    }
  }
  object_id must(command_body body) {
    const auto made = apply(std::move(body));
    BOOST_REQUIRE_MESSAGE(made.done, made.why.detail);
    return made.id;
  }
  void put(object value) {
    state::transaction tx(state);
    tx.begin({++index}, now_ms);
    tx.put(std::move(value));
    state.write(tx.changes(), {index});
  }
  row_key add_instance(const std::string& name) {
    const auto row = an_instance(*this, name);
    return {table::instance, row.head.project, must(create_object{row})};
  }
  [[nodiscard]] std::vector<problems::problem> all() const { return problems::current_problems(state, seen); }
  [[nodiscard]] http::verdict verdict() const { return http::judge(seen, all()); }
  /// Returns the steps of all problems, one in each line.
  [[nodiscard]] std::string advice() const {
    std::string text;
    for (const auto& p : all())
      for (const auto& one : p.steps) text += one.text + ": " + one.command + "\n";
    return text;
  }
};

}  // namespace muster
