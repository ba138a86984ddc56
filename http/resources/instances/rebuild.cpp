#include "http/resources/instances/rebuild.hpp"

#include "actors/node/node.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/workflows/due_templates.hpp"
#include "actors/workflows/instances/remakes.hpp"
#include "actors/workflows/placement/image_architectures.hpp"
#include "actors/workflows/revisions/revisions.hpp"
#include "http/resources/instances/creation.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/migration/migration.hpp"
#include "http/resources/resources.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"
#include "storage/instances/image_texts.hpp"

/// Instances that get other files, and stay what they are: those of an image, or of another one.
namespace muster::http {

namespace {

/// Remembers the volumes that the new image does not declare, so that the next rebuild keeps them.
void note_carried_volumes(const instance& before, instance& next) {
  next.config.erase(carried_volumes_key);
  if (!is_application(before.config) || !is_application(next.config)) return;
  const auto declared = image_volumes_of(next.config);
  auto carried = image_volumes_of(before.config);
  std::erase_if(carried, [&](const auto& path) { return std::ranges::count(declared, path) != 0; });
  if (!carried.empty()) next.config[carried_volumes_key] = join_command(carried);
}

response rebuild_instance(api& a, const request& r) {
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  return at_owner(a, r, "Instance not found", [&](const state_view& s, const instance& i) {
    if (i.wanted != power::stopped) return error(400, "Instance must be stopped to be rebuilt");
    if (workflows::application_managing(s, i))
      return error(400, "Cannot rebuild \"" + i.name +
                            "\": it is a replica of an application. Set "
                            "application.image in the application's profile instead, and start "
                            "this replica again");
    if (!s.all<instance_snapshot>(within(i)).empty())
      return error(
          400, "Instances with snapshots cannot be rebuilt: a restore would need the old image");
    const auto source = body->object("source");
    auto from =
        resolve_image(a, r, s, source, is_machine(i), [&]() -> result<std::vector<std::string>> {
          if (source.text("type") == "none") return std::vector{i.architecture};
          return workflows::image_architectures_for(a.work(), s, i, a.server().name());
        });
    if (!from) return error(from.error());
    if (auto fits = check_image_type(*from, i); !fits) return error(fits.error());
    if (auto good = body->good(); !good) return error(good.error());
    string_map properties;
    for (const auto& [key, value] : from->properties) properties["image." + key] = value;
    auto next = i;
    remove_image_layer_copies(next.config);
    std::erase_if(next.config, [](const auto& item) {
      return item.first == instances::own_metadata_key ||
             item.first == instances::own_templates_key ||
             item.first.starts_with(instances::own_template_prefix);
    });
    next = workflows::with_image(next, from->fingerprint, from->architecture, properties);
    if (auto runs = scheduler::check_architecture_of_owner(s, next); !runs)
      return error(runs.error());
    copy_image_layer(s, next);
    note_carried_volumes(i, next);
    workflows::record_due_templates(s, next, "create");
    const auto bring_image = image_source_of(a, r, source, next);
    if (!bring_image) return error(bring_image.error());
    auto o = a.new_operation("Rebuilding instance", project_name(s, i.head.project));
    o.resources["instances"] = {instance_json::url(s, i)};
    return a.start_operation(std::move(o), [&a, by = a.for_whom(r), i, next,
                                            bring = *bring_image](node::operations::handle& h) {
      auto here = bring ? bring(h) : ok();
      return here ? workflows::rebuild_instance(a.work(), by, i, next) : here;
    });
  });
}

}  // namespace

response refresh_instance(api& a, const request& r, const state_view& s, const instance& i,
                          const instance& from, bool with_snapshots, bool excludes_older) {
  for (const auto* one : {&i, &from})
    if (auto may = check_no_dependent_disks(*one, "refreshed"); !may) return error(may.error());
  if (excludes_older && s.only<cluster>().value_or(cluster{}).level < levels::sixth)
    return error(400, "Cannot exclude older snapshots: upgrade all cluster members first");
  if (i.head.id == from.head.id) return error(400, "An instance cannot be refreshed from itself");
  if (i.type != from.type)
    return error(400, "A " + i.type + " cannot be refreshed from a " + from.type);
  if (i.wanted != power::stopped) return error(400, "Cannot refresh a running instance");
  auto refreshed = i;
  refreshed.architecture = from.architecture;
  if (auto runs = scheduler::check_architecture_of_owner(s, refreshed); !runs)
    return error(runs.error());
  if (!with_snapshots && i.image_fingerprint != from.image_fingerprint &&
      !s.all<instance_snapshot>(within(i)).empty())
    return error(400,
                 "The instance's snapshots are based on another image: refresh the snapshots, too");
  return begin_instance_operation(
      a, s, i, "Refreshing instance", "", "",
      [&a, by = a.for_whom(r), i, from, with_snapshots, excludes_older] {
        return workflows::refresh_instance(a.work(), by, i, from, with_snapshots, excludes_older);
      });
}

void add_rebuild_routes(router& routes, api& a) {
  routes.add("POST", "/1.0/instances/{name}/rebuild",
             [&a](const request& r, const captures&) { return rebuild_instance(a, r); });
}

}  // namespace muster::http
