#include "actors/vaults/path_restore.hpp"

#include "actors/vaults/saved_record.hpp"
#include "actors/vaults/tree_upload.hpp"
#include "actors/workflows/sessions/sftp_client.hpp"
#include "actors/workflows/staging_directory.hpp"
#include "schemas/basic/quotes.hpp"

#include <filesystem>

namespace muster::workflows {

namespace {

namespace fs = std::filesystem;

/// Translates a path in an instance to the path in its backup: in the volume with the nearest mount
/// point, or else in the root file system.
/// @param left_out receives a remark on the volumes that are mounted below the path
std::string path_in_backup(const saved_record& saved, const std::string& path,
                           std::string& left_out) {
  const auto devices = saved.devices();
  std::string place = "/rootfs" + path;
  std::size_t nearest = 0;
  for (const auto& [name, device] : devices) {
    const auto at = (fs::path("/") / value_in(device, "path") / "").lexically_normal().string();
    const auto pool = value_in(device, "pool");
    const auto source = value_in(device, "source");
    if (!pool.empty() && at.starts_with(path + "/") && at != path + "/")
      left_out += "; excluding the volume at " + at + ": restore that with --path " + at;
    if (pool.empty() || source.empty() || !(path + "/").starts_with(at) || at.size() <= nearest)
      continue;
    nearest = at.size();
    place = "/volumes/" + pool + "/" + source + path.substr(at.size() - 1);
  }
  return place;
}

/// Uploads a restored directory or file from the local path `from` into the instance.
status deliver_path(const file_connector& connect, const vault_job& job, const instance& i,
                    const fs::path& from, const std::string& path, const std::string& left_out) {
  const auto stream = connect(i);
  const auto files = stream ? sftp_client::begin(*stream) : stream.error();
  MUSTER_TRY(files);
  auto to = path;
  for (int n = 1; (*files)->look(to, false); ++n)
    to = path + ".restored" + (n == 1 ? "" : std::to_string(n));
  const auto losses = upload_tree(**files, from, to, [&] { return job.check(); });
  if (!losses)
    return fail(losses.error().code,
                to + " in " + i.name + " is incomplete: " + losses.error().detail);
  job.add_output(path + " was restored in " + i.name + ", as " + to + left_out);
  for (const auto& line : *losses) job.add_output("Warning: " + line);
  return ok();
}

}  // namespace

status restore_path(const context& ctx, const file_connector& connect, const vault_job& job,
                    const vault& v, const restore_selection& options, const std::string& path) {
  auto clean = (fs::path(path) / "").lexically_normal().string();
  if (!clean.starts_with('/') || clean == "/")
    return fail(errc::bad_request,
                "--path must name a directory or file in the instance, such as /etc");
  clean.pop_back();
  const auto found = find_backup(ctx, job, v, options.query);
  MUSTER_TRY(found);
  const auto step = request_for(*found, options);
  const auto repo = job.open(v);
  const auto saved = read_saved_record(repo, step.id);
  MUSTER_TRY(saved);
  if (!saved->it || is_machine(*saved->it) || !step.volume.empty())
    return fail(errc::bad_request,
                "--path is for containers only: restore the whole instance with --as NAME");
  const auto s = ctx.server().local_view();
  const auto in = s->find(table::project, {}, step.project).value_or(object_id{});
  const auto i = s->by_name<instance>({in.value}, step.name);
  if (!i)
    return fail(errc::not_found, "there is no instance " + in_quotes(step.name) +
                                     " to restore into: specify --as INSTANCE");
  std::string left_out;
  const auto inside = path_in_backup(*saved, clean, left_out);
  if (inside.starts_with("/volumes/") && i->wanted == power::stopped)
    return fail(errc::bad_request, clean + " is in a volume, which is attached to " + i->name +
                                       " only while it runs: start the instance");
  const auto source = " from backup " + step.id.substr(0, 8) + " of " + format_minute(step.time_ms);
  if (step.is_dry_run) {
    job.add_output(clean + " would be restored into " + step.step + source + left_out);
    return ok();
  }
  const auto place = staging_directory::begin(ctx.server().data_dir());
  MUSTER_TRY(place);
  std::error_code failed;
  const auto directory = fs::canonical((*place)->path(), failed).string();
  MUSTER_TRY(repo.restore(step.id, {.written = directory}, {inside}));
  const fs::path from = directory + inside;
  if (fs::canonical(from.parent_path(), failed) != from.parent_path() ||
      !fs::exists(fs::symlink_status(from, failed)))
    return fail(errc::not_found,
                "that backup has no " + clean + ", or that path passes through a symbolic link");
  return deliver_path(connect, job, *i, from, clean, left_out);
}

}  // namespace muster::workflows
