#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/box/container.hpp"

#include <optional>
#include <string>
#include <vector>

/// Which users and groups of this server those of a container are (`security.idmap.*`). Pure.
namespace muster::instances {

struct id_range {
  unsigned base = 0;
  unsigned count = 0;  ///< 0: they are the same, it is privileged
  bool operator==(const id_range&) const = default;
};

/// Ids that every system uses.
inline constexpr unsigned usual_ids = 65536;

struct range_wish {
  unsigned count = usual_ids;
  std::optional<unsigned> base;
};
/// None: the container has those that all share.
std::optional<range_wish> own_range_in(const string_map& config);
/// Above the usual ones of those that all share, and none of another container; a `base` that is
/// wished for is where it is wished. @param before what the container had; it stays if it can
/// @errors errc::refused
result<id_range> choose_range(const range_wish& wish, const id_range& shared,
                              const id_range& before, std::vector<id_range> taken);

/// Ids by which a root file system lies on the disk. @param owner of its root folder
id_range range_on_disk(unsigned owner, const id_range& shared);
/// Lines of uid_map for a mount that shows files which lie by `on_disk` as those of `shown`.
std::string shifting(const id_range& on_disk, const id_range& shown);
/// What root of this server writes in such a mount needs an owner, too.
std::string shifting_with_root(const id_range& on_disk, const id_range& shown);

}  // namespace muster::instances
