#pragma once
#include "schemas/json/json_writer.hpp"
#include "tools/adopt/api_server.hpp"

/// `muster adopt`: instances from elsewhere become instances here. Every source says first what
/// would come and what has no place, only reads what it is given, and uses the API as any client
/// does.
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
  api_server there{};  ///< how a running server is reached, but for where
};

/// An instance, a snapshot or a profile as it would be here.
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

/// As the API shows it, with the MAC addresses that its server has made up.
newcomer read_newcomer(const json_object& shown, const std::string& type);
/// Leaves out what has no place here, and lays the user's wishes over it.
void sift(const wishes& with, newcomer& one);
/// The same for keys of other objects. @param of, kind see `http::key_table`
void sift_keys(const std::string& of, const std::string& kind, string_map& config,
               std::vector<std::string>& left_out);
/// The pool here for one of that name there.
std::string pool_for(const wishes& with, const std::string& name);
/// One that comes by itself: it keeps of its profiles and networks those that are here.
void settle_alone(const wishes& with, newcomer& one);

void print(const std::string& what, const std::vector<std::string>& left_out);
void print(const newcomer& one);
/// Into an object that is begun.
void write_fields(json_writer& w, const newcomer& one);
/// backup/index.yaml. @param snapshots a JSON list
std::string index_of(const newcomer& one, const std::string& snapshots = "[]");
/// "?project=…"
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
/// A file without a name, for as long as it is open.
result<int> scratch_file(const wishes& with);

// --- sources: each prints what would come, and brings it if that is wished

status adopt_disk(const wishes& with);
status adopt_proxmox_machine(const wishes& with);
status adopt_proxmox_container(const wishes& with);
status adopt_ova(const wishes& with);
status adopt_ovf(const wishes& with);
status adopt_vmx(const wishes& with);
status adopt_export(const wishes& with);
status adopt_server(const wishes& with);

/// An export becomes that instance. @param index of the file
status bring_export(const wishes& with, const std::string& file, const json_object& index,
                    const newcomer& one);

}  // namespace muster::adopt
