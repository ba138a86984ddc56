#include "tools/events/events.hpp"

#include "tools/commands/commands.hpp"

namespace muster::tools {

void add_events(CLI::App& app, ended& how) {
  const auto with = std::make_shared<events_options>();
  auto* to =
      app.add_subcommand("events", "Follow the events of the cluster, as one line of JSON each");
  add_data_dir(to, with->data_dir);
  to->add_option("--since", with->since, "Begin after the event with this number");
  to->add_option("--type", with->types,
                 "Follow these types, separated by commas: lifecycle, operation, logging");
  add_remote(to);
  to->callback([with, &how] { how = end_of(follow_events(*with)); });
}

}  // namespace muster::tools
