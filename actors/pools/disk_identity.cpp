#include "actors/pools/disk_identity.hpp"

#include "schemas/basic/units.hpp"
#include "storage/identity.hpp"

#include <sys/stat.h>
#include <sys/sysmacros.h>

namespace muster::keeper {

std::string identify_disks(const std::string& source) {
  std::string identity;
  for (const auto& path : units::list(source.substr(source.find('=') + 1))) {
    struct stat about{};
    identity += "\n";
    if (::stat(path.c_str(), &about) != 0 || !S_ISBLK(about.st_mode)) continue;
    const auto device = "/sys/dev/block/" + std::to_string(::major(about.st_rdev)) + ":" +
                        std::to_string(::minor(about.st_rdev));
    identity += device;
    // The kernel never reuses a disk's sequence number. A partition has that number in its parent.
    for (const char* file : {"/diskseq", "/../diskseq", "/start", "/size", "/dm/uuid"})
      if (const auto text = storage::read_file(device + file)) identity += " " + *text;
  }
  return identity;
}

}  // namespace muster::keeper
