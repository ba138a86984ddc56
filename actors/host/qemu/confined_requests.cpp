#include "actors/host/qemu/confined_requests.hpp"

#include "actors/host/scriptlet/helper.hpp"
#include "schemas/json/json_writer.hpp"

#include <fstream>

namespace muster::instances::vms {

result<std::vector<std::string>> ask_confined(std::initializer_list<std::string_view> request,
                                              std::size_t parts_min, const std::string& log,
                                              qmp* qemu) {
  const auto deadline = scriptlet::clock::now() + std::chrono::seconds(20);
  scriptlet::helper process;
  MUSTER_TRY(process.start());
  MUSTER_TRY(process.send(scriptlet::encode('V', request), deadline));
  for (;;) {
    auto next = process.receive(deadline);
    MUSTER_TRY(next);
    auto& parts = next->parts;
    if (next->what == 'D' && parts.size() >= parts_min) return std::move(parts);
    if (parts.size() != 2) break;
    if (next->what == 'E') return fail(errc::bad_request, parts[0]);
    if (next->what == 'L') {
      std::ofstream(log, std::ios::app) << "scriptlet " << parts[0] << ": " << parts[1] << "\n";
      continue;
    }
    if (next->what != 'H' || !qemu) break;
    const auto reply = qemu->query_json(parts[1]);
    MUSTER_TRY(process.send(reply ? scriptlet::encode('A', {reply->json()})
                                  : scriptlet::encode('X', {reply.error().detail}),
                            deadline));
  }
  return fail(errc::corrupt, "muster-scriptlet sent an unexpected message");
}

string_map initial_variables_of(const string_map& config) {
  string_map all;
  for (const auto& item : config)
    if (item.first.starts_with("initial.") && !item.second.empty()) all.insert(item);
  return all;
}

status check_confined_keys(const string_map& config) {
  const auto initial = initial_variables_of(config);
  string_map raw;
  for (const std::string key : {"conf", "scriptlet"})
    if (const auto text = value_in(config, "raw.qemu." + key); !text.empty()) raw[key] = text;
  if (initial.empty() && raw.empty()) return ok();
  const auto checked = ask_confined(
      {"check", json_writer().value(initial).take(), json_writer().value(raw).take()}, 0);
  return checked ? ok() : status(checked.error());
}

}  // namespace muster::instances::vms
