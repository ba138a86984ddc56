#include "http/resources/instances/sources.hpp"

#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "http/resources/images/image_lookup.hpp"

namespace muster::http {

namespace {

result<image> ask_image_server(api& a, const request& r, const state_view& s,
                               const workflows::image_query& quest) {
  const auto where = api::project_of(s, r, "images");
  if (workflows::is_from_registry(quest.from)) {
    node::operations::handle of_none(a.server().ops(), "");
    return workflows::pull_for_instance(a.work(), a.for_whom(r), quest, where, of_none);
  }
  auto from = workflows::find_remote_image(quest);
  if (!from) return from.error();
  if (auto known = s.by_name<image>(where, from->what.fingerprint)) return *std::move(known);
  if (from->what.architecture.empty()) from->what.architecture = quest.architecture;
  return std::move(from->what);
}

/// Returns the image for the first of `architectures` that is available, in the cache or on the
/// image server. After an error other than "not found", the server is not asked for the remaining
/// architectures.
result<image> resolve_remote_image(api& a, const request& r, const state_view& s,
                                   workflows::image_query quest,
                                   const std::vector<std::string>& architectures) {
  const auto where = api::project_of(s, r, "images");
  result<image> found = fail(errc::not_found, "Image not found");
  for (const auto& architecture : architectures) {
    quest.architecture = architecture;
    if (auto kept = workflows::find_cached_image(s, where, quest.from, quest.of_vm, architecture))
      return *std::move(kept);
    if (found.error().code == errc::not_found) found = ask_image_server(a, r, s, quest);
    if (found) break;
  }
  return found;
}

}  // namespace

result<image> resolve_image(api& a, const request& r, const state_view& s,
                            const json_object& source, bool of_vm,
                            const architecture_source& wanted_architectures) {
  const auto where = api::project_of(s, r, "images");
  if (const auto type = source.text("type"); type == "none" || type == "migration") {
    const auto architectures = wanted_architectures();
    if (!architectures) return architectures.error();
    image empty;
    empty.architecture = architectures->front();
    if (of_vm) empty.type = machine_type;
    return empty;
  }
  if (const auto type = source.text("type"); type != "image" && !type.empty())
    return fail(errc::bad_request,
                "instances from source type \"" + type + "\" are not supported yet");
  auto wanted = source.text("fingerprint");
  if (names_server(source)) {
    if (auto known = s.by_name<image>(where, wanted)) return *std::move(known);
    auto quest = image_query_of(a, r, source);
    if (!quest) return quest.error();
    quest->of_vm = of_vm;
    const auto architectures = wanted_architectures();
    if (!architectures) return architectures.error();
    return resolve_remote_image(a, r, s, *std::move(quest), *architectures);
  }
  if (const auto alias = source.text("alias"); wanted.empty() && !alias.empty())
    if (const auto found = s.by_name<image_alias>(where, alias))
      if (auto i = s.row<image>(where, found->target)) return *std::move(i);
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
  auto quest = workflows::parse_image_query(source);
  if (quest)
    workflows::apply_image_defaults(a.work(), a.for_whom(r),
                                    api::project_of(*a.server().local_view(), r, ""), *quest);
  return quest;
}

result<workflows::image_source> image_source_of(api& a, const request& r, const json_object& source,
                                                const instance& i) {
  // Without a remote server, or without an image, there is nothing to download. If the image is on
  // another member, the command that creates the instance fetches it.
  if (!names_server(source) || i.image_fingerprint.empty()) return workflows::image_source{};
  auto quest = image_query_of(a, r, source);
  if (!quest) return quest.error();
  quest->of_vm = is_machine(i);
  quest->architecture = i.architecture;
  return workflows::image_source([&a, by = a.for_whom(r), quest = *quest, in = i.head.project,
                                  wanted = i.image_fingerprint](node::operations::handle& h) {
    return workflows::ensure_image(a.work(), by, quest, in, wanted, h);
  });
}

}  // namespace muster::http
