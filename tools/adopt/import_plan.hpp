#pragma once
#include "schemas/json/json_writer.hpp"
#include "tools/adopt/api_server.hpp"

/// `muster adopt`: imports instances from other systems. Every source first lists what would be
/// imported and what would be left out, never modifies its input, and uses the API like any client.
namespace muster::adopt {

/// On adopted instances and volumes: the server or file that they came from, and their id there.
constexpr const char* origin_key = "user.adopted.from";

struct adopt_context {
  std::string what;
  api_server here;
  bool does_it = false;
  std::string name{};
  std::string project{};
  std::string pool{};
  std::string network{};
  std::string firmware{};
  std::string bus{};
  string_map config{};
  std::string work_dir{};
  api_server there{};  ///< how to connect to a source server, except its address
};

/// An instance, snapshot or profile as it would be imported.
struct import_plan {
  std::string name;
  std::string type{};  ///< empty: a profile
  std::string description{};
  string_map config{};
  device_map devices{};
  std::vector<std::string> profiles{};
  std::vector<std::string> left_out{};  ///< each with the reason
  std::string architecture{};
  std::vector<std::string> gained{};  ///< devices that a profile of this cluster adds
};

/// Parses an object as the API shows it, including the MAC addresses that its server generated.
import_plan read_import_plan(const json_object& shown, const std::string& type);
/// Removes what is not supported here, and applies the user's options.
void drop_unsupported(const adopt_context& with, import_plan& one);
/// Removes the unsupported configuration keys of other objects.
/// @param of, kind see `http::key_table`
void drop_unsupported_keys(const std::string& of, const std::string& kind, string_map& config,
                           std::vector<std::string>& left_out);
/// Returns the local pool for the source's pool of this name.
std::string pool_for(const adopt_context& with, const std::string& name);
/// Prepares an instance that is adopted alone: it keeps only the profiles and networks that exist
/// here.
void prepare_standalone(const adopt_context& with, import_plan& one);

void print(const std::string& what, const std::vector<std::string>& left_out);
void print(const import_plan& one);
/// Writes the fields into an open JSON object.
void write_fields(json_writer& w, const import_plan& one);
/// Returns the text of backup/index.yaml.
/// @param snapshots a JSON list
std::string index_of(const import_plan& one, const std::string& snapshots = "[]");
/// Returns the query "?project=…".
std::string in_project(const std::string& name);
/// Runs the checks of the import without importing: name, pool, keys, devices, architecture, and
/// the project's limits and restrictions.
status check_import(const adopt_context& with, const import_plan& one);
/// Checks that the pool and the network of the options exist, and that the keys are valid.
status check_options(const adopt_context& with);
/// Returns the path by which a child process opens a descriptor of this one.
std::string path_of(int fd);
/// Compares without regard to case.
bool has_extension(const std::string& file, std::string_view extension);
/// Removes a key, and returns its value.
std::string extract_key(string_map& config, const std::string& key,
                        const std::string& otherwise = {});
/// Opens an anonymous temporary file, which exists while it is open.
result<int> scratch_file(const adopt_context& with);

// --- sources: each prints what would be imported, and imports it if requested

status adopt_disk(const adopt_context& with);
status adopt_proxmox_vm(const adopt_context& with);
status adopt_proxmox_container(const adopt_context& with);
status adopt_ova(const adopt_context& with);
status adopt_ovf(const adopt_context& with);
status adopt_vmx(const adopt_context& with);
status adopt_export(const adopt_context& with);
status adopt_server(const adopt_context& with);

/// Imports an export file as the instance `one`.
/// @param index the file's index
status import_export_file(const adopt_context& with, const std::string& file,
                          const json_object& index, const import_plan& one);

}  // namespace muster::adopt
