#include "tools/status/drills.hpp"

#include "tools/status/screen.hpp"

#include <algorithm>

namespace muster::tools {

std::string drill_table(const json_object& response) {
  std::vector<std::vector<std::string>> rows{{"INSTANCE", "DRILL", "ON", "RESULT"}};
  for (const auto& r : response.objects("drills").value_or(std::vector<json_object>{})) {
    rows.push_back(
        {one_line(r.text("project") + "/" + r.text("name")),
         r.text("kind") + (r.text("vault").empty() ? "" : " from " + one_line(r.text("vault"))),
         r.text("member").empty() ? "-" : one_line(r.text("member")), one_line(r.text("summary"))});
    for (const auto& remark : r.list("remarks").value_or(std::vector<std::string>{}))
      rows.push_back({"", "", "", "(" + one_line(remark) + ")"});
  }
  return rows.size() == 1 ? "" : table_of(rows);
}

std::string drills_line(const json_object& overview) {
  auto passed = overview.objects("drills").value_or(std::vector<json_object>{});
  const auto count = passed.size();
  if (count == 0) return "";
  std::erase_if(passed, [](const json_object& r) { return r.text("outcome") != "passed"; });
  const auto oldest =
      std::ranges::min_element(passed, {}, [](const json_object& r) { return r.text("at"); });
  return "drills   " + std::to_string(passed.size()) + " of " + std::to_string(count) + " passed" +
         (passed.empty() ? "" : "; the oldest was " + oldest->text("summary")) +
         ": muster drill --list\n";
}

}  // namespace muster::tools
