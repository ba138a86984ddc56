#include "http/resources/migration/migration.hpp"

#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/migration/instances.hpp"
#include "actors/workflows/migration/volumes.hpp"
#include "http/config/volume_keys.hpp"

namespace muster::http {

namespace {

constexpr const char* none_runs =
    "Containers cannot be moved while they run: stop it first, or copy it with --stateless";

constexpr const char* no_machines =
    "Virtual machines cannot be migrated between separate servers yet: use incus export and incus "
    "import, or muster adopt";

using end = std::optional<workflows::other_end>;

result<end> end_in(api& a, const request& r, const json_object& of) {
  const bool is_near =
      workflows::may_be_near(a.work(), !a.for_whom(r).is_bounded(), of.text("operation"));
  auto there = workflows::read_other_end(of, is_near);
  return there ? result<end>(*std::move(there)) : result<end>(there.error());
}

/// Returns the source to pull from; none in push mode, where the source connects.
result<end> source_in(api& a, const request& r, const json_object& source) {
  const auto mode = source.text("mode", "pull");
  if (mode == "push") return end{};
  if (mode == "pull") return end_in(a, r, source);
  return fail(errc::not_implemented, "Mode \"" + mode + "\" not implemented");
}

result<end> target_in(api& a, const request& r, const json_object& target) {
  return target.names().empty() ? result<end>(end{}) : end_in(a, r, target);
}

}  // namespace

response receive_instance(api& a, const request& r, const instance& i, const json_object& body,
                          node::operation o) {
  const auto source = body.object("source");
  if (is_machine(i)) return error(400, no_machines);
  if (source.flag("live")) return error(400, none_runs);
  const auto from = source_in(a, r, source);
  if (!from) return error(from.error());
  if (!*from) o.who = api::requestor_of(r);  // the sender asks for the secrets again
  const auto receive = i.head.id ? workflows::receive_again : workflows::receive_instance;
  return api::begun(
      receive(a.work(), a.for_whom(r), i, std::move(o), *from, !source.flag("instance_only")));
}

response hand_out_instance(api& a, const request& r, const state_view& s, const instance& i,
                           const json_object& body, const std::optional<instance_snapshot>& at) {
  if (is_machine(i)) return error(400, no_machines);
  const bool runs = a.driver().pid_of(i.head.id) != 0;
  if (runs && !at && body.flag("live")) return error(400, none_runs);
  const auto to = target_in(a, r, body.object("target"));
  if (!to) return error(to.error());
  return api::begun(workflows::hand_out_instance(a.work(), a.for_whom(r), s, i, at, *to,
                                                 !body.flag("instance_only")));
}

response receive_volume(api& a, const request& r, const state_view& s, const volume& v,
                        const json_object& body) {
  const auto source = body.object("source");
  const auto from = source_in(a, r, source);
  if (!from) return error(from.error());
  return api::begun(workflows::receive_volume(
      a.work(), a.for_whom(r), s, v, *from, !source.flag("volume_only"),
      [](const string_map& config) { return check_volume_config(config); }));
}

response hand_out_volume(api& a, const request& r, const state_view& s, const volume& v,
                         const json_object& body, const std::optional<volume_snapshot>& at) {
  const auto to = target_in(a, r, body.object("target"));
  if (!to) return error(to.error());
  return api::begun(workflows::hand_out_volume(a.work(), a.for_whom(r), s, v, at, *to,
                                               !body.flag("volume_only")));
}

}  // namespace muster::http
