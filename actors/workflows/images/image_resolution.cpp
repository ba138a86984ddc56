#include "actors/workflows/images/image_resolution.hpp"

#include "actors/state/restrictions/image_usage.hpp"
#include "actors/state/rules/images.hpp"
#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/listed_images.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/shared_map.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

result<image> ask_image_server(const context& ctx, const caller& by, const state_view& s,
                               project_id where, const image_query& query) {
  if (is_from_registry(query.from)) {
    node::operations::handle no_operation(ctx.server().ops(), "");
    return pull_for_instance(ctx, by, query, where, no_operation);
  }
  auto from = find_remote_image(query);
  MUSTER_TRY(from);
  if (auto known = find_listed_image(s, where, from->what.fingerprint)) return *std::move(known);
  if (from->what.architecture.empty()) from->what.architecture = query.architecture;
  return std::move(from->what);
}

}  // namespace

result<image> resolve_remote_image(const context& ctx, const caller& by, const state_view& s,
                                   project_id where, image_query query,
                                   const std::vector<std::string>& architectures) {
  result<image> found = fail(errc::not_found, "Image not found");
  for (const auto& architecture : architectures) {
    query.architecture = architecture;
    if (auto kept = find_cached_image(s, where, query.from, query.of_vm, architecture))
      return *std::move(kept);
    if (found.error().code == errc::not_found) found = ask_image_server(ctx, by, s, where, query);
    if (found) break;
  }
  return found;
}

result<image> pull_first_available(const context& ctx, const caller& by, image_query query,
                                   const std::vector<std::string>& architectures, project_id where,
                                   node::operations::handle& h) {
  result<image> pulled = fail(errc::not_found, "Image not found");
  for (const auto& architecture : architectures) {
    query.architecture = architecture;
    pulled = pull_for_instance(ctx, by, query, where, h);
    if (pulled || pulled.error().code != errc::not_found) break;
  }
  return pulled;
}

status bound_shared_downloads(const context& ctx, const caller& by, project_id in,
                              const std::string& fingerprint, log_index before) {
  static storage::shared_map<project_id, std::vector<std::string>> downloads;  // the newest first
  const auto s = ctx.server().local_view();
  const auto home = home_of(*s, in, "images");
  const auto p = s->row<project>({}, {in.value});
  const auto limit = p ? units::bytes(value_in(p->config, "limits.disk")) : std::nullopt;
  if (!by.is_restricted() || !limit || home == in) return ok();
  const auto find_counted = [&](const std::string& name) {
    auto i = find_listed_image(*s, home, name);
    return i && state::counts_towards_limit(*s, *p, *i) ? i : std::nullopt;
  };
  const auto all = downloads.update(in, [&](std::vector<std::string>& known) {
    const auto added = find_counted(fingerprint);
    if (std::erase(known, fingerprint) != 0 || (added && added->head.created > before))
      known.insert(known.begin(), fingerprint);
    std::erase_if(known, [&](const auto& one) { return !find_counted(one); });
    return known;
  });
  const auto is_unused_download = [&](const state_view& view, const image& i) {
    return state::counts_towards_limit(view, *p, i) && !state::is_image_needed(view, i) &&
           view.referrers({table::image, i.fingerprint}, table::instance, std::nullopt, 1)
               .empty() &&
           !std::ranges::contains(view.all<image_alias>(home), i.head.id, &image_alias::target);
  };
  std::uint64_t unused_bytes = 0;
  for (const auto& name : all) {
    const auto i = find_counted(name);
    if (!i || !is_unused_download(*s, *i)) continue;
    if (unused_bytes + i->size_bytes <= *limit) {
      unused_bytes += i->size_bytes;
      continue;
    }
    warn_on_error(delete_image_if(ctx, internal_caller("images"), *i, is_unused_download),
                  "Failed to delete the unused image " + name.substr(0, 12));
    if (name == fingerprint)
      return fail(errc::bad_request, "The image would take " + std::to_string(i->size_bytes >> 10) +
                                         " KiB, more than limits.disk of project " +
                                         in_quotes(p->name));
  }
  return ok();
}

}  // namespace muster::workflows
