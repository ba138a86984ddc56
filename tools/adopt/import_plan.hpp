#pragma once
#include "schemas/json/json_writer.hpp"
#include "tools/adopt/api_server.hpp"

/// `muster adopt`: imports instances from other systems. The importer for each kind of source first
/// lists what would be imported and what would be left out. It never modifies its input, and uses
/// the API like any client.
namespace muster::adopt {

/// The configuration key of imported instances and volumes that names their source server or file,
/// and their id in that source.
constexpr const char* origin_key = "user.adopted.from";

struct adopt_context {
  std::string what;
  api_server local_server;
  bool is_confirmed = false;
  std::string name{};
  std::string project{};
  std::string pool{};
  std::string network{};
  std::string firmware{};
  std::string bus{};
  std::string nic_model{};
  string_map config{};
  std::string work_dir{};
  api_server source_server{};  ///< the credentials for a source server; its address is added later
};

/// An instance, snapshot or profile as it would be imported.
struct import_plan {
  std::string name;
  std::string type{};  ///< the instance type; empty for a profile
  std::string description{};
  string_map config{};
  device_map devices{};
  std::vector<std::string> profiles{};
  std::vector<std::string> left_out{};  ///< what will not be imported, each with the reason
  std::string architecture{};
  std::vector<std::string> gained{};  ///< devices that a profile of this cluster adds
  string_map files{};                 ///< a VM's UEFI variables and TPM state, by file name
};

/// Builds an import plan from an instance, snapshot or profile as the API shows it. The plan keeps
/// the MAC addresses that the source server generated.
import_plan read_import_plan(const json_object& shown, const std::string& type);
/// Removes the keys and devices that muster does not support from the plan, and applies the user's
/// command-line options.
void drop_unsupported(const adopt_context& with, import_plan& one);
/// Removes the unsupported keys from the configuration of a project, network, volume or device, and
/// lists them in `left_out`.
/// @param of, kind select the table of known keys, as in `http::key_table`
void drop_unsupported_keys(const std::string& of, const std::string& kind, string_map& config,
                           std::vector<std::string>& left_out);
/// Returns whether a key of a network or NIC limits the traffic of instances. The import never
/// leaves out such a key: it fails if this cluster does not accept the key.
bool restricts_traffic(const std::string& key, const std::string& value);
/// Checks that a local network is not more open than the source's network of the same name.
status check_stays_restricted(const std::string& name, const string_map& source,
                              const string_map& local);
/// Returns the local storage pool into which objects from the source's pool `name` are imported.
std::string pool_for(const adopt_context& with, const std::string& name);
/// Completes the plan for an instance that is imported from a file. Profiles and networks are not
/// imported with such an instance, so it keeps only those that already exist in this cluster.
void prepare_standalone(const adopt_context& with, import_plan& one);

void print(const std::string& what, const std::vector<std::string>& left_out);
void print(const import_plan& one);
/// Writes the plan's name, configuration, devices and other API fields into an open JSON object.
void write_fields(json_writer& w, const import_plan& one);
/// Returns the text of backup/index.yaml for the planned instance.
/// @param snapshots the instance's snapshots, as a JSON array
std::string index_of(const import_plan& one, const std::string& snapshots = "[]");
/// Returns the query "?project=…".
std::string in_project(const std::string& name);
/// Runs the checks of the import without importing: name, pool, keys, devices, architecture, and
/// the project's limits and restrictions.
status check_import(const adopt_context& with, const import_plan& one);
/// Checks that the pool and the network given on the command line exist, and that the given
/// configuration keys are valid.
status check_options(const adopt_context& with);
/// Returns the path by which a child process can open this process's descriptor `fd`.
std::string path_of(int fd);
/// Returns whether the file name ends in the lower-case `extension`, ignoring the name's case.
bool has_extension(const std::string& file, std::string_view extension);
/// Removes a key from `config`, and returns its value, or `otherwise` if the key was not set.
std::string extract_key(string_map& config, const std::string& key,
                        const std::string& otherwise = {});
/// Opens an anonymous temporary file, which exists while it is open.
result<int> scratch_file(const adopt_context& with);

// One function for each type of source. Each prints what would be imported, and imports it if
// `--yes` was given.

status adopt_disk(const adopt_context& with);
status adopt_proxmox_vm(const adopt_context& with);
status adopt_proxmox_container(const adopt_context& with);
status adopt_ova(const adopt_context& with);
status adopt_ovf(const adopt_context& with);
status adopt_vmx(const adopt_context& with);
status adopt_export(const adopt_context& with);
status adopt_server(const adopt_context& with);

/// Imports an Incus or LXD export file as the instance that the plan `one` describes.
/// @param index the parsed backup/index.yaml of the file
status import_export_file(const adopt_context& with, const std::string& file,
                          const json_object& index, const import_plan& one);

}  // namespace muster::adopt
