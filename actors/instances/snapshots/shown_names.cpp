#include "actors/instances/snapshots/shown_names.hpp"

#include "actors/instances/snapshots/upkeep.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "schemas/box/container.hpp"
#include "schemas/projects.hpp"
#include "storage/data_layout.hpp"
#include "storage/threads/resource_lock.hpp"

#include <filesystem>

namespace muster::instances {

namespace {

namespace fs = std::filesystem;
using links = std::map<std::string, std::string>;  ///< where they lead, by their path

constexpr const char* of_snapshots = "containers-snapshots";

bool is_folder_name(const std::string& name) {
  return name.size() > 1 && name[0] == 'i' &&
         name.find_first_not_of("0123456789", 1) == std::string::npos;
}

void add_links(links& all, const state_view& s, const instance& row) {
  const auto name = shown_name(project_name(s, row.head.project), row.name);
  const auto folder = container_name(row.head.id);
  if (is_folder_name(name)) return;
  all["containers/" + name] = folder;
  for (const auto& one : s.all<instance_snapshot>(project_id{row.head.id.value}))
    all[of_snapshots + ("/" + name) + "/" + one.name] =
        "../../containers/" + folder + "/" + snapshot_tree(one);
}

/// One that is right is wanted no more.
void sort_out(const fs::path& data_dir, const std::string& path, links& wanted) {
  std::error_code failed;
  const auto name = fs::path(path).filename().string();
  if (is_folder_name(name) && path.starts_with("containers/")) return;
  if (!fs::is_symlink(data_dir / path, failed)) return;
  const auto at = wanted.find(path);
  if (at != wanted.end() && fs::read_symlink(data_dir / path, failed) == at->second)
    wanted.erase(at);
  else
    fs::remove(data_dir / path, failed);
}

void sort_out_snapshots(const fs::path& data_dir, const std::string& name, links& wanted) {
  const auto folder = of_snapshots + ("/" + name);
  std::error_code failed;
  for (const auto& entry : fs::directory_iterator(data_dir / folder, failed))
    sort_out(data_dir, folder + "/" + entry.path().filename().string(), wanted);
  fs::remove(data_dir / folder, failed);  // if it is empty
}

void make(const fs::path& data_dir, const links& missing) {
  std::error_code failed;
  for (const auto& [path, to] : missing) {
    fs::create_directories((data_dir / path).parent_path(), failed);
    fs::create_symlink(to, data_dir / path, failed);
  }
}

}  // namespace

void show_names(const state_now& now, const std::string& data_dir) {
  const storage::resource_lock links_by_name(storage::lock_kind::name_links, data_dir,
                                             storage::brief_lock_timeout);
  const auto me = now();
  if (!links_by_name || !me) return;  // the next upkeep corrects the links
  links missing;
  for (const auto& row : me->view->referring<instance>(by_id(table::member, me->self)))
    add_links(missing, *me->view, row);
  std::error_code failed;
  const fs::path dir = data_dir;
  for (const auto& entry : fs::directory_iterator(dir / "containers", failed))
    sort_out(dir, "containers/" + entry.path().filename().string(), missing);
  for (const auto& entry : fs::directory_iterator(dir / of_snapshots, failed))
    sort_out_snapshots(dir, entry.path().filename().string(), missing);
  make(dir, missing);
}

void show_name(const state_now& now, const std::string& data_dir, const std::string& project,
               const std::string& name) {
  const storage::resource_lock links_by_name(storage::lock_kind::name_links, data_dir,
                                             storage::brief_lock_timeout);
  const auto me = now();
  if (!links_by_name || !me) return;  // the next upkeep corrects the links
  const auto& s = *me->view;
  links missing;
  const auto where = s.find(table::project, {}, project);
  const auto row = where ? s.by_name<instance>({where->value}, name) : std::nullopt;
  if (row && row->owner == me->self) add_links(missing, s, *row);
  const auto shown = shown_name(project, name);
  sort_out(data_dir, "containers/" + shown, missing);
  sort_out_snapshots(data_dir, shown, missing);
  make(data_dir, missing);
}

}  // namespace muster::instances
