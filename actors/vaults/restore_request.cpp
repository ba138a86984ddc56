#include "actors/vaults/restore_request.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/features.hpp"
#include "schemas/vault_plan.hpp"

namespace muster::workflows {

result<name_mapping> name_mapping::parse(const std::vector<std::string>& words) {
  constexpr std::size_t mappings_max = 16;
  constexpr std::size_t word_bytes_max = 130;
  name_mapping mapping;
  for (const auto& word : words) {
    const auto equals = word.find('=');
    const auto from = equals == std::string::npos ? "" : word.substr(0, equals);
    const auto to = equals == std::string::npos ? word : word.substr(equals + 1);
    if (words.size() > mappings_max || word.size() > word_bytes_max || equals == 0 || to.empty() ||
        word.find(':') != std::string::npos || !mapping.names.emplace(from, to).second)
      return fail(errc::bad_request, "Invalid pool or network " + in_quotes(word) +
                                         ": give NEW or OLD=NEW, each name once, at most 16");
  }
  return mapping;
}

std::string name_mapping::operator()(const std::string& name) const {
  return names.contains(name) ? names.at(name) : names.contains("") ? names.at("") : name;
}

std::string restore_step_name(const std::string& origin, const std::string& destination) {
  return restore_note_prefix + origin + "@" + destination;
}

bool is_outstanding(const state_view& s, const vault& v, const std::string& origin,
                    const std::string& destination) {
  return s.find(table::vault_note, {v.head.id.value}, restore_step_name(origin, destination))
      .has_value();
}

status store_restore_step(const context& ctx, const caller& by, const vault& v,
                          const restore_request& request, const std::string& member_name,
                          const std::string& error) {
  const auto s = ctx.server().local_view();
  // Store no step while members of earlier releases exist: they would mistake the record for the
  // status of a backup.
  if (request.step.empty() || !supports(*s, feature::extended_vaults)) return ok();
  auto step = note_in(*s, v, restore_step_name(request.origin, request.step));
  step.shown = request.step;
  step.owner = member_name;
  step.tried_ms = wall_ms();
  step.saved_ms = request.time_ms;
  step.error = error;
  const auto stored = ctx.submit(by, note_vault{step});
  return stored ? ok() : status(stored.error());
}

void record_restore_failure(const context& ctx, const caller& by, const vault& v,
                            const restore_request& request, const std::string& member_name,
                            const std::string& error) {
  if (is_outstanding(*ctx.server().local_view(), v, request.origin, request.step))
    ignore_error(store_restore_step(ctx, by, v, request, member_name, error),
                 "the user gets the error of the restore in any case");
}

status erase_restore_step(const context& ctx, const caller& by, const vault& v,
                          const restore_request& request) {
  const auto step = ctx.server().local_view()->by_name<vault_note>(
      {v.head.id.value}, restore_step_name(request.origin, request.step));
  const auto erased = step ? ctx.submit(by, erase_object{key_of(*step), {}}) : outcome{};
  return erased || erased.error().code == errc::not_found ? ok() : status(erased.error());
}

}  // namespace muster::workflows
