#include "actors/images/image_sizes.hpp"

#include "actors/host/background.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/state/restrictions/image_usage.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>

namespace muster::images {

namespace {

bool needs_measurement(const node::local_member& server, const row_key& key) {
  const auto s = server.local_view();
  const auto i = s->row<image>(key.project, key.id);
  if (!i || i->unpacked_bytes != 0 || !std::ranges::contains(i->locations, server.self()))
    return false;
  const auto home = s->row<project>({}, {key.project.value});
  return home && state::counts_towards_limit(*s, *home, *i);
}

status measure_image(node::local_member& server, const std::string& data_dir, const image& i) {
  const host::background quiet;
  const auto metadata =
      storage::inspect_image(storage::image_path(data_dir, i.fingerprint), {}, i.root_at);
  MUSTER_TRY(metadata);
  MUSTER_TRY(server.write(locate_image{key_of(i), server.self(), true, metadata->unpacked_bytes},
                          {}, "images", std::chrono::steady_clock::now() + limits::write_deadline));
  return ok();
}

}  // namespace

void measure_images(node::local_member& server, const std::string& data_dir) {
  if (!server.acting()) return;
  auto outcome = ok();
  const auto all = server.local_view()->all<image>();
  for (const auto& i : all) {
    if (!needs_measurement(server, key_of(i))) continue;
    if (const auto done = measure_image(server, data_dir, i); !done)
      outcome = done.context("image " + i.fingerprint.substr(0, 12));
  }
  reconcile::record_job({"measure the unpacked size of images"}, outcome);
}

}  // namespace muster::images
