#include "actors/node/recovery/recovery.hpp"
#include "http/listeners/addresses.hpp"
#include "schemas/json/json_reader.hpp"
#include "storage/data_layout.hpp"
#include "tools/offline/offline.hpp"
#include "tools/own_member.hpp"

#include <iostream>

namespace muster::tools {

namespace {

/// Returns why the daemon should be started, or an empty string if it need not be. Asks the daemon
/// if it is running, and otherwise inspects the data directory.
result<std::string> reason_to_run(const std::string& data_dir) {
  if (!http::load_addresses(data_dir + paths::addresses).core.empty())
    return std::string("core.https_address set");
  if (!node::is_running(data_dir)) {
    const auto here = node::look_offline(data_dir);
    if (here) return here->runs_for;
    return here.error().code == errc::not_found ? result<std::string>(std::string{}) : here.error();
  }
  const auto reported = ask_member(data_dir, "GET", "/internal/status", "");
  return reported ? result<std::string>(json_at(*reported, "runs_for").value_or(""))
                  : reported.error();
}

}  // namespace

status activate_if_needed(const std::string& data_dir) {
  const auto why = reason_to_run(data_dir);
  MUSTER_TRY(why);
  if (why->empty()) {
    std::cout << "Nothing to do: the first client starts it\n";
    return ok();
  }
  std::cout << "Daemon has " << *why << ", activating...\n" << std::flush;
  const auto there = ask_member(data_dir, "GET", "/internal/ready", "");
  return there ? ok() : status(there.error());
}

}  // namespace muster::tools
