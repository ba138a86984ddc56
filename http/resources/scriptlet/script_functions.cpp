#include "http/resources/scriptlet/script_functions.hpp"

#include "actors/node/node.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

namespace {

constexpr std::size_t answer_bytes_max = 32u << 20;

reports::report_host_state state_request(const member& of) { return {of.name}; }
reports::report_host_resources resources_request(const member&) { return {}; }

/// A value of the configuration in bytes; 0: not set.
result<std::uint64_t> bytes_in(const std::string& value, const char* what) {
  if (value.empty()) return std::uint64_t{0};
  if (const auto n = units::bytes(value)) return *n;
  return fail(errc::refused,
              "Failed to calculate instance resource usage: Failed parsing instance "
              "resources " +
                  std::string(what) + ": Invalid value: " + value);
}

std::string root_size(const device_map& devices) {
  for (const auto& [name, device] : devices)
    if (value_in(device, "type") == "disk" && value_in(device, "path") == "/")
      return value_in(device, "size");
  return {};
}

std::string list_of(const std::vector<std::string>& objects) {
  json_writer w;
  w.begin_array();
  for (const auto& o : objects) w.raw(o);
  return w.end_array().take();
}

}  // namespace

script_functions::script_functions(api& a, member_reports& reports, const state_view& s,
                                   const workflows::placement_request& about,
                                   const scheduler::placement& seen, const script_log& log)
    : api_(a),
      reports_(reports),
      state_(s),
      about_(about),
      seen_(seen),
      log_(log),
      whole_(expand(s, about.what)) {
  for (const auto& v : seen.verdicts)
    if (const auto m = s.row<member>({}, {v.id.value}); m && v.rejected_by.empty())
      candidates_.push_back(*m);
  asked_ = candidates_;
  const auto self = s.row<member>({}, {a.server().self().value});
  if (self && std::none_of(asked_.begin(), asked_.end(),
                           [&](const member& m) { return m.id() == self->id(); }))
    asked_.push_back(*self);
}

std::string script_functions::request() const {
  const auto& i = about_.what;
  json_writer w;
  w.begin_object().field("architecture", i.architecture);
  w.field("config", whole_.config).field("devices", whole_.devices);
  w.field("ephemeral", i.ephemeral)
      .field("profiles", i.profiles)
      .field("stateful", instances::vms::has_saved_state(i));
  w.field("description", i.description).field("name", i.name).key("source").raw(about_.source);
  w.field("instance_type", about_.instance_type);
  w.field("type", i.type).field("start", about_.start).field("reason", about_.reason);
  return w.field("project", project_name(state_, i.head.project)).end_object().take();
}

std::string script_functions::candidates() const {
  std::vector<std::string> all;
  for (const auto& m : candidates_) all.push_back(render::member(api_, state_, m));
  return list_of(all);
}

result<std::string> script_functions::answer(const std::string& function, strings arguments) {
  using answerer = result<std::string> (script_functions::*)(const strings&);
  static const std::map<std::string, answerer> all{
      {"get_cluster_member_states", &script_functions::states},
      {"get_cluster_member_resources", &script_functions::resources},
      {"get_instance_resources", &script_functions::instance_resources},
      {"get_instances", &script_functions::instances},
      {"get_instances_count", &script_functions::instances_count},
      {"get_cluster_members", &script_functions::cluster_members},
      {"get_project", &script_functions::project_named}};
  const auto at = all.find(function);
  if (at == all.end()) return fail(errc::bad_request, "there is no such function");
  arguments.resize(3);
  return (this->*at->second)(arguments);
}

/// Of the candidates and this member, by name; a text instead of a state says why there is none.
result<std::string> script_functions::states(const strings&) {
  json_writer w;
  w.begin_object();
  for (const auto& [name, state] : reports_.collect(asked_, state_request, about_.deadline)) {
    if (state)
      w.key(name).raw(*state);
    else
      w.field(name, state.error().detail);
  }
  return w.end_object().take();
}

result<std::string> script_functions::resources(const strings& arguments) {
  if (resources_.empty()) resources_ = reports_.collect(asked_, resources_request, about_.deadline);
  const auto at = resources_.find(arguments[0]);
  if (at == resources_.end()) return fail(errc::not_found, "Invalid member name: " + arguments[0]);
  return at->second;
}

result<std::string> script_functions::instance_resources(const strings&) {
  const auto or_vm_default = [&](const std::string& value, const char* usual) {
    return value.empty() && is_machine(about_.what) ? usual : value;
  };
  const auto memory =
      bytes_in(or_vm_default(value_in(whole_.config, "limits.memory"), "1GiB"), "limits.memory");
  if (!memory) return memory.error();
  const auto disk = bytes_in(or_vm_default(root_size(whole_.devices), "10GiB"), "root disk size");
  if (!disk) return disk.error();
  json_writer w;
  w.begin_object();
  w.field("cpu_cores",
          units::cpu_count(or_vm_default(value_in(whole_.config, "limits.cpu"), "1")).value_or(0));
  return w.field("memory_size", *memory).field("root_disk_size", *disk).end_object().take();
}

/// @param arguments project and location, by name; empty: all
void script_functions::each_instance(const strings& arguments,
                                     const std::function<void(const instance&)>& see) {
  std::optional<project_id> in;
  if (!arguments[0].empty()) {
    const auto p = state_.find(table::project, {}, arguments[0]);
    if (!p && state_.find(table::member, {}, arguments[0]))
      log_("warning",
           "\"" + arguments[0] + "\" is a member, not a project: the project comes first");
    if (!p) return;
    in = project_id{p->value};
  }
  const auto on = state_.find(table::member, {}, arguments[1]);
  if (!arguments[1].empty() && !on) return;
  state_.each(table::instance, in, [&](const object& o) {
    const auto* i = &std::get<instance>(o);
    instance moved;
    if (about_.decided && about_.decided->contains(i->head.id)) {
      moved = *i;
      moved.owner = about_.decided->at(i->head.id);
      i = &moved;
    }
    if (arguments[1].empty() || i->owner.value == on->value) see(*i);
    return true;
  });
}

result<std::string> script_functions::instances(const strings& arguments) {
  const auto online = api_.online();
  std::vector<std::string> all;
  std::size_t bytes = 0;
  each_instance(arguments, [&](const instance& i) {
    if (bytes > answer_bytes_max) return;
    all.push_back(instance_json::whole(state_, i, online.contains(i.owner), std::nullopt));
    bytes += all.back().size();
  });
  if (bytes > answer_bytes_max)
    return fail(errc::too_large,
                "get_instances: too many results: specify a project or a location");
  return list_of(all);
}

result<std::string> script_functions::instances_count(const strings& arguments) {
  std::uint64_t count = 0;
  each_instance(arguments, [&](const instance&) { ++count; });
  if (arguments[2] == "true")
    for (const auto& p : seen_.coming) {
      const auto on = state_.row<member>({}, {p.on.value});
      const bool is_meant =
          (arguments[0].empty() || project_name(state_, p.project) == arguments[0]) &&
          (arguments[1].empty() || (on && on->name == arguments[1]));
      if (is_meant && !state_.find(table::instance, p.project, p.name)) ++count;
    }
  return std::to_string(count);
}

/// Those that would take an instance of the group.
result<std::string> script_functions::cluster_members(const strings& arguments) {
  scheduler::placement_wish any;
  any.bounds.group = arguments[0];
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(std::clamp<workflows::clock::duration>(
          about_.deadline - workflows::clock::now(), std::chrono::milliseconds(1),
          scheduler::choice_time_max));
  const auto placed = about_.ranked ? api_.work().rank({.bounds = any.bounds}, left)
                                    : workflows::rank_members(api_.work(), any);
  if (!placed) return placed.error();
  std::vector<std::string> all;
  for (const auto& m : state_.all<member>())
    for (const auto& v : placed->verdicts)
      if (v.id == m.id() && v.rejected_by.empty()) all.push_back(render::member(api_, state_, m));
  return list_of(all);
}

result<std::string> script_functions::project_named(const strings& arguments) {
  const auto p = state_.by_name<project>({}, arguments[0]);
  if (!p) return fail(errc::not_found, "Project not found");
  return render::project(state_, *p);
}

}  // namespace muster::http
