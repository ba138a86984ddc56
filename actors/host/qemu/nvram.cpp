#include "actors/host/qemu/nvram.hpp"

#include "actors/host/qemu/confined_requests.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

#include <filesystem>

namespace muster::instances::vms {

namespace {

constexpr std::size_t nvram_bytes_max = 4U << 20;

}  // namespace

nvram::nvram(const container& c, const base_hardware& of, const std::string& tree)
    : path_(tree + "/" + firmware_variables(of)),
      template_(firmware_directory + firmware_variables(of)),
      initial_(initial_variables_of(c.config)) {}

result<nvram> nvram::of(const container& c) {
  const auto running = running_hardware(c);
  const auto has = running ? result<hardware>(*running)
                           : plan_hardware(virtual_machine(c), inspect_host(), false);
  MUSTER_TRY(has);
  if (firmware_variables(has->base).empty())
    return fail(errc::bad_request, "The VM has a BIOS, and therefore no NVRAM: unset security.csm");
  if (!path_exists(files_of(c) + root_name))
    return fail(errc::unavailable, "The files of the VM are not on this member");
  return nvram(c, has->base, files_of(c));
}

bool nvram::exists() const {
  std::error_code failed;
  const auto size = std::filesystem::file_size(path_, failed);
  return !failed && size == std::filesystem::file_size(template_, failed);
}

result<std::string> nvram::initial_image() const {
  auto first = storage::read_file(template_, nvram_bytes_max);
  if (!first)
    return fail(errc::refused, "UEFI firmware is missing: install the Debian package ovmf");
  if (initial_.empty()) return first;
  const auto made = ask_confined({"initialize", *first, json_writer().value(initial_).take()}, 1);
  return made ? result<std::string>(made->front()) : made.error();
}

result<std::string> nvram::image() const {
  return exists() ? storage::read_file(path_, nvram_bytes_max) : initial_image();
}

status nvram::store(const std::string& next) const {
  return storage::write_file_durably(path_, next);
}

status nvram::create_if_missing() const { return exists() ? ok() : reset(); }

status nvram::reset() const {
  const auto first = initial_image();
  return first ? store(*first) : first.error();
}

result<std::vector<uefi_variable>> nvram::variables() const {
  constexpr std::ptrdiff_t fields = 6;
  const auto now = image();
  const auto parts = now ? ask_confined({"list", *now}, 0) : now.error();
  MUSTER_TRY(parts);
  std::vector<uefi_variable> all;
  for (auto at = parts->begin(); parts->end() - at >= fields; at += fields)
    all.push_back({at[0], at[1], at[2], at[3], at[4], at[5]});
  return all;
}

status nvram::set(const uefi_variable& one) const {
  const auto now = image();
  const auto next =
      now ? ask_confined({"set", *now, one.guid, one.name, one.data, one.attributes, one.timestamp},
                         1)
          : now.error();
  return next ? store(next->front()) : next.error();
}

status nvram::patch(const std::string& changes) const {
  const auto now = image();
  const auto next = now ? ask_confined({"patch", *now, changes}, 1) : now.error();
  return next ? store(next->front()) : next.error();
}

}  // namespace muster::instances::vms
