#include "schemas/json/json_writer.hpp"
#include "tools/commands/commands.hpp"
#include "tools/own_member.hpp"

#include <iostream>

namespace muster::tools {

namespace {

status set_failover_suspended(const std::string& data_dir, bool is_suspended) {
  const auto body =
      json_writer().begin_object().field("suspended", is_suspended).end_object().take();
  MUSTER_TRY(
      ask_member_text(data_dir, "PUT", "/1.0/cluster/failover", body, std::chrono::seconds(60)));
  std::cout << (is_suspended
                    ? "No instance is fenced or fails over until you run: muster failover resume\n"
                    : "Failover is resumed. To see when the instances are protected again, run: "
                      "muster replica list\n");
  return ok();
}

}  // namespace

void add_failover(CLI::App& app, ended& how) {
  const auto data_dir = std::make_shared<std::string>();
  auto* all =
      app.add_subcommand("failover", "Suspend fencing and failover for planned network work")
          ->require_subcommand(1);
  for (const bool suspends : {true, false}) {
    auto* to = suspends ? all->add_subcommand(
                              "suspend",
                              "Keep all instances running where they are, even without a quorum")
                        : all->add_subcommand("resume", "Turn fencing and failover on again");
    add_data_dir(to, *data_dir);
    add_remote(to);
    to->callback(
        [data_dir, suspends, &how] { how = end_of(set_failover_suspended(*data_dir, suspends)); });
  }
}

}  // namespace muster::tools
