#include "actors/workflows/vaults/restore_request.hpp"

#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/basic/wall_clock.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/vault_plan.hpp"

namespace muster::workflows {

namespace {

constexpr std::pair<const char*, std::string restore_request::*> restore_texts[]{
    {"restore", &restore_request::id},  {"origin", &restore_request::origin},
    {"part", &restore_request::volume}, {"project", &restore_request::project},
    {"name", &restore_request::name},   {"step", &restore_request::step}};
constexpr std::pair<const char*, bool restore_request::*> restore_flags[]{
    {"copies", &restore_request::copies_volumes},
    {"shares", &restore_request::is_one_of_many},
    {"starts", &restore_request::starts},
    {"ignores_space", &restore_request::ignores_space},
    {"dry_run", &restore_request::is_dry_run}};
constexpr std::pair<std::string_view, name_mapping restore_request::*> restore_mappings[]{
    {"pool:", &restore_request::pools}, {"network:", &restore_request::networks}};

}  // namespace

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

string_map parameters_of(const restore_request& request) {
  string_map all{{"time", std::to_string(request.time_ms)},
                 {"as", request.is_copy ? request.name : ""}};
  for (const auto& [name, field] : restore_texts) all[name] = request.*field;
  for (const auto& [name, field] : restore_flags) all[name] = request.*field ? "1" : "";
  for (const auto& [prefix, field] : restore_mappings) {
    const auto& mapping = request.*field;
    for (const auto& [from, to] : mapping.names) all[std::string(prefix) + from] = to;
  }
  return all;
}

restore_request restore_request_of(const string_map& parameters) {
  restore_request request;
  request.time_ms = units::number(value_in(parameters, "time")).value_or(UINT64_MAX);
  for (const auto& [name, field] : restore_texts) request.*field = value_in(parameters, name);
  for (const auto& [name, field] : restore_flags)
    request.*field = !value_in(parameters, name).empty();
  for (const auto& [prefix, field] : restore_mappings)
    for (const auto& [key, value] : parameters)
      if (key.starts_with(prefix)) (request.*field).names[key.substr(prefix.size())] = value;
  request.is_copy = !value_in(parameters, "as").empty();
  if (request.is_copy) request.name = parameters.at("as");
  return request;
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
  if (request.step.empty() || s->only<cluster>().value_or(cluster{}).level < levels::sixth)
    return ok();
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
  // A failure to store the error is ignored, because the user gets the restore's error anyway.
  if (is_outstanding(*ctx.server().local_view(), v, request.origin, request.step))
    (void)store_restore_step(ctx, by, v, request, member_name, error).ok();
}

status erase_restore_step(const context& ctx, const caller& by, const vault& v,
                          const restore_request& request) {
  const auto step = ctx.server().local_view()->by_name<vault_note>(
      {v.head.id.value}, restore_step_name(request.origin, request.step));
  const auto erased = step ? ctx.submit(by, erase_object{key_of(*step), {}}) : outcome{};
  return erased || erased.error().code == errc::not_found ? ok() : status(erased.error());
}

}  // namespace muster::workflows
