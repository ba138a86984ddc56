#include "actors/state/planned_stops.hpp"

#include "actors/state/healing_conditions.hpp"
#include "schemas/basic/units.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <format>

namespace muster::fence {

namespace {

constexpr std::array<std::string_view, 3> stop_kind_names{"daemon", "daemon-without-recreation",
                                                          "instances"};
constexpr std::uint64_t seconds_max = std::uint64_t{1} << 33;
constexpr std::uint64_t default_grace_s = 900;
constexpr std::size_t unsynced_listed_max = 200;
/// The first word of a list of unsynced instances, because an empty value would erase the key.
constexpr std::string_view list_head = "ids";

std::string server_value(const state_view& s, const char* key) {
  return value_in(s.only<server_config>().value_or(server_config{}).config, key);
}

}  // namespace

std::optional<planned_stop> planned_stop_of(const member& m) {
  const auto words = units::list(value_in(m.own_config, stop_key));
  const auto* name = words.size() == 2 ? std::ranges::find(stop_kind_names, words[0]) : nullptr;
  if (!name || name == stop_kind_names.end()) return std::nullopt;
  planned_stop stop{static_cast<stop_kind>(name - stop_kind_names.begin()),
                    units::number(words[1]).value_or(0)};
  if (!m.own_config.contains(unsynced_key)) return stop;
  stop.unsynced.emplace();
  for (const auto& word : units::list(m.own_config.at(unsynced_key)))
    if (const auto id = units::number(word)) stop.unsynced->insert({*id});
  return stop;
}

string_map keys_of(const planned_stop& stop) {
  std::string unsynced;
  if (stop.unsynced && stop.unsynced->size() <= unsynced_listed_max) {
    unsynced = list_head;
    for (const auto id : *stop.unsynced) unsynced += "," + std::to_string(id.value);
  }
  const auto kind = stop_kind_names.at(static_cast<std::size_t>(stop.kind));
  return {{stop_key, std::format("{},{}", kind, stop.at_ms)}, {unsynced_key, unsynced}};
}

std::optional<lease_extension> extension_of(const member& m) {
  const auto words = units::list(value_in(m.own_config, extension_key));
  if (words.size() != 2) return std::nullopt;
  return lease_extension{units::number(words[0]).value_or(0), units::number(words[1]).value_or(0)};
}

string_map keys_of(const lease_extension& extension) {
  return {{extension_key, std::format("{},{}", extension.length_ms, extension.at_ms)}};
}

std::uint64_t longest_run_ms(const member& m) {
  const auto renewed_ms = longest_lease_ms(m);
  const auto extension = extension_of(m);
  if (renewed_ms == 0 || !extension) return renewed_ms;
  const auto watchdog_ms = units::number(value_in(m.own_config, watchdog_key)).value_or(0);
  return std::max(renewed_ms, extension->length_ms + watchdog_ms);
}

std::uint64_t threshold_s(const state_view& s) {
  return units::number(server_value(s, "cluster.healing_threshold"), seconds_max).value_or(0);
}

std::optional<std::uint64_t> grace_s(const state_view& s) {
  const auto value = server_value(s, grace_key);
  return value.empty() ? default_grace_s : units::number(value, seconds_max);
}

bool may_recreate_without_loss_of_member(const state_view& s) {
  return !server_value(s, grace_key).empty() && grace_s(s);
}

std::optional<std::uint64_t> suspension_end_ms(const state_view& s) {
  if (!is_failover_suspended(s)) return std::nullopt;
  return units::number(server_value(s, suspended_until_key), seconds_max)
      .transform([](std::uint64_t end_s) { return 1000 * end_s; });
}

std::string utc_time_text(std::uint64_t ms) {
  return std::format("{:%F %T} UTC", std::chrono::sys_seconds(std::chrono::seconds(ms / 1000)));
}

}  // namespace muster::fence
