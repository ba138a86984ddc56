#pragma once
#include "schemas/json/json_writer.hpp"
#include "tools/adopt/api_server.hpp"

/// `muster adopt`: imports instances from other systems. Every source first lists what would be
/// imported and what would be left out, never modifies its input, and uses the API like any client.
namespace muster::adopt {

/// On adopted instances and volumes: the server or file that they came from, and their id there.
constexpr const char* origin_key = "user.adopted.from";

struct wishes {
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
struct newcomer {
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
newcomer read_newcomer(const json_object& shown, const std::string& type);
/// Removes what is not supported here, and applies the user's options.
void sift(const wishes& with, newcomer& one);
/// Removes the unsupported configuration keys of other objects.
/// @param of, kind see `http::key_table`
void sift_keys(const std::string& of, const std::string& kind, string_map& config,
               std::vector<std::string>& left_out);
/// Returns the local pool for the source's pool of this name.
std::string pool_for(const wishes& with, const std::string& name);
/// Prepares an instance that is adopted alone: it keeps only the profiles and networks that exist
/// here.
void settle_alone(const wishes& with, newcomer& one);

void print(const std::string& what, const std::vector<std::string>& left_out);
void print(const newcomer& one);
/// Writes the fields into an open JSON object.
void write_fields(json_writer& w, const newcomer& one);
/// Returns the text of backup/index.yaml.
/// @param snapshots a JSON list
std::string index_of(const newcomer& one, const std::string& snapshots = "[]");
/// Returns the query "?project=…".
std::string in_project(const std::string& name);
/// Runs the checks of the import without importing: name, pool, keys, devices, architecture, and
/// the project's limits and restrictions.
status check_import(const wishes& with, const newcomer& one);
/// Checks that the pool and the network of the options exist, and that the keys are valid.
status check_options(const wishes& with);
/// Returns the path by which a child process opens a descriptor of this one.
std::string path_of(int fd);
/// Compares without regard to case.
bool has_extension(const std::string& file, std::string_view extension);
/// Removes a key, and returns its value.
std::string taken_from(string_map& config, const std::string& key,
                       const std::string& otherwise = {});
/// Opens an anonymous temporary file, which exists while it is open.
result<int> scratch_file(const wishes& with);

// --- sources: each prints what would be imported, and imports it if requested

status adopt_disk(const wishes& with);
status adopt_proxmox_machine(const wishes& with);
status adopt_proxmox_container(const wishes& with);
status adopt_ova(const wishes& with);
status adopt_ovf(const wishes& with);
status adopt_vmx(const wishes& with);
status adopt_export(const wishes& with);
status adopt_server(const wishes& with);

/// Imports an export file as the instance `one`.
/// @param index the file's index
status bring_export(const wishes& with, const std::string& file, const json_object& index,
                    const newcomer& one);

}  // namespace muster::adopt
