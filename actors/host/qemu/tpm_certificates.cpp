#include "actors/host/qemu/tpm_certificates.hpp"

#include "actors/host/process/process.hpp"
#include "storage/data_layout.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/instances/vm_files.hpp"

#include <deque>
#include <filesystem>
#include <random>
#include <sys/mman.h>
#include <sys/stat.h>

namespace muster::instances::vms {

namespace {

status run_swtpm_setup(const container& c, const std::string& work, const std::string& certificate,
                       const std::string& key) {
  // The files are in memory, so that the CA's key never reaches a storage pool.
  std::deque<storage::descriptor> files;
  bool are_written = true;
  const auto file_with = [&](const std::string& text) {
    const int fd = files.emplace_back(::memfd_create("swtpm_setup", MFD_CLOEXEC)).fd;
    are_written = storage::write_all(fd, text + "\n") && are_written;
    return "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(fd);
  };
  const auto authority = file_with("statedir = " + work + "\ncertserial = " + work +
                                   "/serial\nsigningkey = " + file_with(key) +
                                   "\nissuercert = " + file_with(certificate));
  const auto options =
      file_with("--platform-manufacturer muster\n--platform-version 1\n--platform-model QEMU");
  const auto setup = file_with(
      "create_certs_tool = /usr/bin/swtpm_localca\ncreate_certs_tool_config = " + authority +
      "\ncreate_certs_tool_options = " + options);
  if (!are_written) return errno_failure("write the configuration of swtpm_setup");
  MUSTER_TRY(
      storage::write_passing_file(work + "/serial", std::to_string(std::random_device{}() / 2)));
  const auto done = host::run_program(
      {"swtpm_setup", "--tpm2", "--tpmstate", work, "--create-ek-cert", "--create-platform-cert",
       "--lock-nvram", "--vmid", c.uuid, "--config", setup},
      std::chrono::minutes(1), "swtpm-tools");
  return done ? ok() : status(done.error());
}

}  // namespace

status certify_new_tpm(const container& c, const string_map& server_config) {
  const auto certificate = value_in(server_config, "instances.tpm.platform_cert");
  const auto key = value_in(server_config, "instances.tpm.platform_key");
  const std::filesystem::path state = files_of(c) + "/" + tpm_state_name;
  if ((certificate.empty() && key.empty()) || path_exists(state)) return ok();
  const auto work = container_directory(c.data_dir, c.id) + "/tpm-setup";
  std::error_code reported_by_the_writes;
  std::filesystem::remove_all(work, reported_by_the_writes);
  ::mkdir(work.c_str(), 0700);
  ::mkdir(state.parent_path().c_str(), 0700);
  auto done = certificate.empty() || key.empty()
                  ? fail(errc::refused, "set both platform_cert and platform_key")
                  : run_swtpm_setup(c, work, certificate, key);
  const auto made = done ? storage::read_file(work / state.filename()) : done.error();
  done = made ? storage::write_file_durably(state, *made) : made.error();
  std::filesystem::remove_all(work, reported_by_the_writes);
  return done ? done
              : fail(errc::refused,
                     "Cannot certify the new TPM with instances.tpm.*: " + done.error().detail);
}

}  // namespace muster::instances::vms
