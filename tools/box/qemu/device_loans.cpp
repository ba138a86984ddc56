#include "tools/box/qemu/device_loans.hpp"

#include "actors/host/device_survey.hpp"
#include "actors/host/process/process.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/qmp.hpp"
#include "actors/host/tree.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances::vms {

namespace {

constexpr const char* loans_directory = "/run/muster-devices/";
constexpr const char* pci_directory = "/sys/bus/pci/devices/";

struct loan {
  std::string borrower;  ///< the directory of the VM
  std::string driver;    ///< the host's driver; "none" if the device had no driver
};

std::optional<loan> load_loan(const std::string& address) {
  const auto text = host::text_in(loans_directory + address);
  const auto space = text.find(' ');
  return space == text.npos ? std::nullopt
                            : std::optional(loan{text.substr(space + 1), text.substr(0, space)});
}

/// Notes the loan. If a crashed VM has not returned the device yet, this VM takes over that duty.
status store_loan(const virtual_machine& c, const std::string& address, const std::string& driver) {
  const auto earlier = load_loan(address);
  return storage::write_passing_file(loans_directory + address,
                                     (earlier          ? earlier->driver
                                      : driver.empty() ? "none"
                                                       : driver) +
                                         " " + container_directory(c.data_dir, c.id));
}

/// Runs `work` while no other process changes a loan. musterd's deadline for the helper limits the
/// wait.
status with_loans_locked(const std::function<status()>& work) {
  ::mkdir(loans_directory, 0700);
  const storage::descriptor directory(::open(loans_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.fd < 0 || ::flock(directory.fd, LOCK_EX) != 0)
    return errno_failure(std::string("lock ") + loans_directory);
  return work();
}

status write_sysfs(const std::string& path, const std::string& value) {
  const storage::descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  return file.fd >= 0 && ::write(file.fd, value.data(), value.size()) >= 0
             ? ok()
             : errno_failure("write to " + path);
}

std::string driver_of(const std::string& address) {
  return host::name_behind(pci_directory + address + "/driver");
}

/// @param driver "none" leaves the device without a driver
status rebind(const std::string& address, const std::string& driver) {
  const auto device = pci_directory + address;
  const auto current = driver_of(address);
  if (current == driver)
    return driver == "vfio-pci" ? ok() : write_sysfs(device + "/driver_override", "\n");
  auto done = write_sysfs(device + "/driver_override", driver);
  if (done && !current.empty()) done = write_sysfs(device + "/driver/unbind", address);
  if (done && driver != "none")
    done = write_sysfs("/sys/bus/pci/drivers/" + driver + "/bind", address);
  return done && driver != "vfio-pci" ? write_sysfs(device + "/driver_override", "\n") : done;
}

status check_host_does_not_use(const host::device_survey& survey, const host_device& device) {
  const auto use = survey.probe_any_use(device);
  return use.empty() ? ok()
                     : fail(errc::refused, device.address + " is in use by the host (" + use + ")");
}

/// A VFIO group can be open only once. The kernel releases it shortly after its QEMU has ended.
status wait_until_group_is_free(const std::string& group) {
  const auto is_free = [&]() -> result<bool> {
    const storage::descriptor file(::open(("/dev/vfio/" + group).c_str(), O_RDWR | O_CLOEXEC));
    return file.fd >= 0 || errno != EBUSY;
  };
  return wait_until(is_free, std::chrono::seconds(5),
                    "another process uses the IOMMU group " + group);
}

status borrow_group(const virtual_machine& c, const host::device_survey& survey,
                    const std::vector<host_device>& group) {
  // Another device of this VM may be in the same group.
  if (const auto has = load_loan(group.front().address);
      has && has->borrower == container_directory(c.data_dir, c.id))
    return ok();
  for (const auto& one : group) MUSTER_TRY(check_host_does_not_use(survey, one));
  MUSTER_TRY(wait_until_group_is_free(group.front().iommu_group));
  if (!path_exists("/sys/bus/pci/drivers/vfio-pci"))
    MUSTER_TRY(host::run_program({"modprobe", "vfio-pci"}, std::chrono::seconds(30)));
  for (const auto& one : group) {
    MUSTER_TRY(store_loan(c, one.address, driver_of(one.address)));
    MUSTER_TRY(rebind(one.address, "vfio-pci"));
  }
  const auto file = "/dev/vfio/" + group.front().iommu_group;
  return ::chown(file.c_str(), user_of(c.id), 0) == 0
             ? ok()
             : errno_failure("change the owner of " + file);
}

status return_pci_device(const std::string& address, const loan& lent) {
  const auto group = host::name_behind(pci_directory + address + "/iommu_group");
  if (group.empty()) return ok();  // the device was removed
  MUSTER_TRY(wait_until_group_is_free(group));
  if (::chown(("/dev/vfio/" + group).c_str(), 0, 0) != 0 && errno != ENOENT)
    return errno_failure("change the owner of /dev/vfio/" + group);
  return rebind(address, lent.driver);
}

/// A QEMU that was killed has not given the interfaces of a USB device back to their drivers.
status return_usb_device(const std::string& address) {
  for (const auto& interface : host::names_in("/sys/bus/usb/devices/" + address, address + ":"))
    MUSTER_TRY(write_sysfs("/sys/bus/usb/drivers_probe", interface));
  return ok();
}

}  // namespace

result<std::vector<std::string>> borrow_pci_device(const virtual_machine& c,
                                                   const std::string& address) {
  const host::device_survey survey;
  auto group = survey.devices();
  const auto found = std::ranges::find(group, address, &host_device::address);
  if (found == group.end() || found->iommu_group.empty())
    return fail(errc::refused, "the PCI device is missing or in no IOMMU group");
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): erase_if invalidates `found`
  const auto wanted = *found;
  std::erase_if(group,
                [&](const host_device& one) { return one.iommu_group != wanted.iommu_group; });
  if (auto done = with_loans_locked([&] { return borrow_group(c, survey, group); }); !done)
    return done.error();
  std::vector functions{address};
  for (const auto& one : group) {
    const bool has_own_device = std::ranges::any_of(c.vm().host_devices, [&](const auto& named) {
      return value_in(named.second, "address") == one.address;
    });
    if (wanted.kind == "gpu" && !has_own_device &&
        one.address.starts_with(address.substr(0, address.rfind('.'))))
      functions.push_back(one.address);
  }
  return functions;
}

result<int> borrow_usb_device(const virtual_machine& c, const std::string& address,
                              const std::string& number) {
  const host::device_survey survey;
  const auto all = survey.devices();
  const auto found = std::ranges::find(all, address, &host_device::address);
  if (found == all.end() || found->number != number)
    return fail(errc::refused, "the USB device was unplugged");
  MUSTER_TRY(check_host_does_not_use(survey, *found));
  if (auto noted = with_loans_locked([&] { return store_loan(c, address, "usb"); }); !noted)
    return noted.error();
  const int fd = ::open(("/dev/bus/usb/" + number).c_str(), O_RDWR | O_CLOEXEC);
  return fd >= 0 ? result<int>(fd) : errno_failure("open /dev/bus/usb/" + number);
}

status return_devices(const virtual_machine& c) {
  const auto is_own = [&](const std::string& address) {
    return load_loan(address).value_or(loan{}).borrower == container_directory(c.data_dir, c.id);
  };
  if (std::ranges::none_of(host::names_in(loans_directory), is_own)) return ok();
  return with_loans_locked([&] {
    status all = ok();
    for (const auto& address : host::names_in(loans_directory)) {
      if (!is_own(address)) continue;
      // A failure is reported once. The VM must remain usable even if the host's driver rejects the
      // device.
      const auto done = address.find(':') != address.npos
                            ? return_pci_device(address, *load_loan(address))
                            : return_usb_device(address);
      if (!done)
        all = fail(errc::refused, "Failed to return the device " + address +
                                      " to the host: " + done.error().detail);
      if (done || done.error().code != errc::timed_out)
        ::unlink((loans_directory + address).c_str());
    }
    return all;
  });
}

}  // namespace muster::instances::vms
