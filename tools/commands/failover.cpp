#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <iostream>

namespace muster::tools {

namespace {

result<json_object> change_failover(const std::string& data_dir, json_writer& body) {
  return request_object(data_dir, "PUT", "/1.0/cluster/failover", body.end_object().take(),
                        std::chrono::seconds(60));
}

status suspend_failover(const std::string& data_dir, const std::string& duration) {
  json_writer body;
  body.begin_object().field("suspended", true);
  if (const auto ms = units::span_ms(duration); ms && !duration.empty())
    body.field("duration", *ms / 1000);
  else if (!duration.empty())
    return fail(errc::bad_request,
                "Invalid value of --for: use a duration such as 30M or \"1d 2H\"");
  const auto answer = change_failover(data_dir, body);
  MUSTER_TRY(answer);
  const auto until = answer->text("until");
  std::cout << "No instance is fenced or fails over until "
            << (until.empty() ? "" : until + ", or until ") << "you run: muster failover resume\n";
  return ok();
}

status resume_failover(const std::string& data_dir) {
  json_writer body;
  const auto answer = change_failover(data_dir, body.begin_object().field("suspended", false));
  MUSTER_TRY(answer);
  std::cout << "Failover is resumed. To see when the instances are protected again, run: muster "
               "replica list\n";
  for (const auto& text : answer->list("warnings").value_or(std::vector<std::string>{}))
    std::cout << "Warning: " << text << "\n";
  return ok();
}

}  // namespace

void add_failover(CLI::App& app, ended& how) {
  const auto data_dir = std::make_shared<std::string>();
  auto* all =
      app.add_subcommand("failover", "Suspend fencing and failover for planned network work")
          ->require_subcommand(1);
  const auto duration = std::make_shared<std::string>();
  auto* suspend = all->add_subcommand(
      "suspend", "Keep all instances running where they are, even without a quorum");
  suspend->add_option("--for", *duration,
                      "End the suspension after this time (default 1H, at most 7d)");
  suspend->callback([=, &how] { how = end_of(suspend_failover(*data_dir, *duration)); });
  auto* resume = all->add_subcommand("resume", "Turn fencing and failover on again");
  resume->callback([=, &how] { how = end_of(resume_failover(*data_dir)); });
  for (auto* to : {suspend, resume}) {
    add_data_dir(to, *data_dir);
    add_remote(to);
  }
}

}  // namespace muster::tools
