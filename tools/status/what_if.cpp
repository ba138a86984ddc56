#include "tools/status/what_if.hpp"

#include "http/message/message.hpp"
#include "schemas/basic/limits.hpp"
#include "tools/own_member.hpp"
#include "tools/status/replicas.hpp"
#include "tools/status/screen.hpp"

#include <iomanip>
#include <iostream>
#include <map>
#include <set>

namespace muster::tools {

namespace {

enum what_if_code : int { succeeds = 0, leaves_some_down = 1, stops_writes = 2, no_answer = 3 };

std::optional<json_object> ask_what_if(const std::string& data_dir, const std::string& query,
                                       bool as_json) {
  const auto answer = ask_member(data_dir, "GET", "/internal/what-if?" + query, "");
  const auto then = answer ? json_object::parse(*answer, limits::answer_bytes_max) : answer.error();
  if (then && as_json) std::cout << *answer << "\n";
  if (then) return *then;
  std::cerr << "muster: " << then.error().detail << "\n";
  return std::nullopt;
}

/// Prints where the instances that do not fail over could be placed. Returns whether the other
/// members have room for all of these instances.
bool print_unprotected(std::ostream& out, const std::vector<json_object>& instances) {
  std::map<std::string, std::size_t> counts;
  for (const auto& i : instances) ++counts[i.text("to")];
  if (!instances.empty())
    out << "instances  " << instances.size()
        << " stop until their member is back. Elsewhere there is room for:\n";
  for (const auto& [to, count] : counts)
    if (!to.empty()) out << "  " << std::left << std::setw(20) << to << " " << count << "\n";
  for (const auto& i : instances)
    if (i.text("to").empty())
      out << "  no room for " << i.text("name") << " (" << i.text("why") << ")\n";
  return !counts.contains("");
}

/// Prints whether each protected instance would fail over, and returns whether all would.
/// @param moved receives the names of the instances that would fail over
bool print_failovers(std::ostream& out, const std::vector<json_object>& verdicts,
                     std::set<std::string>& moved) {
  bool all_move = true;
  for (const auto& verdict : verdicts) {
    if (!verdict.flag("protected")) continue;
    const auto name = verdict.text("project") + "/" + verdict.text("name");
    out << "failover   " << name << ": " << verdict_sentence(verdict) << "\n";
    if (verdict.flag("possible")) moved.insert(name);
    all_move = all_move && verdict.flag("possible");
  }
  return all_move;
}

}  // namespace

int what_if_lost(const std::string& data_dir, const std::vector<std::string>& lose, bool as_json) {
  std::string all;
  for (const auto& one : lose) all += (all.empty() ? "" : ",") + one;
  const auto then = ask_what_if(data_dir, "lose=" + http::percent_encode(all), as_json);
  if (!then) return no_answer;
  std::ostream out(as_json ? nullptr : std::cout.rdbuf());  // without a buffer, it prints nothing
  const auto objects = [&](const char* field) {
    return then->objects(field).value_or(std::vector<json_object>{});
  };
  const auto voters = then->number("voters");
  out << "writes     " << (then->flag("quorum") ? "go on" : "stop") << ": " << then->number("left")
      << " of " << voters << " voters left, " << voters / 2 + 1 << " needed\n";
  for (const auto& r : objects("roles"))
    out << std::left << std::setw(10) << r.text("name") << " " << r.text("before") << " -> "
        << r.text("after") << ": " << r.text("why") << "\n";
  std::set<std::string> moved;
  const bool all_move = print_failovers(out, objects("failover"), moved);
  for (const auto& name : then->list("fenced").value_or(std::vector<std::string>{}))
    out << "fenced     " << name << ": its member stops it until there is a quorum again\n";
  auto instances = objects("instances");
  std::erase_if(instances, [&](const json_object& i) { return moved.contains(i.text("name")); });
  const bool have_space = print_unprotected(out, instances);
  if (!then->flag("quorum")) return stops_writes;
  return have_space && all_move ? succeeds : leaves_some_down;
}

int what_if_evacuated(const std::string& data_dir, const std::string& member,
                      const std::string& mode, bool as_json) {
  const auto plan = ask_what_if(
      data_dir, "evacuate=" + http::percent_encode(member) + "&mode=" + http::percent_encode(mode),
      as_json);
  if (!plan) return no_answer;
  std::ostream out(as_json ? nullptr : std::cout.rdbuf());  // without a buffer, it prints nothing
  if (plan->flag("under_way")) out << "This evacuation is under way.\n";
  std::vector<std::vector<std::string>> rows{{"INSTANCE", "ACTION", "WHY"}};
  bool all_move = true;
  for (const auto& step : plan->objects("steps").value_or(std::vector<json_object>{})) {
    const auto to = step.text("to");
    const auto* stays = step.flag("running") ? "stop" : "stay";
    rows.push_back(
        {one_line(step.text("name")), to.empty() ? stays : "move to " + one_line(to),
         step.text("why").empty() ? "as its evacuation mode says" : one_line(step.text("why"))});
    all_move = all_move && (!to.empty() || !step.flag("must_move"));
  }
  out << (rows.size() == 1 ? one_line(member) + " has no instances.\n" : table_of(rows));
  return all_move ? succeeds : leaves_some_down;
}

}  // namespace muster::tools
