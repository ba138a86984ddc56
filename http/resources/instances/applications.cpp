#include "http/resources/instances/applications.hpp"

#include "actors/node/node.hpp"
#include "actors/state/lifecycle.hpp"
#include "actors/workflows/images/image_resolution.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/placement/image_architectures.hpp"
#include "http/resources/instances/creation.hpp"
#include "http/resources/instances/requests.hpp"
#include "schemas/projects.hpp"

namespace muster::http {

std::optional<response> create_from_registry(api& a, const request& r, const state_view& s,
                                             const json_object& body, instance_builder read) {
  if (body.object("source").text("protocol") != "oci") return std::nullopt;
  auto quest = image_query_of(a, r, body.object("source"));
  if (!quest) return error(quest.error());
  quest->of_vm = quest->of_vm || body.text("type") == machine_type;
  const auto where = api::project_of(s, r, "images");
  const auto asked = requested_placement(a, r);
  if (!where || asked.is_dry_run) return std::nullopt;
  // A placeholder image, with which the request is validated before the pull.
  image unknown;
  unknown.properties["type"] = "oci";
  auto first = read(s, unknown);
  if (!first) return error(first.error());
  const auto architectures = workflows::image_architectures_for(a.work(), s, *first, asked.target);
  if (!architectures) return error(architectures.error());
  if (workflows::find_cached_image(s, where, quest->from, quest->of_vm, architectures->front()))
    return std::nullopt;
  if (auto there = forward_to_leader(a, r)) return there;
  if (s.find(table::instance, first->head.project, first->name))
    return error(409, "Instance \"" + first->name + "\" already exists");
  auto o = a.new_operation("Creating instance", project_name(s, first->head.project));
  o.resources["instances"] = {state::path_of(s, *first)};
  return a.start_operation(
      std::move(o),
      [&a, by = a.for_whom(r), quest = *quest, where, asked, in = first->head.project,
       name = first->name, architectures = *architectures, read = std::move(read),
       start = body.flag("start")](auto& h) -> status {
        const auto before = a.server().local_view()->applied();
        const auto pulled =
            workflows::pull_first_available(a.work(), by, quest, architectures, where, h);
        if (pulled)
          MUSTER_TRY(
              workflows::bound_shared_downloads(a.work(), by, in, pulled->fingerprint, before));
        const auto now = a.server().local_view();
        auto i = pulled ? read(*now, *pulled) : pulled.error();
        MUSTER_TRY(i);
        i->name = name;
        const auto to = workflows::choose_member(a.work(), by, *now, *i, asked);
        return to ? workflows::create_on(a.work(), by, *std::move(i), *to, start) : to.error();
      });
}

}  // namespace muster::http
