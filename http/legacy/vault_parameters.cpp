#include "http/legacy/vault_parameters.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::http {

namespace {

using workflows::name_mapping;
using workflows::restore_request;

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

/// Returns the parameters: the given ones when sending, else those of the request.
string_map exchange_work(url_fields& url, workflows::calls::vault_job_ref& part_of,
                         string_map work) {
  work["job"] = part_of.job;
  auto json = json_writer().value(work).take();
  url.number("{id}", part_of.vault.value).text("work", json);
  const auto parsed = json_object::parse(json);
  work = parsed ? parsed->texts().value_or(string_map{}) : string_map{};
  part_of.job = value_in(work, "job");
  return work;
}

}  // namespace

void describe_vault_work(url_fields& url, workflows::calls::save_to_vault& r) {
  const auto work =
      exchange_work(url, r.part_of,
                    {{r.is_volume ? "volume" : "instance", std::to_string(r.of.id.value)},
                     {"home", std::to_string(r.of.project.value)},
                     {"after", std::to_string(r.after_ms)},
                     {"waits", r.waits ? "true" : ""}});
  const auto number = [&](const char* name) {
    return units::number(value_in(work, name)).value_or(0);
  };
  r.is_volume = work.contains("volume");
  r.of = {{number("home")}, {number(r.is_volume ? "volume" : "instance")}};
  r.waits = !value_in(work, "waits").empty();
  r.after_ms = number("after");
}

void describe_vault_work(url_fields& url, workflows::calls::check_backup& r) {
  const auto work = exchange_work(url, r.part_of, {{"check", r.id}});
  url.match_if(work.contains("check"));
  r.id = value_in(work, "check");
}

void describe_vault_work(url_fields& url, workflows::calls::restore_from_vault& r) {
  const auto work = exchange_work(url, r.part_of, parameters_of(r.step));
  url.match_if(work.contains("restore"));
  r.step = restore_request_of(work);
}

void describe_vault_work(url_fields& url, workflows::calls::cancel_vault_work& r) {
  const auto work = exchange_work(url, r.part_of, {{"cancel", r.part_of.job}});
  url.match_if(work.contains("cancel"));
  r.part_of.job = value_in(work, "cancel");
}

}  // namespace muster::http
