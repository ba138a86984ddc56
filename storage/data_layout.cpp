#include "storage/data_layout.hpp"

#include "schemas/basic/units.hpp"
#include "schemas/box/container.hpp"
#include "storage/driver_pools/volume_pools.hpp"

#include <algorithm>
#include <filesystem>

namespace muster::instances {

std::string router_of(const std::string& data_dir, const std::string& network) {
  return data_dir + paths::networks + "/" + network + "/router";
}

object_id container_of_name(const std::string& name) {
  const object_id id{name.empty() ? 0 : units::number(name.substr(1)).value_or(0)};
  return container_name(id) == name ? id : object_id{};
}

bool is_unpacked_name(std::string_view name) {
  if (name.starts_with('.')) name.remove_prefix(1);
  return name == no_image || (name.size() == 64 &&
                              name.find_first_not_of("0123456789abcdef") == std::string_view::npos);
}

std::string containers_directory(const std::string& data_dir) {
  return data_dir + paths::containers;
}
std::vector<std::string> own_containers(const std::string& data_dir) {
  std::vector<std::string> all{containers_directory(data_dir)};
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator(data_dir, none))
    if (entry.path().filename().string().starts_with("before-reset"))
      all.push_back(containers_directory(entry.path()));
  return all;
}

bool has_containers_aside(const std::string& data_dir) {
  const auto all = own_containers(data_dir);
  return std::any_of(all.begin() + 1, all.end(), [](const std::string& containers) {
    std::error_code none;
    return std::filesystem::exists(containers, none) &&
           !std::filesystem::is_empty(containers, none);
  });
}

std::string container_directory(const std::string& data_dir, object_id id) {
  return containers_directory(data_dir) + "/" + container_name(id);
}

std::string pool_directory(const std::string& data_dir, const std::string& pool, object_id id) {
  return paths::pool(data_dir, pool) + "/containers/" + container_name(id);
}

std::string link_to_pool(const std::string& pool, object_id id) {
  return "../storage-pools/" + pool + "/containers/" + container_name(id);
}

bool keeps_instances_in_data_dir(const std::string& data_dir, const std::string& pool) {
  std::error_code none;
  return pool == "default" && !storage::volume_pool_at(paths::pool(data_dir, pool)) &&
         !std::filesystem::exists(data_dir + own_instances_mark, none);
}

std::string pool_of(const std::string& data_dir, object_id id) {
  std::error_code none;
  const auto to = std::filesystem::read_symlink(container_directory(data_dir, id), none);
  return none ? "default" : to.parent_path().parent_path().filename().string();
}

std::string unpacked_directory(const std::string& data_dir, const std::string& pool,
                               const std::string& image) {
  return paths::pool(data_dir, pool) + "/images/" + image;
}

}  // namespace muster::instances
