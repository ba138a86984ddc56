#include "actors/vaults/backup_chain.hpp"

#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

#include <algorithm>

namespace muster::workflows {

result<backup_chain> backup_chain::open(const repository& repo, const vault& v,
                                        const std::string& directory, const std::string& layout) {
  backup_chain chain;
  chain.layout = layout;
  chain.reader = "vault-" + std::to_string(v.head.id.value);
  chain.list_ = instances::vms::parts_list_of(directory, chain.reader);
  if (const auto id = storage::read_file(chain.list_ + ".id");
      id && !id->empty() && id->substr(id->find('\n') + 1) == layout) {
    const auto all = repo.list();
    MUSTER_TRY(all);
    for (const auto& backup : *all)
      if (backup.id.starts_with(id->substr(0, id->find('\n')))) chain.parent = backup.id;
  }
  if (chain.parent.empty() && ::unlink(chain.list_.c_str()) != 0 && errno != ENOENT)
    return instances::vms::errno_failure("remove " + chain.list_);
  return chain;
}

status backup_chain::advance(const saving_outcome& saved) const {
  if (saved.id.empty()) return ok();
  // Remove the id first and write it last, so that a crash cannot pair it with the part list of
  // another backup.
  const auto id = list_ + ".id";
  if (::unlink(id.c_str()) != 0 && errno != ENOENT)
    return instances::vms::errno_failure("remove " + id);
  if (!saved.error.empty()) return ok();
  // The new list is missing if the VM has been restarted in the meantime.
  if (::rename((list_ + ".next").c_str(), list_.c_str()) != 0)
    return errno == ENOENT ? ok() : instances::vms::errno_failure("replace " + list_);
  return storage::write_passing_file(id, saved.id + "\n" + layout);
}

}  // namespace muster::workflows
