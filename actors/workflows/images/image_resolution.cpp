#include "actors/workflows/images/image_resolution.hpp"

#include "actors/workflows/images/image_pull.hpp"
#include "actors/workflows/images/image_updates.hpp"
#include "actors/workflows/images/remote/registry.hpp"
#include "schemas/listed_images.hpp"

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

}  // namespace muster::workflows
