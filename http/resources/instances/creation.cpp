#include "http/resources/instances/creation.hpp"

#include "actors/host/limits/syscall_names.hpp"
#include "actors/host/qemu/hardware.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/restrictions/volatile_keys.hpp"
#include "actors/workflows/due_templates.hpp"
#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/image_resolution.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/placement/image_architectures.hpp"
#include "actors/workflows/volumes/shared_handover.hpp"
#include "http/config/instance_keys.hpp"
#include "http/config/volume_keys.hpp"
#include "http/resources/image_lookup.hpp"
#include "http/resources/instances/applications.hpp"
#include "http/resources/instances/copies.hpp"
#include "http/resources/instances/imports.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/validation/instance_validation.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/architectures.hpp"
#include "schemas/expanded.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/mac_patterns.hpp"

#include <charconv>
#include <cmath>

namespace muster::http {

namespace {

/// Returns the newest image of the instance type that has all the properties.
result<image> image_with_properties(const state_view& s, project_id where,
                                    const string_map& properties, bool of_vm) {
  auto all = listed_images(s, where);
  std::erase_if(all, [&](const image& one) {
    return (one.type == machine_type) != of_vm ||
           !std::ranges::includes(one.properties, properties);
  });
  if (all.empty())
    return fail(errc::not_found, "No image of the instance's type matches source.properties");
  return *std::ranges::max_element(all, {}, &image::made_ms);
}

}  // namespace

result<image> resolve_image(api& a, const request& r, const state_view& s,
                            const json_object& source, bool of_vm,
                            const architecture_source& wanted_architectures) {
  const auto where = api::project_of(s, r, "images");
  if (const auto type = source.text("type"); type == "none" || type == "migration") {
    const auto architectures = wanted_architectures();
    MUSTER_TRY(architectures);
    image empty;
    empty.architecture = architectures->front();
    if (of_vm) empty.type = machine_type;
    return empty;
  }
  if (const auto type = source.text("type"); type != "image" && !type.empty())
    return fail(errc::bad_request,
                "instances from source type \"" + type + "\" are not supported yet");
  auto wanted = source.text("fingerprint");
  if (auto known = find_listed_image(s, where, wanted)) return *std::move(known);
  if (names_server(source)) {
    auto query = image_query_of(a, r, source);
    MUSTER_TRY(query);
    query->of_vm = of_vm;
    const auto architectures = wanted_architectures();
    MUSTER_TRY(architectures);
    auto found = workflows::resolve_remote_image(a.work(), a.for_whom(r), s, where,
                                                 *std::move(query), *architectures);
    MUSTER_TRY(found);  // an image from a registry has been pulled already
    MUSTER_TRY(workflows::bound_shared_downloads(a.work(), a.for_whom(r), api::project_of(s, r, ""),
                                                 found->fingerprint, s.applied()));
    return found;
  }
  if (const auto alias = source.text("alias"); wanted.empty() && !alias.empty())
    if (const auto found = s.by_name<image_alias>(where, alias))
      if (auto i = s.row<image>(where, found->target)) return *std::move(i);
  if (const auto properties = source.map("properties").value_or(string_map{});
      wanted.empty() && source.text("alias").empty() && !properties.empty())
    return image_with_properties(s, where, properties, of_vm);
  if (wanted.empty()) return fail(errc::refused, "No fingerprint prefix specified for the image");
  auto found = images_like(s, where, wanted);
  if (found.size() > 1) return fail(errc::bad_request, "More than one image matches");
  if (found.empty()) return fail(errc::not_found, "Image \"" + wanted + "\" not found");
  return std::move(found.front());
}

status check_image_type(const image& from, const instance& i) {
  if ((from.type == machine_type) == is_machine(i)) return ok();
  return fail(errc::bad_request, "Requested image's type \"" +
                                     (from.type.empty() ? "container" : from.type) +
                                     "\" doesn't match instance type \"" + i.type + "\"");
}

bool names_server(const json_object& source) { return !source.text("server").empty(); }

result<workflows::image_query> image_query_of(api& a, const request& r, const json_object& source) {
  auto query = workflows::parse_image_query(source);
  MUSTER_TRY(query);
  const auto view = a.server().local_view();
  const auto in = api::project_of(*view, r, "");
  MUSTER_TRY(state::check_image_server(*view, in, query->from.server));
  workflows::apply_image_defaults(a.work(), a.for_whom(r), in, *query);
  return query;
}

result<workflows::image_source> image_source_of(api& a, const request& r, const json_object& source,
                                                const instance& i) {
  // Without a remote server, or without an image, there is nothing to download. If the image is on
  // another member, the command that creates the instance fetches it.
  if (!names_server(source) || i.image_fingerprint.empty()) return workflows::image_source{};
  auto query = image_query_of(a, r, source);
  MUSTER_TRY(query);
  query->of_vm = is_machine(i);
  query->architecture = i.architecture;
  return workflows::image_source(
      [&a, by = a.for_whom(r), query = *query, in = i.head.project,
       wanted = i.image_fingerprint](node::operations::handle& h) -> status {
        const auto before = a.server().local_view()->applied();
        MUSTER_TRY(workflows::ensure_image(a.work(), by, query, in, wanted, h));
        return workflows::bound_shared_downloads(a.work(), by, in, wanted, before);
      });
}

workflows::placement_options requested_placement(const api& a, const request& r) {
  workflows::placement_options options;
  options.target = r.parameter("target");
  options.is_dry_run = r.parameter("explain") == "1";
  options.source = json_at(r.body, "source").value_or("{}");
  options.start = json_at(r.body, "start") == "true";
  if (const auto body = json_object::parse(r.body))
    options.instance_type = body->text("instance_type");
  if (const auto why = r.parameter("placement"); !why.empty() && a.is_of_member(r))
    options.made = {r.parameter("group"), why};
  return options;
}

response explain_placement(const instance& what, const member& to) {
  json_writer w;
  w.begin_object().field("location", to.name);
  return sync(
      w.field("placement", value_in(what.config, workflows::choice_key)).end_object().take());
}

void forward_choice(request& r, const instance& what, const member& to) {
  r.target = r.path + "?project=" + percent_encode(api::project_asked(r)) +
             "&target=" + percent_encode(to.name) +
             "&group=" + percent_encode(value_in(what.config, workflows::group_key)) +
             "&placement=" + percent_encode(value_in(what.config, workflows::choice_key));
}

namespace {

/// Sets the limits that an instance type such as "c2-m4" (2 CPUs, 4 GiB of memory) stands for. A
/// fraction of a CPU becomes a CPU allowance.
status apply_instance_type(const std::string& type, string_map& config) {
  if (type.empty()) return ok();
  const auto unknown = [&] {
    return fail(errc::bad_request,
                "Instance type \"" + type +
                    "\" is not known: specify CPUs and GiB of memory, such as c2-m4 or c0.5-m0.2");
  };
  const auto number_in = [](std::string_view text) -> std::optional<double> {
    double n = 0;
    const auto [end, bad] = std::from_chars(text.data(), text.data() + text.size(), n);
    const bool is_one = bad == std::errc{} && end == text.data() + text.size() && n > 0 && n < 1e6;
    return is_one ? std::optional(n) : std::nullopt;
  };
  std::string_view rest = type;
  while (!rest.empty()) {
    const auto end = std::min(rest.find('-'), rest.size());
    const auto n = number_in(rest.substr(1, end - 1));
    if (!n || (rest[0] != 'c' && rest[0] != 'm')) return unknown();
    if (rest[0] == 'm')
      config.try_emplace("limits.memory", std::to_string(static_cast<int>(*n * 1024)) + "MiB");
    if (rest[0] == 'c') {
      const auto whole = static_cast<int>(std::ceil(*n));
      config.try_emplace("limits.cpu", std::to_string(whole));
      if (*n < whole)
        config.try_emplace("limits.cpu.allowance",
                           std::to_string(static_cast<int>(*n * 100)) + "%");
    }
    rest.remove_prefix(std::min(end + 1, rest.size()));
  }
  return ok();
}

/// Removes another server's volatile keys from `config`, and returns those that are also valid
/// here.
string_map extract_portable_keys(string_map& config) {
  string_map kept;
  std::erase_if(config, [&](const auto& item) {
    if (!item.first.starts_with("volatile.")) return false;
    if (state::is_portable_key(item.first)) kept.insert(item);
    return true;
  });
  return kept;
}

/// Returns the existing instance that the request refreshes from another server, if any.
std::optional<instance> find_refreshed(const state_view& s, const request& r,
                                       const json_object& body) {
  const auto source = body.object("source");
  if (source.text("type") != "migration" || !source.flag("refresh")) return std::nullopt;
  return find_instance(s, r, body.text("name"));
}

/// Returns the architectures that a new instance may get. An empty instance, or an instance from
/// another server, has the architecture that the request states.
result<std::vector<std::string>> architectures_asked(api& a, const state_view& s, const request& r,
                                                     const json_object& body, instance i,
                                                     const std::string& type) {
  const auto stated = architectures::kernel_name(body.text("architecture"));
  if (!stated.empty() && !names_server(body.object("source"))) return std::vector{stated};
  if (type == machine_type) i.type = machine_type;
  i.profiles = body.list("profiles").value_or(std::vector<std::string>{"default"});
  return workflows::image_architectures_for(a.work(), s, i, r.parameter("target"));
}

/// Parses the request into the record of a new instance, which has no owner yet.
/// @param pulled the image, if it has been pulled from a registry
result<instance> parse_new_instance(api& a, const state_view& s, const request& r,
                                    const json_object& body, const image* pulled = nullptr) {
  instance i;
  i.name = body.text("name");
  i.description = body.text("description");
  i.ephemeral = body.flag("ephemeral");
  i.config = body.map("config").value_or(string_map{});
  i.devices = body.devices("devices").value_or(device_map{});
  MUSTER_TRY(apply_instance_type(body.text("instance_type"), i.config));
  const auto source = body.object("source");
  auto notes = source.text("type") == "migration" ? extract_portable_keys(i.config) : string_map{};
  const auto type = r.view == "virtual-machines" ? machine_type : body.text("type");
  MUSTER_TRY(body.good());
  if (!instances::is_instance_kind(type) && !type.empty())
    return fail(errc::bad_request,
                "Instance type \"" + type + "\" is not supported on this server");
  i.head.project = api::project_of(s, r, "");
  if (!i.head.project) return fail(errc::not_found, "Project not found");
  MUSTER_TRY(check_identity(s, i, i.config));
  const auto requested = source.text("type") == "migration" ? string_map{} : i.config;
  MUSTER_TRY(keep_volatile_keys({}, i.config, false));
  auto from = pulled ? *pulled : resolve_image(a, r, s, source, type == machine_type, [&] {
    return architectures_asked(a, s, r, body, i, type);
  });
  MUSTER_TRY(from);
  if (type == machine_type || (type.empty() && from->type == machine_type)) i.type = machine_type;
  MUSTER_TRY(check_image_type(*from, i));
  const bool is_here = static_cast<bool>(from->head.id);
  i.profiles = body.list("profiles")
                   .value_or(is_here ? from->profiles : std::vector<std::string>{"default"});
  MUSTER_TRY(check_instance(s, nullptr, i));
  MUSTER_TRY(instances::check_denied_syscalls({}, requested));
  // The configuration of another instance contains that instance's addresses, which nobody has set.
  if (!body.map("config").value_or(string_map{}).contains("volatile.uuid.generation"))
    keep_requested_hwaddrs(s, requested, i);
  MUSTER_TRY(state::check_restrictions(s, nullptr, i));
  i.image_fingerprint = from->fingerprint;
  i.config.merge(std::move(notes));
  MUSTER_TRY(apply_initial_keys(s, i));
  i.architecture = from->architecture;
  // image.os selects the hardware of a VM, so a value in the request takes precedence.
  for (const auto& [key, value] : from->properties)
    if (key != "os" || !is_machine(i) || !i.config.contains("image.os"))
      i.config["image." + key] = value;
  copy_image_layer(s, i);
  workflows::record_due_templates(s, i, "create");
  if (i.name.empty()) i.name = "instance-" + node::random_hex(4);
  i.uuid = with_mac_pattern(s, i.head.project, node::make_uuid({0}));
  return i;
}

/// Refreshes an instance from another server. The instance keeps its configuration, so the
/// project's limits need no check.
response refresh_from_server(api& a, const request& r, const state_view& s, instance i,
                             const json_object& body) {
  if (auto there = a.passed_to_owner(r, s, i)) return *std::move(there);
  if (i.wanted != power::stopped) return error(400, "Instance must be stopped to be refreshed");
  if (const auto stated = body.text("architecture"); !stated.empty())
    i.architecture = architectures::kernel_name(stated);
  if (auto runs = scheduler::check_architecture_of_owner(s, i); !runs) return error(runs.error());
  auto o = a.new_operation("Refreshing instance", project_name(s, i.head.project));
  o.resources["instances"] = {instance_json::url(s, i)};
  i.config[state::base_image_key] =
      value_in(body.map("config").value_or(string_map{}), state::base_image_key);
  return receive_instance(a, r, i, body, std::move(o));
}

response create_instance(api& a, const request& r) {
  if (r.read_body) return import_instance(a, r);
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  if (body->object("source").text("type") == "copy") return copy_instance(a, r, *body);
  auto state = a.server().read(node::freshness::strict);
  if (!state) return error(state.error());
  const auto& s = *state->state;
  if (const auto there = find_refreshed(s, r, *body))
    return refresh_from_server(a, r, s, *there, *body);
  if (auto pulls = create_from_registry(a, r, s, *body, [&a, r, body = *body](auto& now, auto& of) {
        return parse_new_instance(a, now, r, body, &of);
      }))
    return *std::move(pulls);
  auto planned = parse_new_instance(a, s, r, *body);
  if (!planned) return error(planned.error());
  if (s.find(table::instance, planned->head.project, planned->name))
    return error(409, "Instance \"" + planned->name + "\" already exists");
  const auto by = a.for_whom(r);
  const auto asked = requested_placement(a, r);
  auto target = workflows::choose_member(a.work(), by, s, *planned, asked);
  if (!target) return error(target.error());
  if (asked.is_dry_run) return explain_placement(*planned, *target);
  if (target->id() != a.server().self()) {
    auto there = r;
    forward_choice(there, *planned, *target);
    auto answer = a.forward(there, *target);
    if (answer.status >= 400) workflows::release_reservation(a.work(), *planned);
    return answer;
  }
  if (auto there = workflows::check_pool_on(s, *planned, target->id()); !there)
    return error(there.error());
  planned->owner = target->id();
  auto o = a.new_operation("Creating instance", project_name(s, planned->head.project));
  planned->operation = o.uuid;
  o.resources["instances"] = {instance_json::url(s, *planned)};
  if (body->object("source").text("type") == "migration")
    return receive_instance(a, r, *std::move(planned), *body, std::move(o));
  const auto bring_image = image_source_of(a, r, body->object("source"), *planned);
  if (!bring_image) return error(bring_image.error());
  const auto volumes =
      workflows::volumes_to_gather(s, planned->head.project, planned->devices, planned->owner);
  return a.start_operation(std::move(o),
                           [&a, by, i = *planned, start = body->flag("start"), bring = *bring_image,
                            volumes](node::operations::handle& h) -> status {
                             MUSTER_TRY(workflows::gather_volumes(a.work(), by, volumes));
                             return workflows::create_instance(a.work(), by, i, start, bring, h);
                           });
}

}  // namespace

void add_instance_creation_route(router& routes, api& a) {
  routes.add("POST", "/1.0/instances",
             [&a](const request& r, const captures&) { return create_instance(a, r); });
}

}  // namespace muster::http
