#include "actors/node/identity/run_history.hpp"

#include "storage/data_layout.hpp"

#include <algorithm>
#include <sstream>

namespace muster::node {

namespace {

constexpr std::size_t runs_kept = 64;
/// The largest difference between the incarnations (run numbers) of two successive runs. Request
/// numbers contain only 24 bits of the incarnation, and these bits must differ between successive
/// runs.
constexpr std::uint64_t incarnation_step_max = 1U << 22;

constexpr std::string_view incarnation_field = "incarnation: ";
constexpr std::string_view runs_field = "runs: ";
constexpr std::string_view exclusion_field = "excluded: ";

}  // namespace

bool run_history::contains_or_predates(incarnation recorded) const {
  return runs.empty() || recorded < runs.front() ||
         std::find(runs.begin(), runs.end(), recorded) != runs.end();
}

/// Older builds, joins and recoveries write the identity file without a history. The history then
/// restarts with the current run.
result<run_history> load_run_history(const std::string& data_dir, const storage::identity& who) {
  const auto text = storage::read_file(data_dir + paths::identity);
  MUSTER_TRY(text);
  run_history history;
  std::istringstream lines(*text);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(exclusion_field)) history.exclusion = line.substr(exclusion_field.size());
    if (!line.starts_with(runs_field)) continue;
    std::istringstream numbers(line.substr(runs_field.size()));
    for (incarnation run; numbers >> run.value;) history.runs.push_back(run);
  }
  if (history.runs.empty() || history.runs.back() != who.started) history.runs = {who.started};
  return history;
}

status store_run_history(const std::string& data_dir, const run_history& history) {
  const auto path = data_dir + paths::identity;
  const auto before = storage::read_file(path);
  MUSTER_TRY(before);
  std::ostringstream text;
  std::istringstream lines(*before);
  for (std::string line; std::getline(lines, line);)
    if (line.starts_with(incarnation_field))
      text << incarnation_field << history.runs.back().value << "\n";
    else if (!line.starts_with(runs_field) && !line.starts_with(exclusion_field))
      text << line << "\n";
  text << runs_field;
  for (const auto run : history.runs)
    text << run.value << (run == history.runs.back() ? "\n" : " ");
  if (!history.exclusion.empty()) text << exclusion_field << history.exclusion << "\n";
  return storage::write_file_durably(path, text.str());
}

void add_run(run_history& history, std::uint64_t random) {
  history.runs.push_back({history.runs.back().value + 1 + random % incarnation_step_max});
  if (history.runs.size() > runs_kept) history.runs.erase(history.runs.begin());
}

}  // namespace muster::node
