#include "actors/images/image_sizes.hpp"

#include "actors/host/background.hpp"
#include "actors/reconcile/job_failures.hpp"
#include "actors/state/restrictions/image_usage.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/data_layout.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>
#include <filesystem>
#include <sys/stat.h>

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

/// Measures the unpacked image below an instance of this member.
status measure_base(node::local_member& server, const std::string& data_dir, const instance& i) {
  const host::background quiet;
  const auto directory = instances::unpacked_directory(
      data_dir, instances::pool_of(data_dir, i.head.id), i.image_fingerprint);
  std::error_code failed;
  if (!std::filesystem::exists(directory, failed)) return ok();  // the instance has a full copy
  std::uint64_t bytes = 1;
  for (std::filesystem::recursive_directory_iterator at(directory, failed), end;
       !failed && at != end; at.increment(failed))
    if (struct stat about{}; ::lstat(at->path().c_str(), &about) == 0 && S_ISREG(about.st_mode))
      bytes += static_cast<std::uint64_t>(about.st_size) / about.st_nlink;
  if (failed) return fail(errc::refused, "cannot read " + directory + ": " + failed.message());
  MUSTER_TRY(server.write(locate_image{key_of(i), server.self(), true, bytes}, {}, "images",
                          std::chrono::steady_clock::now() + limits::write_deadline));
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
  const auto own = server.local_view()->referring<instance>(by_id(table::member, server.self()));
  for (const auto& i : own) {
    if (i.owner != server.self() || !state::has_unmeasured_image(*server.local_view(), i)) continue;
    if (const auto done = measure_base(server, data_dir, i); !done)
      outcome = done.context("the image of instance " + i.name);
  }
  reconcile::record_job({"measure the unpacked size of images"}, outcome);
}

}  // namespace muster::images
