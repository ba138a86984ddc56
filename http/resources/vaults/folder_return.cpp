#include "http/resources/vaults/folder_return.hpp"

#include "actors/workflows/stage.hpp"
#include "actors/workflows/vaults/saved_record.hpp"
#include "http/resources/files/sftp_client.hpp"
#include "schemas/basic/quotes.hpp"
#include "storage/disk/descriptor.hpp"

#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::http {

namespace {

namespace fs = std::filesystem;

/// Where a path of the instance lies in its backup: in the volume that is mounted nearest to it.
/// @param left_out gets a word on volumes that are mounted below it
std::string place_in_backup(const workflows::saved_record& saved, const std::string& path,
                            std::string& left_out) {
  device_map devices;
  for (const auto& p : saved.profiles)
    for (const auto& [name, device] : p.devices) devices[name] = device;
  for (const auto& [name, device] : saved.it->devices) devices[name] = device;
  std::string place = "/rootfs" + path;
  std::size_t nearest = 0;
  for (const auto& [name, device] : devices) {
    const auto at = (fs::path("/") / value_in(device, "path") / "").lexically_normal().string();
    const auto pool = value_in(device, "pool");
    const auto source = value_in(device, "source");
    if (!pool.empty() && at.starts_with(path + "/") && at != path + "/")
      left_out += "; not the volume at " + at + ": say --path " + at;
    if (pool.empty() || source.empty() || !(path + "/").starts_with(at) || at.size() <= nearest)
      continue;
    nearest = at.size();
    place = "/volumes/" + pool + "/" + source + path.substr(at.size() - 1);
  }
  return place;
}

status send_content(sftp_client& to, const fs::path& from, const std::string& path,
                    const sftp::attributes& first) {
  const storage::descriptor content(::open(from.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  const auto file =
      to.open(path, sftp::with::write | sftp::with::create | sftp::with::exclusive, first);
  if (!file) return file.error();
  std::string part(32U << 10, '\0');
  for (std::uint64_t at = 0;;) {
    const auto got = ::read(content.fd, part.data(), part.size());
    if (got < 0) return fail(errc::refused, "it cannot be read");
    if (got == 0) {
      const auto closed = to.close(*file);
      return closed ? to.change(path, first) : closed;  // writing has changed time and mode
    }
    const std::string_view read(part.data(), static_cast<std::size_t>(got));
    if (auto written = to.write(*file, at, read); !written) return written;
    at += read.size();
  }
}

/// Folders, files and links, with owners and modes.
status send_entry(sftp_client& to, const fs::path& from, const std::string& path) {
  struct stat about{};
  if (::lstat(from.c_str(), &about) != 0) return fail(errc::refused, path + " cannot be read");
  const sftp::attributes first{{},
                               {{about.st_uid, about.st_gid}},
                               about.st_mode & ALLPERMS,
                               {{about.st_atime, about.st_mtime}}};
  std::error_code failed;
  const auto sent = S_ISDIR(about.st_mode)   ? to.make_folder(path, first)
                    : S_ISLNK(about.st_mode) ? to.make_link(path, fs::read_symlink(from, failed))
                    : S_ISREG(about.st_mode) ? send_content(to, from, path, first)
                                             : ok();
  return sent ? sent : fail(sent.error().code, path + ": " + sent.error().detail);
}

status send_tree(sftp_client& to, const fs::path& from, const std::string& path) {
  std::string above;
  for (const auto& part : fs::path(path).parent_path().relative_path())
    if (above += "/" + part.string(); !to.look(above, true))
      if (auto made = to.make_folder(above, {{}, {}, 0755, {}}); !made) return made;
  auto sent = send_entry(to, from, path);
  std::error_code failed;
  if (!fs::is_directory(fs::symlink_status(from, failed))) return sent;
  for (fs::recursive_directory_iterator at(from, failed), end; sent && !failed && at != end;
       at.increment(failed))
    sent = send_entry(to, at->path(), path + at->path().string().substr(from.string().size()));
  return failed ? fail(errc::refused, failed.message()) : sent;
}

}  // namespace

status return_folder(api& a, const request& r, const vault& v, const workflows::way_back& wish,
                     const std::string& path, const workflows::vault_teller& tell) {
  auto clean = (fs::path(path) / "").lexically_normal().string();
  if (!clean.starts_with('/') || clean == "/")
    return fail(errc::bad_request, "--path names a folder or file in the instance, as /etc");
  clean.pop_back();
  const auto s = a.server().local_view();
  const auto name = wish.as.empty() ? wish.name : wish.as;
  const auto in = s->find(table::project, {}, wish.project).value_or(object_id{});
  const auto i = s->by_name<instance>({in.value}, name);
  if (!i)
    return fail(errc::not_found,
                "there is no instance " + in_quotes(name) + " to take it: say --as INSTANCE");
  const auto b = workflows::find_backup(a.work(), v, wish);
  if (!b) return b.error();
  const workflows::repository repo(a.server().data_dir(), v);
  const auto text = repo.read(b->id, workflows::saved_record_name);
  const auto saved = text ? workflows::read_saved_record(*text) : text.error();
  if (!saved) return saved.error();
  if (!saved->it || is_machine(*saved->it))
    return fail(errc::bad_request, "--path is for containers: restore all of it with --as NAME");
  std::string left_out;
  const auto inside = place_in_backup(*saved, clean, left_out);
  if (inside.starts_with("/volumes/") && i->wanted == power::stopped)
    return fail(errc::bad_request,
                clean + " lies in a volume, which " + name + " has only while it runs: start it");
  const auto place = workflows::stage::begin(a.server().data_dir());
  if (!place) return place.error();
  std::error_code failed;
  const auto folder = fs::canonical((*place)->folder(), failed).string();
  if (auto done = repo.restore(b->id, {{}, {{"written", folder}}, {}, {}}, {inside}); !done)
    return done;
  const fs::path from = folder + inside;
  if (fs::canonical(from.parent_path(), failed) != from.parent_path() ||
      !fs::exists(fs::symlink_status(from, failed)))
    return fail(errc::not_found, "that backup has no " + clean + ", or a link leads there");
  const auto stream = a.dial_files(r, *s, *i, access::member);
  const auto files = stream ? sftp_client::begin(*stream) : stream.error();
  if (!files) return files.error();
  auto to = clean;
  for (int n = 1; (*files)->look(to, false); ++n)
    to = clean + ".restored" + (n == 1 ? "" : std::to_string(n));
  if (const auto sent = send_tree(**files, from, to); !sent)
    return fail(sent.error().code, to + " in " + name + " is not whole: " + sent.error().detail);
  tell(clean + " is back in " + name + ", as " + to + left_out);
  return ok();
}

}  // namespace muster::http
