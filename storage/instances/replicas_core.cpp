#include "storage/instances/replicas_core.hpp"

#include <algorithm>
#include <charconv>
#include <set>

namespace muster::instances {

namespace {

constexpr std::string_view own_prefix = "round-";
constexpr std::string_view snapshot_prefix = "snapshot-";
constexpr std::string_view volume_prefix = "volume-";
/// How many recent syncs the owner keeps while a replica member has not reported which sync it has.
constexpr std::size_t recent_kept = 3;

std::optional<std::uint64_t> number_in(std::string_view text) {
  std::uint64_t n = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), n);
  if (text.empty() || read.ec != std::errc{} || read.ptr != text.data() + text.size())
    return std::nullopt;
  return n;
}

/// Returns whether the text is safe to use as a file name.
bool is_plain_name(std::string_view text) {
  constexpr std::size_t bytes_max = 100;
  return !text.empty() && text.size() <= bytes_max &&
         std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-';
         });
}

/// Parses a manifest line that describes a volume, or a snapshot of the last parsed volume. Returns
/// false if the line is damaged.
bool parse_volume_line(sync_manifest& note, std::string_view key, std::string_view value) {
  if (key == "volume") {
    const auto space = std::min(value.find(' '), value.size());
    const auto id = number_in(value.substr(0, space));
    const auto uuid = value.substr(std::min(space + 1, value.size()));
    note.volumes.push_back({id.value_or(0), std::string(uuid)});
    return id.value_or(0) != 0 && is_plain_name(uuid);
  }
  if (note.volumes.empty()) return false;
  note.volumes.back().snapshots.emplace_back(value);
  return is_plain_name(value);
}

/// Parses one line of a sync's manifest. Returns false if the line is damaged.
bool parse_manifest_line(sync_manifest& note, std::string_view key, std::string_view value) {
  const std::pair<std::string_view, std::string sync_manifest::*> names[]{
      {"cluster", &sync_manifest::cluster}, {"instance", &sync_manifest::instance},
      {"layout", &sync_manifest::layout},   {"base", &sync_manifest::base},
      {"mark", &sync_manifest::mark},       {"folder", &sync_manifest::dir},
      {"image", &sync_manifest::image}};
  for (const auto& [name, member] : names)
    if (key == name) {
      note.*member = value;
      return is_plain_name(value);
    }
  if (key == "ahead") note.is_ahead = true;
  if (key == "tree") {
    note.of.tree = value;
    return value.empty() || is_plain_name(value);
  }
  if (key == "snapshot") {
    note.snapshots.emplace_back(value);
    return is_plain_name(value);
  }
  if (key == "volume" || key == "volume snapshot") return parse_volume_line(note, key, value);
  const std::pair<std::string_view, std::uint64_t*> numbers[]{{"generation", &note.of.generation},
                                                              {"number", &note.number},
                                                              {"coming", &note.incoming},
                                                              {"came", &note.received_ms}};
  for (const auto& [name, to] : numbers)
    if (key == name) {
      const auto n = number_in(value);
      *to = n.value_or(0);
      return n.has_value();
    }
  return true;  // ignore keys of newer builds
}

bool contains(const std::vector<std::string>& all, const std::string& one) {
  return std::find(all.begin(), all.end(), one) != all.end();
}

}  // namespace

std::string text_of(const sync_manifest& note) {
  auto text = "cluster: " + note.cluster + "\ninstance: " + note.instance +
              "\ngeneration: " + std::to_string(note.of.generation) + "\ntree: " + note.of.tree +
              "\nnumber: " + std::to_string(note.number) + "\nlayout: " + note.layout +
              "\nfolder: " + note.dir + "\ncoming: " + std::to_string(note.incoming) +
              "\ncame: " + std::to_string(note.received_ms) + "\n";
  if (!note.mark.empty()) text += "base: " + note.base + "\nmark: " + note.mark + "\n";
  if (!note.image.empty()) text += "image: " + note.image + "\n";
  if (note.is_ahead) text += "ahead: yes\n";
  for (const auto& uuid : note.snapshots) text += "snapshot: " + uuid + "\n";
  for (const auto& v : note.volumes) {
    text += "volume: " + std::to_string(v.id) + " " + v.uuid + "\n";
    for (const auto& uuid : v.snapshots) text += "volume snapshot: " + uuid + "\n";
  }
  return text.append(sync_end);
}

result<sync_manifest> parse_sync_manifest(std::string_view text) {
  sync_manifest note;
  while (!text.empty()) {
    const auto end = text.find('\n');
    const auto line = text.substr(0, end);
    if (end == std::string_view::npos) break;
    text.remove_prefix(end + 1);
    if (line == sync_end.substr(0, sync_end.size() - 1)) {
      if (note.cluster.empty() || note.instance.empty() || note.dir.empty() || note.number == 0)
        break;
      return note;
    }
    const auto colon = line.find(": ");
    if (colon == std::string_view::npos ||
        !parse_manifest_line(note, line.substr(0, colon), line.substr(colon + 2)))
      break;
  }
  return fail(errc::corrupt, "the sync record of a replica is damaged");
}

namespace {

std::string number_text(const sync_manifest& note) {
  return std::to_string(note.of.generation) + "-" + std::to_string(note.number);
}

std::string prefix_of(std::uint64_t volume) {
  return volume == 0 ? std::string(own_prefix)
                     : std::string(volume_prefix) + std::to_string(volume) + "-";
}

/// Returns the number of the replica update that created the subvolume with this name. The
/// subvolume may belong to the instance or to any of its volumes.
std::optional<sync_number> sync_of_part(const std::string& name) {
  if (!name.starts_with(volume_prefix)) return number_of_part(name);
  const auto id = std::string_view(name).substr(volume_prefix.size());
  return number_of_part(name, number_in(id.substr(0, id.find('-'))).value_or(0));
}

}  // namespace

std::string instance_part(const sync_manifest& note) { return prefix_of(0) + number_text(note); }

std::string volume_part(const sync_manifest& note, std::uint64_t volume) {
  return prefix_of(volume) + number_text(note);
}

std::string snapshot_part(const std::string& uuid) { return std::string(snapshot_prefix) + uuid; }

std::vector<part_chain> chains_of(const sync_manifest& note) {
  const auto snapshots = [](const std::vector<std::string>& uuids) {
    std::vector<std::string> all;
    all.reserve(uuids.size());
    for (const auto& uuid : uuids) all.push_back(snapshot_part(uuid));
    return all;
  };
  std::vector<part_chain> all{{0, snapshots(note.snapshots), instance_part(note)}};
  for (const auto& v : note.volumes)
    all.push_back({v.id, snapshots(v.snapshots), volume_part(note, v.id)});
  return all;
}

std::vector<std::string> snapshots_in(const sync_manifest& note) {
  auto all = note.snapshots;
  for (const auto& v : note.volumes) all.insert(all.end(), v.snapshots.begin(), v.snapshots.end());
  return all;
}

std::vector<std::string> parts_of(const sync_manifest& note) {
  std::vector<std::string> all;
  for (auto& chain : chains_of(note)) {
    for (auto& one : chain.snapshots) all.push_back(std::move(one));
    all.push_back(std::move(chain.last));
  }
  return all;
}

std::optional<sync_number> number_of_part(const std::string& name, std::uint64_t volume) {
  const auto prefix = prefix_of(volume);
  if (!name.starts_with(prefix)) return std::nullopt;
  const auto numbers = std::string_view(name).substr(prefix.size());
  const auto dash = std::min(numbers.find('-'), numbers.size());
  const auto generation = number_in(numbers.substr(0, dash));
  const auto number = number_in(numbers.substr(std::min(dash + 1, numbers.size())));
  if (!generation || !number) return std::nullopt;
  return sync_number{*generation, *number};
}

std::string mirror_volume_part(std::uint64_t volume) {
  return std::string(volume_prefix) + std::to_string(volume);
}

std::vector<mirror_part> mirror_parts(const sync_manifest& note) {
  std::vector<mirror_part> all;
  for (const auto& v : note.volumes)
    for (const auto& uuid : v.snapshots) all.push_back({snapshot_part(uuid), uuid, true, true});
  for (const auto& uuid : note.snapshots)
    all.push_back({snapshot_part(uuid), "snapshots/" + uuid, false, true});
  all.push_back({"own", note.dir});
  for (const auto& v : note.volumes) all.push_back({mirror_volume_part(v.id), v.uuid, true});
  return all;
}

bool may_follow(const std::optional<sync_manifest>& held, const sync_manifest& next) {
  return !held || sync_number{held->of.generation, held->number} <
                      sync_number{next.of.generation, next.number};
}

std::vector<std::string> unneeded_parts(const std::vector<std::string>& have,
                                        const std::vector<std::string>& snapshots,
                                        const std::map<member_id, known_parts>& reported) {
  // The instance's sync subvolumes, sorted newest first.
  std::vector<std::pair<sync_number, std::string>> rounds;
  std::vector<std::string> spare;
  for (const auto& name : have)
    if (const auto number = number_of_part(name))
      rounds.emplace_back(*number, name);
    else if (name.starts_with(snapshot_prefix) &&
             !contains(snapshots, name.substr(snapshot_prefix.size())))
      spare.push_back(name);
  std::sort(rounds.rbegin(), rounds.rend());
  const bool is_unsure =
      std::any_of(reported.begin(), reported.end(),
                  [](const auto& replica_member) { return !replica_member.second.has_value(); });
  std::map<std::uint64_t, std::size_t> kept;  // the number of syncs kept for each generation
  std::set<sync_number> gone;
  for (const auto& [number, name] : rounds) {
    const bool is_last = number.generation != rounds.front().first.generation;
    const std::size_t most = is_unsure ? (is_last ? 1 : recent_kept) : is_last ? 0 : 1;
    const bool is_reported =
        std::any_of(reported.begin(), reported.end(), [&, of = name](const auto& replica_member) {
          return replica_member.second && contains(*replica_member.second, of);
        });
    if (is_reported || kept[number.generation] < most) {
      ++kept[number.generation];
      continue;
    }
    spare.push_back(name);
    gone.insert(number);
  }
  for (const auto& name : have)
    if (name.starts_with(volume_prefix))
      if (const auto number = sync_of_part(name);
          !number || gone.contains(*number) ||
          std::none_of(rounds.begin(), rounds.end(),
                       [&](const auto& own) { return own.first == *number; }))
        spare.push_back(name);
  return spare;
}

bool may_drop_replica(const former_replica_member& here) {
  return here.seeded != 0 || (!here.is_wanted && here.is_owner_online);
}

std::size_t missing_replica_count(std::size_t wanted,
                                  const std::vector<current_replica_member>& now) {
  const auto able = static_cast<std::size_t>(std::count_if(
      now.begin(), now.end(), [](const current_replica_member& h) { return h.is_able; }));
  return wanted - std::min(wanted, able);
}

std::vector<member_id> choose_replica_members(std::size_t wanted,
                                              const std::vector<current_replica_member>& now,
                                              std::vector<replica_candidate> others) {
  if (wanted == 0) return {};
  std::vector<current_replica_member> able;
  for (const auto& h : now)
    if (h.is_able) able.push_back(h);
  std::stable_partition(able.begin(), able.end(),
                        [](const current_replica_member& h) { return h.is_seeded; });
  const bool has_enough = able.size() >= wanted && able[wanted - 1].is_seeded;
  if (has_enough) able.resize(wanted);
  // Members that are offline or no longer needed keep their replicas until enough other members
  // have complete replicas.
  std::vector<member_id> all;
  for (const auto& h : now)
    if (!has_enough || h.is_home ||
        std::any_of(able.begin(), able.end(),
                    [&](const current_replica_member& a) { return a.id == h.id; }))
      all.push_back(h.id);
  std::stable_sort(others.begin(), others.end(),
                   [](const replica_candidate& a, const replica_candidate& b) {
                     return a.is_apart != b.is_apart ? a.is_apart : a.replicas < b.replicas;
                   });
  auto missing = missing_replica_count(wanted, now);
  for (const auto& one : others)
    if (missing != 0 && std::find(all.begin(), all.end(), one.id) == all.end()) {
      all.push_back(one.id);
      --missing;
    }
  return all;
}

}  // namespace muster::instances
