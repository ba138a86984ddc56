#include "actors/instances/replicas/replicas_core.hpp"

#include <algorithm>
#include <charconv>
#include <set>

namespace muster::instances {

namespace {

constexpr std::string_view own_prefix = "round-";
constexpr std::string_view snapshot_prefix = "snapshot-";
constexpr std::string_view volume_prefix = "volume-";
constexpr std::size_t recent_kept = 3;  ///< a replica member may have one of these unreported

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

/// Parses the line of a volume, or of a snapshot of the last volume. Returns false if it is
/// damaged.
bool take_volume(round_note& note, std::string_view key, std::string_view value) {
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

/// Parses one line of a sync's note. Returns false if it is damaged.
bool take_line(round_note& note, std::string_view key, std::string_view value) {
  const std::pair<std::string_view, std::string round_note::*> names[]{
      {"cluster", &round_note::cluster}, {"instance", &round_note::instance},
      {"layout", &round_note::layout},   {"base", &round_note::base},
      {"mark", &round_note::mark},       {"folder", &round_note::folder},
      {"image", &round_note::image}};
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
  if (key == "volume" || key == "volume snapshot") return take_volume(note, key, value);
  const std::pair<std::string_view, std::uint64_t*> numbers[]{{"generation", &note.of.generation},
                                                              {"number", &note.number},
                                                              {"coming", &note.coming},
                                                              {"came", &note.came_ms}};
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

std::string text_of(const round_note& note) {
  auto text = "cluster: " + note.cluster + "\ninstance: " + note.instance +
              "\ngeneration: " + std::to_string(note.of.generation) + "\ntree: " + note.of.tree +
              "\nnumber: " + std::to_string(note.number) + "\nlayout: " + note.layout +
              "\nfolder: " + note.folder + "\ncoming: " + std::to_string(note.coming) +
              "\ncame: " + std::to_string(note.came_ms) + "\n";
  if (!note.mark.empty()) text += "base: " + note.base + "\nmark: " + note.mark + "\n";
  if (!note.image.empty()) text += "image: " + note.image + "\n";
  if (note.is_ahead) text += "ahead: yes\n";
  for (const auto& uuid : note.snapshots) text += "snapshot: " + uuid + "\n";
  for (const auto& v : note.volumes) {
    text += "volume: " + std::to_string(v.id) + " " + v.uuid + "\n";
    for (const auto& uuid : v.snapshots) text += "volume snapshot: " + uuid + "\n";
  }
  return text.append(round_end);
}

result<round_note> read_round(std::string_view text) {
  round_note note;
  while (!text.empty()) {
    const auto end = text.find('\n');
    const auto line = text.substr(0, end);
    if (end == std::string_view::npos) break;
    text.remove_prefix(end + 1);
    if (line == round_end.substr(0, round_end.size() - 1)) {
      if (note.cluster.empty() || note.instance.empty() || note.folder.empty() || note.number == 0)
        break;
      return note;
    }
    const auto colon = line.find(": ");
    if (colon == std::string_view::npos ||
        !take_line(note, line.substr(0, colon), line.substr(colon + 2)))
      break;
  }
  return fail(errc::corrupt, "the sync record of a replica is damaged");
}

namespace {

std::string number_text(const round_note& note) {
  return std::to_string(note.of.generation) + "-" + std::to_string(note.number);
}

std::string prefix_of(std::uint64_t volume) {
  return volume == 0 ? std::string(own_prefix)
                     : std::string(volume_prefix) + std::to_string(volume) + "-";
}

/// Returns the sync in which a part of the instance or of any volume was created.
std::optional<round_number> round_with(const std::string& name) {
  if (!name.starts_with(volume_prefix)) return number_of_part(name);
  const auto id = std::string_view(name).substr(volume_prefix.size());
  return number_of_part(name, number_in(id.substr(0, id.find('-'))).value_or(0));
}

}  // namespace

std::string own_part(const round_note& note) { return prefix_of(0) + number_text(note); }

std::string volume_part(const round_note& note, std::uint64_t volume) {
  return prefix_of(volume) + number_text(note);
}

std::string snapshot_part(const std::string& uuid) { return std::string(snapshot_prefix) + uuid; }

std::vector<part_chain> chains_of(const round_note& note) {
  const auto snapshots = [](const std::vector<std::string>& uuids) {
    std::vector<std::string> all;
    all.reserve(uuids.size());
    for (const auto& uuid : uuids) all.push_back(snapshot_part(uuid));
    return all;
  };
  std::vector<part_chain> all{{0, snapshots(note.snapshots), own_part(note)}};
  for (const auto& v : note.volumes)
    all.push_back({v.id, snapshots(v.snapshots), volume_part(note, v.id)});
  return all;
}

std::vector<std::string> snapshots_in(const round_note& note) {
  auto all = note.snapshots;
  for (const auto& v : note.volumes) all.insert(all.end(), v.snapshots.begin(), v.snapshots.end());
  return all;
}

std::vector<std::string> parts_of(const round_note& note) {
  std::vector<std::string> all;
  for (auto& chain : chains_of(note)) {
    for (auto& one : chain.snapshots) all.push_back(std::move(one));
    all.push_back(std::move(chain.last));
  }
  return all;
}

std::optional<round_number> number_of_part(const std::string& name, std::uint64_t volume) {
  const auto prefix = prefix_of(volume);
  if (!name.starts_with(prefix)) return std::nullopt;
  const auto numbers = std::string_view(name).substr(prefix.size());
  const auto dash = std::min(numbers.find('-'), numbers.size());
  const auto generation = number_in(numbers.substr(0, dash));
  const auto number = number_in(numbers.substr(std::min(dash + 1, numbers.size())));
  if (!generation || !number) return std::nullopt;
  return round_number{*generation, *number};
}

std::vector<mirror_part> mirror_parts(const round_note& note) {
  std::vector<mirror_part> all;
  for (const auto& v : note.volumes)
    for (const auto& uuid : v.snapshots) all.push_back({snapshot_part(uuid), uuid, true, true});
  for (const auto& uuid : note.snapshots)
    all.push_back({snapshot_part(uuid), "snapshots/" + uuid, false, true});
  all.push_back({"own", note.folder});
  for (const auto& v : note.volumes)
    all.push_back({std::string(volume_prefix) + std::to_string(v.id), v.uuid, true});
  return all;
}

bool may_follow(const std::optional<round_note>& held, const round_note& next) {
  return !held || round_number{held->of.generation, held->number} <
                      round_number{next.of.generation, next.number};
}

std::vector<std::string> spare_parts(const std::vector<std::string>& have,
                                     const std::vector<std::string>& snapshots,
                                     const std::map<member_id, may_have>& told) {
  std::vector<std::pair<round_number, std::string>> rounds;  // the newest first
  std::vector<std::string> spare;
  for (const auto& name : have)
    if (const auto number = number_of_part(name))
      rounds.emplace_back(*number, name);
    else if (name.starts_with(snapshot_prefix) &&
             !contains(snapshots, name.substr(snapshot_prefix.size())))
      spare.push_back(name);
  std::sort(rounds.rbegin(), rounds.rend());
  const bool is_unsure = std::any_of(told.begin(), told.end(),
                                     [](const auto& holder) { return !holder.second.has_value(); });
  std::map<std::uint64_t, std::size_t> kept;  // by generation
  std::set<round_number> gone;
  for (const auto& [number, name] : rounds) {
    const bool is_last = number.generation != rounds.front().first.generation;
    const std::size_t most = is_unsure ? (is_last ? 1 : recent_kept) : is_last ? 0 : 1;
    const bool is_told = std::any_of(told.begin(), told.end(), [&, of = name](const auto& holder) {
      return holder.second && contains(*holder.second, of);
    });
    if (is_told || kept[number.generation] < most) {
      ++kept[number.generation];
      continue;
    }
    spare.push_back(name);
    gone.insert(number);
  }
  for (const auto& name : have)
    if (name.starts_with(volume_prefix))
      if (const auto number = round_with(name);
          !number || gone.contains(*number) ||
          std::none_of(rounds.begin(), rounds.end(),
                       [&](const auto& own) { return own.first == *number; }))
        spare.push_back(name);
  return spare;
}

bool may_drop_replica(const former_holder& here) {
  return here.seeded != 0 || (!here.is_wanted && here.is_owner_online);
}

std::size_t holders_missing(std::size_t wanted, const std::vector<holder_now>& now) {
  const auto able = static_cast<std::size_t>(
      std::count_if(now.begin(), now.end(), [](const holder_now& h) { return h.is_able; }));
  return wanted - std::min(wanted, able);
}

std::vector<member_id> choose_holders(std::size_t wanted, const std::vector<holder_now>& now,
                                      std::vector<holder_to_be> others) {
  if (wanted == 0) return {};
  std::vector<holder_now> able;
  for (const auto& h : now)
    if (h.is_able) able.push_back(h);
  std::stable_partition(able.begin(), able.end(), [](const holder_now& h) { return h.is_seeded; });
  const bool has_enough = able.size() >= wanted && able[wanted - 1].is_seeded;
  if (has_enough) able.resize(wanted);
  // Surplus and offline members keep their replicas until enough others are complete.
  std::vector<member_id> all;
  for (const auto& h : now)
    if (!has_enough || h.is_home ||
        std::any_of(able.begin(), able.end(), [&](const holder_now& a) { return a.id == h.id; }))
      all.push_back(h.id);
  std::stable_sort(others.begin(), others.end(), [](const holder_to_be& a, const holder_to_be& b) {
    return a.is_apart != b.is_apart ? a.is_apart : a.replicas < b.replicas;
  });
  auto missing = holders_missing(wanted, now);
  for (const auto& one : others)
    if (missing != 0 && std::find(all.begin(), all.end(), one.id) == all.end()) {
      all.push_back(one.id);
      --missing;
    }
  return all;
}

}  // namespace muster::instances
