#include "tools/doctor/doctor.hpp"

#include "schemas/json/json_writer.hpp"
#include "tools/doctor/findings.hpp"
#include "tools/doctor/gather.hpp"
#include "tools/doctor/vm_checks.hpp"

#include <algorithm>
#include <iomanip>
#include <iostream>

namespace muster::doctor {

namespace {

constexpr int exit_code_without_checks = 3;
constexpr level worst_first[]{level::error, level::warning, level::unchecked, level::note,
                              level::ok};

std::int64_t count_of(const findings& all, level severity) {
  return std::ranges::count(all, severity, &finding::severity);
}

void print_json(const findings& all) {
  json_writer w;
  w.begin_object().key("summary").begin_object();
  for (const auto severity : worst_first) w.field(name_of(severity), count_of(all, severity));
  w.end_object().key("findings").begin_array();
  for (const auto& one : all) {
    w.begin_object().field("check", one.check).field("level", name_of(one.severity));
    w.field("message", one.message).field("fix", one.fix).end_object();
  }
  std::cout << w.end_array().end_object().text() << "\n";
}

void print_text(const findings& all, bool shows_all) {
  constexpr int level_width = 11;
  std::string summary;
  for (const auto severity : worst_first) {
    summary += (summary.empty() ? "" : ", ") + std::string(name_of(severity)) + ": " +
               std::to_string(count_of(all, severity));
    for (const auto& one : all) {
      if (one.severity != severity || (severity == level::ok && !shows_all)) continue;
      std::cout << std::left << std::setw(level_width) << name_of(severity) << one.check << ": "
                << one.message << "\n";
      if (!one.fix.empty())
        std::cout << std::setw(level_width) << ""
                  << "fix: " << one.fix << "\n";
    }
  }
  std::cout << "\n"
            << summary
            << (shows_all ? "\n" : " (--all also lists the passed checks and the versions)\n");
}

int print_findings(const findings& all, const options& with) {
  if (with.as_json)
    print_json(all);
  else
    print_text(all, with.shows_all || with.checks_vms);
  return exit_code(all);
}

}  // namespace

int run(const options& with) {
  if (with.checks_vms) return print_findings(check_vms(with.data_dir), with);
  auto seen = gather_host();
  if (const auto gathered = gather_cluster(with.data_dir, with.address, with.token, seen);
      !gathered) {
    std::cerr << "muster: " << gathered.error().detail << "\n";
    return exit_code_without_checks;
  }
  auto all = evaluate_host(seen);
  std::ranges::move(evaluate_cluster(seen), std::back_inserter(all));
  return print_findings(all, with);
}

}  // namespace muster::doctor
