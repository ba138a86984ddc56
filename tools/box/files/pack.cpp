#include "tools/box/files/pack.hpp"

#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/driver_volumes/mount_points.hpp"
#include "storage/images/image_writer.hpp"
#include "storage/instances/image_texts.hpp"
#include "tools/box/files/root.hpp"

#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

/// Folders that were opened as root, and the names they get.
struct folder {
  std::string name;
  int fd;  ///< until this process ends
};

result<int> open_folder(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return fail(errc::refused, "cannot open " + path + ": " + std::strerror(errno));
  return fd;
}

status add(storage::image_writer& out, const folder& f) {
  if (::fchdir(f.fd) != 0)
    return fail(errc::refused, "cannot enter " + f.name + ": " + std::strerror(errno));
  return out.add_tree(f.name);
}

status add_directory_or_disk(storage::image_writer& out, const std::string& path,
                             const std::string& name) {
  struct stat about{};
  if (::lstat(path.c_str(), &about) == 0 && S_ISREG(about.st_mode)) {
    const storage::descriptor disk(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    return disk.fd < 0 ? fail(errc::refused, "cannot open " + path + ": " + std::strerror(errno))
                       : out.add_disk(name, disk.fd);
  }
  const storage::descriptor directory(
      ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (directory.fd < 0)
    return fail(errc::refused, "cannot enter " + path + ": " + std::strerror(errno));
  return add(out, {name, directory.fd});
}

/// What the image has beside its root.
status add_templates(storage::image_writer& out, const container& c, const std::string& name) {
  if (c.config.contains(own_templates_key)) {
    for (const auto& [file, text] : templates_of(c))
      if (auto added = out.add_file(name + "/" + file, text); !added) return added;
    return ok();
  }
  const auto image = unpacked_directory(c.data_dir, pool_of(c.data_dir, c.id), c.image);
  if (::access((image + "/templates").c_str(), F_OK) != 0) return ok();
  auto there = open_folder(image + "/templates");
  return there ? add(out, {name, *there}) : status(there.error());
}

/// Root file systems, from here on as the container's own root.
status add_roots(storage::image_writer& out, const std::vector<folder>& all, const id_range& ids) {
  if (ids.count != 0)
    if (auto entered = enter_ids(ids); !entered) return entered;
  for (const auto& f : all)
    if (auto added = add(out, f); !added) return added;
  return out.finish();
}

result<int> open_root(container c, const std::string& tree, layout how, const id_range& ids) {
  c.tree = tree;
  auto place = show_tree(c, how, ids);
  return place ? open_folder(*place) : place.error();
}

}  // namespace

status begin_alone() {
  if (::geteuid() != 0)
    return fail(errc::refused, "packing instance files requires a server that runs as root");
  if (!storage::unshare_mounts(MS_PRIVATE))
    return fail(errc::refused,
                std::string("failed to create a mount namespace: ") + std::strerror(errno));
  return ok();
}

result<id_range> begin_alone(const container& c) {
  const auto alone = begin_alone();
  return alone ? file_ids_of(c) : alone.error();
}

status add_directories(storage::image_writer& out, const box::name_pairs& all) {
  for (const auto& [path, name] : all)
    if (auto added = add_directory_or_disk(out, path, name); !added) return added;
  return ok();
}

status pack_image(const box::publish& request, layout how) {
  auto ids = begin_alone(request.target);
  if (!ids) return ids.error();
  auto root = open_root(request.target, request.target.tree, how, *ids);
  if (!root) return root.error();
  std::vector<folder> roots;
  if (!request.omits_root) roots.push_back({request.omits_metadata ? "." : "rootfs", *root});
  auto out = storage::image_writer::begin(STDOUT_FILENO, request.compression);
  if (!out) return out.error();
  if (request.omits_metadata) return add_roots(*out, roots, *ids);
  if (auto begun = out->add_file("metadata.yaml", request.metadata); !begun) return begun;
  if (auto added = add_templates(*out, request.target, "templates"); !added) return added;
  return add_roots(*out, roots, *ids);
}

status pack_backup(const box::backup& request, layout how) {
  auto ids = begin_alone(request.target);
  if (!ids) return ids.error();
  std::vector<folder> roots;
  auto root = open_root(request.target, request.tree, how, *ids);
  if (!root) return root.error();
  roots.push_back({"backup/container/rootfs", *root});
  for (const auto& [name, tree] : request.snapshots) {
    auto kept = open_root(request.target, tree, how, *ids);
    if (!kept) return kept.error();
    roots.push_back({"backup/snapshots/" + name + "/rootfs", *kept});
  }
  auto out = storage::image_writer::begin(STDOUT_FILENO, request.compression);
  if (!out) return out.error();
  for (const auto& [name, text] : {std::pair{"backup/index.yaml", &request.index},
                                   {"backup/container/backup.yaml", &request.config},
                                   {"backup/container/metadata.yaml", &request.metadata}})
    if (auto added = out->add_file(name, *text); !added) return added;
  if (auto added = add_templates(*out, request.target, "backup/container/templates"); !added)
    return added;
  if (auto added = add_directories(*out, request.directories); !added) return added;
  return add_roots(*out, roots, *ids);
}

}  // namespace muster::instances
