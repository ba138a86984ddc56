#include "tools/box/replicas/checkpoint_streams.hpp"

#include "storage/disk/write_all.hpp"
#include "storage/driver_volumes/volumes.hpp"
#include "storage/instances/replica_store.hpp"
#include "storage/instances/stream_plan.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"

#include <algorithm>
#include <sstream>
#include <unistd.h>

namespace muster::instances {

namespace {

std::string stream_header(const planned_stream& stream) {
  std::string line = stream.name;
  for (const auto& field : {stream.state, stream.base_state, stream.resume_token})
    line += " " + (field.empty() ? "-" : field);
  return line + "\n";
}

result<planned_stream> read_stream_header() {
  constexpr std::size_t line_bytes_max = 8192;
  std::string line;
  char c = 0;
  while (line.size() < line_bytes_max && ::read(STDIN_FILENO, &c, 1) == 1 && c != '\n') line += c;
  planned_stream stream;
  std::istringstream fields(line);
  fields >> stream.name;
  for (auto* field : {&stream.state, &stream.base_state, &stream.resume_token})
    if (fields >> *field && *field == "-") field->clear();
  if (c != '\n' || !fields || stream.name.find_first_of("/.") != std::string::npos)
    return fail(errc::corrupt, "the received replica sync has an invalid stream header");
  return stream;
}

/// Deletes the remains of interrupted syncs, unless this sync continues or uses them.
status drop_unused_parts(const std::string& store, const sync_manifest& manifest,
                         const std::vector<planned_stream>& streams) {
  const auto committed = complete_parts(store);
  const auto wanted = parts_of(manifest);
  for (const auto& name : parts_in(store)) {
    const auto part = storage::inspect_subvolume(store + "/" + name);
    if (!part || committed.contains(name)) continue;
    const auto own = std::ranges::find(streams, name, &planned_stream::name);
    const bool is_used =
        own != streams.end()
            ? !own->resume_token.empty()
            : part->is_readonly &&
                  (std::ranges::count(wanted, name) != 0 ||
                   std::ranges::count(streams, part->origin, &planned_stream::base_state) != 0);
    MUSTER_TRY(is_used ? ok() : storage::drop_subvolume(store + "/" + name));
  }
  return ok();
}

result<std::string> family_of_base(const std::string& store, const planned_stream& stream) {
  if (stream.base_state.empty()) return std::string{};
  for (const auto& name : parts_in(store))
    if (const auto part = storage::find_anchor(store + "/" + name);
        part && part->attribute(storage::state_attribute) == stream.base_state)
      return part->id.family;
  return fail(errc::changed,
              "the replica no longer has the snapshot on which " + stream.name + " is based");
}

}  // namespace

status send_checkpoints(const box::send_sync& request, sync_manifest manifest) {
  storage::volume_pool pool;
  std::vector<missing_part> missing;
  for (auto chain : chains_of(manifest)) {
    chain.snapshots.push_back(chain.last);
    for (const auto& name : chain.snapshots) {
      if (request.remote_parts.contains(name)) continue;
      const auto part = storage::find_anchor(request.store + "/" + name);
      if (!part)
        return fail(errc::changed, request.store + "/" + name + " was deleted in the meantime");
      pool = part->pool;
      auto history = pool.driver->history(pool, part->id);
      MUSTER_TRY(history);
      missing.push_back({name, part->id.family, *std::move(history)});
    }
  }
  const auto streams = plan_streams(missing, request.is_full ? string_map{} : request.remote_parts);
  manifest.incoming = streams.size();
  auto header = text_of(manifest);
  for (const auto& stream : streams) header += stream_header(stream);
  if (!storage::write_all(STDOUT_FILENO, header))
    return fail(errc::unavailable, "Failed to send replica data: the output stream was closed");
  for (const auto& stream : streams)
    MUSTER_TRY(pool.driver->send(pool, stream.family,
                                 {stream.state, stream.base_state, stream.resume_token}));
  return ok();
}

status receive_checkpoints(const std::string& store, const sync_manifest& manifest) {
  std::vector<planned_stream> streams;
  while (streams.size() < manifest.incoming) {
    auto stream = read_stream_header();
    MUSTER_TRY(stream);
    streams.push_back(*std::move(stream));
  }
  MUSTER_TRY(drop_unused_parts(store, manifest, streams));
  for (const auto& stream : streams) {
    const auto family = family_of_base(store, stream);
    MUSTER_TRY(family);
    MUSTER_TRY(storage::receive_checkpoint(store + "/" + stream.name, *family,
                                           {stream.state, stream.base_state, stream.resume_token}));
  }
  return ok();
}

}  // namespace muster::instances
