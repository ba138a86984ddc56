#include "storage/instances/vm_faults.hpp"

#include "storage/disk/descriptor.hpp"
#include "storage/instances/vm_files.hpp"

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <utility>

namespace muster::instances::vms {

namespace {

struct fault_row {
  vm_fault which;
  const char* file;
  const char* text;
};

/// In the order of `vm_fault`.
constexpr std::array fault_rows{
    fault_row{vm_fault::halted, "/fault.halted", "KVM or QEMU has halted the VM"},
    fault_row{vm_fault::panicked, "/fault.panicked", "The VM's kernel has panicked"},
    fault_row{vm_fault::share_lost, "/fault.share",
              "The virtiofsd process of a shared directory has exited"},
    fault_row{vm_fault::tpm_lost, "/fault.tpm", "The swtpm process of the VM's TPM has exited"},
    fault_row{vm_fault::out_of_space, "/fault.space",
              "The VM is paused until its storage pool has free space again"}};

const fault_row& fault_row_of(vm_fault which) { return fault_rows.at(std::to_underlying(which)); }

}  // namespace

status set_fault(const std::string& run, vm_fault which, bool is_present) {
  const auto path = run + fault_row_of(which).file;
  if (!is_present)
    return ::unlink(path.c_str()) == 0 || errno == ENOENT ? ok() : errno_failure("remove " + path);
  const storage::descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  return file.fd >= 0 ? ok() : errno_failure("create " + path);
}

bool has_fault(const std::string& run, vm_fault which) {
  return path_exists(run + fault_row_of(which).file);
}

std::optional<vm_fault> find_fault(const std::string& run) {
  for (const auto& row : fault_rows)
    if (has_fault(run, row.which)) return row.which;
  return std::nullopt;
}

std::string describe_fault(vm_fault which) { return fault_row_of(which).text; }

}  // namespace muster::instances::vms
