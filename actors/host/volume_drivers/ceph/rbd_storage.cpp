#include "actors/host/volume_drivers/ceph/rbd_storage.hpp"

#include "actors/host/volume_drivers/ceph/blocklist.hpp"
#include "actors/host/volume_drivers/ceph/commands.hpp"
#include "actors/host/volume_drivers/common/volume_marks.hpp"

#include <filesystem>
#include <fstream>
#include <random>

namespace muster::ceph {

namespace {

using storage::volume_id;
using storage::volume_pool;

constexpr const char* devices_directory = "/sys/bus/rbd/devices/";

std::string object_of(const std::string& disk) { return "muster/" + disk; }
std::string file_prefix(const connection& ceph) { return "muster-" + ceph.scope + "-"; }

class rbd_shared_storage final : public storage::shared_storage {
public:
  result<storage::catalog_entries> read_entries(const volume_pool& pool,
                                                const std::string& disk) const override {
    const auto text =
        connection(pool.location).output_of({"rados", "listomapvals", object_of(disk)});
    if (!text && text.error().code == errc::not_found) return storage::catalog_entries{};
    return text ? parse_entries(*text) : text.error();
  }

  status write_entry(const volume_pool& pool, const std::string& disk, const std::string& token,
                     const storage::catalog_entry& entry) const override {
    return connection(pool.location)
        .run({"rados", "setomapval", object_of(disk), token, entry.volume + "," + entry.client});
  }

  status remove_entry(const volume_pool& pool, const std::string& disk, const std::string& token,
                      const volume_id& id) const override {
    return connection(pool.location).remove_key_if(object_of(disk), token, id.name + ",");
  }

  result<std::string> client_of(const volume_pool&, const volume_id& id) const override {
    const auto mapped = mapping_of(id);
    MUSTER_TRY(mapped);
    auto address = mapped->attribute("client_addr");
    if (address.empty())
      return fail(errc::refused, "the kernel reports no client address for " + mapped->device());
    return address;
  }

  /// A client that connects afterwards has the new OSD map, and an OSD serves that client only once
  /// it has that map too.
  status revoke(const volume_pool& pool, const std::string& client) const override {
    return fence_client(connection(pool.location), client);
  }

  status renew_revocations(const volume_pool& pool) const override {
    return renew_short_fences(connection(pool.location));
  }

  status try_revocation(const volume_pool& pool) const override {
    return try_blocklist(connection(pool.location));
  }

  status deactivate(const volume_pool& pool, const volume_id& id) const override {
    if (!mapping_of(id)) return ok();
    const auto image = path_in(pool, id);
    const auto done = connection(pool.location).run({"rbd", "unmap", "--options=noudev", image});
    return done ? done
                : fail(done.error().code,
                       "Failed to unmap the RBD image " + image + ": " + done.error().detail);
  }

  status disown(const volume_pool& pool, const volume_id& id) const override {
    return host::mark_volume(pool, host::disowned_mark, id);
  }

  result<std::set<std::string>> list_files(const volume_pool& pool) const override {
    const connection ceph(pool.location);
    const auto text = ceph.output_of({"rbd", "ls", ceph.pool});
    MUSTER_TRY(text);
    std::set<std::string> names;
    std::istringstream lines(*text);
    for (std::string line; std::getline(lines, line);)
      if (line.starts_with(file_prefix(ceph))) names.insert(line.substr(file_prefix(ceph).size()));
    return names;
  }

  status store_file(const volume_pool& pool, const std::string& name,
                    const std::string& from) const override {
    const connection ceph(pool.location);
    const auto image = ceph.path(file_prefix(ceph) + name);
    const auto unfinished = image + "." + std::to_string(std::random_device{}());
    auto done = ceph.create({"rbd", "import", from, unfinished});
    if (done) done = ceph.run({"rbd", "rename", unfinished, image});
    if (done) return done;
    const auto removed = ceph.remove({"rbd", "rm", unfinished});
    const auto stored = list_files(pool);  // another member may have been faster
    return stored && stored->contains(name) ? removed : done;
  }

  status load_file(const volume_pool& pool, const std::string& name,
                   const std::string& to) const override {
    const connection ceph(pool.location);
    return ceph.run({"rbd", "export", ceph.path(file_prefix(ceph) + name), to});
  }

  status remove_file(const volume_pool& pool, const std::string& name) const override {
    const connection ceph(pool.location);
    return ceph.remove({"rbd", "rm", ceph.path(file_prefix(ceph) + name)});
  }

private:
  /// Device numbers are reused, so a command names the image.
  static std::string path_in(const volume_pool& pool, const volume_id& id) {
    return connection(pool.location).path(image_of(id));
  }
};

}  // namespace

const storage::shared_storage& rbd_storage() {
  static const rbd_shared_storage instance;
  return instance;
}

std::string image_of(const volume_id& id) { return "muster_" + id.name; }

std::string mapping::attribute(const char* name) const {
  std::string text;
  std::getline(std::ifstream(devices_directory + number + "/" + name), text, '\0');
  if (text.ends_with('\n')) text.pop_back();
  return text;
}

result<mapping> mapping_of(const volume_id& id) {
  std::error_code failed;
  for (std::filesystem::directory_iterator at(devices_directory, failed), end; !failed && at != end;
       at.increment(failed))
    if (const mapping one{at->path().filename()};
        one.attribute("name") == image_of(id) && one.attribute("current_snap") == "-")
      return one;
  return fail(errc::not_found, "the RBD image " + image_of(id) + " is not mapped");
}

/// Each entry is its key, the line "value (N bytes) :", a hex dump and an empty line.
result<storage::catalog_entries> parse_entries(const std::string& text) {
  storage::catalog_entries all;
  std::istringstream lines(text);
  for (std::string token; std::getline(lines >> std::ws, token);) {
    std::string heading;
    std::string value;
    std::getline(lines, heading);
    for (std::string line; std::getline(lines, line) && !line.empty();)
      if (const auto bar = line.find('|'); bar != std::string::npos)
        value += line.substr(bar + 1, line.size() - bar - 2);
    const auto comma = value.find(',');
    if (heading != "value (" + std::to_string(value.size()) + " bytes) :" ||
        comma == std::string::npos || !is_ceph_name(value.substr(0, comma)))
      return fail(errc::corrupt, "rados printed an unexpected catalog entry: " + text);
    all[token] = {value.substr(0, comma), value.substr(comma + 1)};
  }
  return all;
}

}  // namespace muster::ceph
