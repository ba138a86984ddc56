#pragma once
#include "actors/host/qemu/hardware.hpp"

/// The UEFI variables of a VM.
namespace muster::instances::vms {

struct uefi_variable {
  std::string guid;
  std::string name;
  std::string data;
  std::string attributes;  ///< a number; empty for the default
  std::string timestamp;   ///< Unix time; may be empty
  std::string json{};      ///< the variable as the API shows it
};

/// The file with a VM's variables. The VM must not run while they are changed.
class nvram {
public:
  /// @param tree the directory with the VM's files
  nvram(const container& c, const base_hardware& of, const std::string& tree);
  /// Returns the NVRAM of the running VM, or else that of its next boot.
  /// @errors errc::bad_request: the VM has a BIOS
  static result<nvram> of(const container& c);

  /// Returns the flash image. Until the file exists, that is Debian's image with the keys
  /// `initial.*` applied.
  [[nodiscard]] result<std::string> image() const;
  [[nodiscard]] status store(const std::string& next) const;
  [[nodiscard]] status create_if_missing() const;
  [[nodiscard]] status reset() const;

  [[nodiscard]] result<std::vector<uefi_variable>> variables() const;
  [[nodiscard]] status set(const uefi_variable& one) const;
  /// Applies all changes or none.
  /// @param changes JSON: variables by GUID and name; null deletes a variable
  [[nodiscard]] status patch(const std::string& changes) const;

private:
  [[nodiscard]] bool exists() const;
  [[nodiscard]] result<std::string> initial_image() const;

  std::string path_;
  std::string template_;
  string_map initial_;
};

}  // namespace muster::instances::vms
