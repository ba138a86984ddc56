#include "actors/instances/lxc/lxc_driver.hpp"

#include "actors/instances/box/cgroup_migration.hpp"
#include "actors/instances/devices/fit.hpp"
#include "actors/instances/devices/reservations.hpp"
#include "actors/instances/files/image_texts.hpp"
#include "actors/instances/limits/cgroups.hpp"
#include "actors/instances/limits/disk_size.hpp"
#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/lxc/lxcfs.hpp"
#include "actors/instances/lxc/mounts.hpp"
#include "actors/instances/replicas/replica_store.hpp"
#include "actors/instances/trash.hpp"
#include "actors/instances/travel/parcel.hpp"
#include "actors/instances/travel/settling.hpp"
#include "schemas/applications.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/folder_modes.hpp"
#include "storage/identity.hpp"
#include "storage/images/image_files.hpp"
#include "storage/owners/provenance.hpp"
#include "storage/sizes/counted_folder.hpp"

#include <lxc/lxccontainer.h>

#include <charconv>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

using namespace std::chrono_literals;
constexpr auto sweep_time_max = 10min;
constexpr auto start_time_max = 60s;
constexpr auto quick_time_max = 30s;
constexpr auto silence_max = 2min;  ///< of work that takes as long as there are files

/// The rest is in the message.
std::vector<std::string> arguments_of(const std::string& verb, const container& c) {
  return {verb, helper_message_word, container_name(c.id)};
}

status outcome_of(const process_end& end) {
  if (end.code == 0) return ok();
  return fail(errc::refused,
              end.text.empty() ? "the container helper exited with code " + std::to_string(end.code)
                               : end.text);
}

}  // namespace

status lxc_driver::run(const std::string& verb, const container& c, string_map options,
                       std::chrono::milliseconds deadline) {
  const helper_wish w{c, std::move(options), {}, {}};
  auto ended = run_box(arguments_of(verb, c), deadline, encode(w));
  watch_.forget(c.id);
  return ended ? outcome_of(*ended) : ended.error();
}

/// For as long as something comes from it.
status lxc_driver::run_long(const std::string& verb, const helper_wish& w,
                            const std::function<status(std::string_view)>& take) {
  const auto ignore = [](std::string_view) { return ok(); };
  auto ended =
      run_box_into(arguments_of(verb, w.what), silence_max, encode(w), take ? take : ignore);
  watch_.forget(w.what.id);
  return ended ? outcome_of(*ended) : ended.error();
}

status lxc_driver::send_image(const container& c,
                              const std::function<status(std::string_view)>& take) {
  const auto from = unpacked_directory(data_dir_, pool_of(data_dir_, c.id), c.image);
  auto ended = run_box_into({"send-folder", from}, silence_max, {}, take);
  return ended ? outcome_of(*ended) : ended.error();
}

status lxc_driver::receive_image(const container& c, const part_source& give) {
  if (auto there = check_pool(c.pool); !there) return there;
  return make_unpacked(c.pool, c.image, [&](const std::string& into) {
    auto ended = run_box_from({"take-folder", into}, silence_max, {}, give);
    return ended ? outcome_of(*ended) : status(ended.error());
  });
}

void lxc_driver::restore_pool_link(const container& c) const {
  const auto directory = container_directory(data_dir_, c.id);
  struct stat there{};
  if (c.pool.empty() || c.pool == "default" || ::stat(directory.c_str(), &there) == 0) return;
  const auto who = load_container_identity(pool_directory(data_dir_, c.pool, c.id));
  if (!who || !check_container_identity(*who, c)) return;
  // The first release linked to where the data directory was then.
  if (::lstat(directory.c_str(), &there) == 0 &&
      (!S_ISLNK(there.st_mode) || ::unlink(directory.c_str()) != 0))
    return;
  if (::symlink(link_to_pool(c.pool, c.id).c_str(), directory.c_str()) == 0)
    (void)storage::sync_directory(containers_directory(data_dir_)).ok();  // else it is made again
}

/// In the default pool the directory itself; else a link to one inside the pool.
status lxc_driver::make_directory(const container& c) const {
  std::error_code failed;
  const auto directory = container_directory(data_dir_, c.id);
  const auto there = pool_directory(data_dir_, c.pool, c.id);
  std::filesystem::create_directories(containers_directory(data_dir_), failed);
  ::chmod(containers_directory(data_dir_).c_str(), 0711);
  const bool is_new = !std::filesystem::is_symlink(directory, failed) &&
                      !std::filesystem::exists(directory, failed);
  if (is_new && c.pool != "default") {
    std::filesystem::create_directories(there, failed);
    if (failed) return fail(errc::refused, "cannot create " + there + ": " + failed.message());
    ::chmod(std::filesystem::path(there).parent_path().c_str(), 0711);
    std::filesystem::create_directory_symlink(link_to_pool(c.pool, c.id), directory, failed);
    // What is synced later is on the disk of the pool.
    if (!failed)
      if (auto synced = storage::sync_directory(containers_directory(data_dir_)); !synced)
        return synced;
  } else if (is_new) {
    std::filesystem::create_directory(directory, failed);
  }
  if (failed) return fail(errc::refused, "cannot create " + directory + ": " + failed.message());
  if (is_new) storage::close_container(directory, 0);  // the start says whose it is
  return ok();
}

/// Ids begin again in each cluster: what another one has left here lies on under another name.
status lxc_driver::set_strangers_aside(const container& c) const {
  const auto directory = container_directory(data_dir_, c.id);
  const auto who = load_container_identity(directory);
  if (!who || who->cluster.empty() || who->cluster == c.cluster) return ok();
  if (const auto pid = pid_of(c.id); pid != 0)
    return fail(errc::refused, "a container of another cluster, " + who->cluster +
                                   ", is running from " + directory + " as process " +
                                   std::to_string(pid));
  std::error_code failed;
  const auto real = std::filesystem::canonical(directory, failed);
  if (!failed) std::filesystem::rename(real, real.string() + ".of-" + who->cluster, failed);
  if (!failed && std::filesystem::is_symlink(directory)) std::filesystem::remove(directory, failed);
  if (failed) return fail(errc::refused, "cannot move " + directory + ": " + failed.message());
  return make_directory(c);
}

/// Whose files lie in its place; they become its own if there are none.
result<container_identity> lxc_driver::identify(const container& c) {
  const auto directory = container_directory(data_dir_, c.id);
  auto who = load_container_identity(directory);
  if (who) {
    auto ours = check_container_identity(*who, c);
    return ours ? who : result<container_identity>(ours.error());
  }
  if (who.error().code != errc::not_found) return who;
  if (!holds_nothing_own(directory))
    return fail(errc::refused,
                directory + " contains files of an unknown instance: move them elsewhere");
  auto how = layout_on(c, pool_of(data_dir_, c.id), directory);
  if (!how) return how.error();
  const container_identity fresh{c.cluster, c.uuid, c.generation, *how,
                                 storage::record_creation(data_dir_, directory)};
  auto stored = store_container_identity(directory, fresh);
  return stored ? result<container_identity>(fresh) : stored.error();
}

/// Asked once for each pool; the file system it lies on does not change.
/// @param directory of a container there
result<layout> lxc_driver::layout_on(const container& c, const std::string& pool,
                                     const std::string& directory) {
  if (c.is_machine) return layout::copy;           // a disk is one file
  const auto mine = lock_of("layout of " + pool);  // whoever asks first tries it for all
  const std::lock_guard one_at_a_time(*mine);
  {
    const std::lock_guard guard(lock_);
    if (const auto known = layouts_.find(pool); known != layouts_.end()) return known->second;
  }
  auto ended = run_box(arguments_of("probe", c), quick_time_max,
                       encode({c, {{"directory", directory}}, {}, {}}));
  if (!ended) return ended.error();
  constexpr int no_overlays = 3;
  if (ended->code != 0 && ended->code != no_overlays) return fail(errc::refused, ended->text);
  const auto how = ended->code == no_overlays ? layout::copy : layout::overlay;
  const std::lock_guard guard(lock_);
  return layouts_[pool] = how;
}

result<container_identity> lxc_driver::take_place(const container& c) {
  if (auto settled = settle_in_pool(c); !settled) return settled.error();
  std::error_code ignored;
  const auto directory = container_directory(data_dir_, c.id);
  const auto pool =
      std::filesystem::is_symlink(directory, ignored) ? pool_of(data_dir_, c.id) : c.pool;
  if (auto there = check_pool(pool); !there) return there.error();
  if (auto made = make_directory(c); !made) return made.error();
  if (auto aside = set_strangers_aside(c); !aside) return aside.error();
  auto who = identify(c);
  if (!who) return who.error();
  if (is_still_in_mirror(directory))
    if (auto laid = ended_well(run_box_into({"go-on", directory}, silence_max, {},
                                            [](std::string_view) { return ok(); }));
        !laid)
      return laid.error();
  if (auto opened = open_parcel(c); !opened) return opened.error();
  return who;
}

status lxc_driver::create(const container& c) {
  prepare_cgroup_migration();  // mostly it is started at once
  const auto who = take_place(c);
  if (!who) return who.error();
  std::error_code ignored;
  const auto directory = container_directory(data_dir_, c.id);
  if (auto unpacked = unpack(pool_of(data_dir_, c.id), c); !unpacked) return unpacked;
  if (who->how == layout::copy) return run_long("copy", {c, {}, {}, {}}, {});
  std::filesystem::create_directory(directory + "/rootfs", ignored);  // what is mounted there later
  return ok();
}

status lxc_driver::start(const container& c) {
  prepare_cgroup_migration();
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who && who.error().code == errc::not_found)
    return fail(errc::refused,
                "the instance's files are not on this member: nothing was found in " +
                    container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  if (who->how == layout::overlay)
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  reserve(c);
  return run("start", c, {}, start_time_max);
}

/// One that has started itself anew is not in `run` yet if somebody works on it.
std::optional<process_mark> lxc_driver::init_of(object_id id) const {
  if (const auto pid = watch_.pid_of(id); pid != 0) return mark_of(pid);
  const auto run = load_run_mark(container_directory(data_dir_, id));
  return run && run->init.pid != 0 && is_alive(run->init) ? std::optional(run->init) : std::nullopt;
}

void lxc_driver::kill(object_id id) const {
  const auto init = init_of(id);
  if (!init) return;
  begin_kill(*init, SIGKILL);
  thaw(data_dir_, id);
}

status lxc_driver::kill_and_wait(object_id id) const {
  constexpr int end_time_max_ms = 10'000;
  constexpr int tries_max = 3;  // it may have started itself anew meanwhile
  for (int n = 0; n < tries_max; ++n) {
    const auto init = init_of(id);
    if (!init) return ok();
    kill(id);
    if (!wait_until_ended(*init, end_time_max_ms)) break;
  }
  return init_of(id) ? status(fail(errc::refused,
                                   "the instance's init process was killed but did not exit"))
                     : ok();
}

status lxc_driver::stop(const container& c, bool force, int timeout_s) {
  const auto directory = container_directory(data_dir_, c.id);
  if (force && !container_lock::take(directory, container_lock::when_held::refuse))
    kill(c.id);  // who works on it may wait for its end, of an earlier run, too
  const auto began = std::chrono::steady_clock::now();
  const auto deadline = quick_time_max + std::chrono::seconds(force ? 0 : timeout_s);
  // A stop is idempotent, so it is repeated if a signal has killed the helper process.
  constexpr int helpers_max = 3;
  constexpr int signal_code_base = 128;
  for (int helpers = 1;; ++helpers) {
    const auto elapsed = std::chrono::steady_clock::now() - began;
    const auto left_s = std::max<std::int64_t>(timeout_s - elapsed / std::chrono::seconds(1),
                                               std::min(timeout_s, 1));
    const helper_wish request{
        c, {{"force", force ? "true" : "false"}, {"timeout", std::to_string(left_s)}}, {}, {}};
    const auto ended = run_box(arguments_of("stop", c), deadline, encode(request));
    watch_.forget(c.id);
    if (!ended) return ended.error();
    if (ended->code <= signal_code_base || helpers == helpers_max) return outcome_of(*ended);
  }
}

status lxc_driver::freeze(const container& c, bool on) {
  return run(on ? "freeze" : "unfreeze", c, {}, quick_time_max);
}

status lxc_driver::limit(const container& c) {
  (void)hold_to_disk_size(c).ok();
  if (pid_of(c.id) == 0) return ok();
  reserve(c);
  return apply_cgroup_limits(data_dir_, c.id, all_limits(c));
}

status lxc_driver::apply_devices(const container& c) { return run("fit", c, {}, start_time_max); }

bool lxc_driver::has_devices(const container& c) const {
  const auto init = pid_of(c.id);
  return init == 0 || (instances::has_devices(c, init) && has_lxcfs(init));
}

status lxc_driver::clean_up(const container& c) { return run("tidy", c, {}, quick_time_max); }

status lxc_driver::publish(const container& c, const publish_request& what) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (who->how == layout::overlay || (!c.is_machine && storage::has_image(data_dir_, c.image)))
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  auto metadata = storage::changed_metadata(metadata_of(c), what.metadata);
  if (!metadata) return metadata.error();
  helper_wish w{c, {{"compression", what.compression}, {"metadata", *std::move(metadata)}}, {}, {}};
  if (!what.snapshot.empty()) {
    w.what.tree = what.snapshot;
    w.options["kept"] = "true";
  }
  return run_long("publish", w, what.take);
}

status lxc_driver::copy_files(const container& c, const std::string& to, const std::string& from,
                              const std::string& into) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  return run_long("keep", {c, {{"from", from}, {"to", to}, {"into", into}}, {}, {}}, {});
}

status lxc_driver::create_fresh_root(const container& c, const container& before) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  if (const auto who = load_container_identity(container_directory(data_dir_, c.id));
      !who && who.error().code == errc::not_found) {  // its server has lost them
    std::error_code none;
    const auto directory = container_directory(data_dir_, c.id);
    if (!std::filesystem::exists(directory, none)) std::filesystem::remove(directory, none);
    if (auto made = make_directory(c); !made) return made;
    if (auto own = identify(c); !own) return own.error();
  }
  if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  helper_wish w{c, {{"old_image", before.image}, {"old_tree", before.tree}}, {}, {}};
  if (is_application(c.config) && is_application(before.config))
    w.command = image_volumes_of(before.config);
  return run_long("renew", w, {});
}

status lxc_driver::copy_to_pool(const container& now, const container& next,
                                const std::vector<std::string>& snapshots) {
  if (auto there = check_pool(next.pool); !there) return there;
  auto who = load_container_identity(container_directory(data_dir_, now.id));
  if (!who) return who.error();
  const auto place = begin_gathering(next);
  if (!place) return place.error();
  const auto can = layout_on(next, next.pool, *place);
  if (!can) return can.error();
  if (*can != who->how) return different_layouts();
  if (auto brought = provide_unpacked_image(next, now.id); !brought) return brought;
  if (auto kept = copy_files(now, tree_name(now, who->how), {}, *place); !kept) return kept;
  for (const auto& tree : snapshots)
    if (auto kept = copy_files(now, tree, tree, *place); !kept) return kept;
  who->generation = next.generation;
  who->birth = storage::record_creation(data_dir_, *place);
  return store_container_identity(*place, *who);
}

status lxc_driver::unpack_backup(const container& c, const backup_request& what) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  helper_wish w{c, {{"file", what.file}}, {}, {}};
  for (const auto& [from, to] : what.snapshots) w.command.insert(w.command.end(), {from, to});
  return run_long("unpack-backup", w, {});
}

status lxc_driver::send_to_server(const container& c, const backup_request& what) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (who->how == layout::overlay)
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  for (const auto& [tree, nowhere] : what.snapshots) {
    helper_wish w{c, what.rsync, {}, {}};
    w.what.tree = tree;
    auto ended = run_box_with(arguments_of("hand-out", c), silence_max, encode(w), what.talk);
    if (!ended) return ended.error();
    if (auto done = outcome_of(*ended); !done) return done;
  }
  return ok();
}

status lxc_driver::receive(const container& c, const backup_request& what) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  for (std::size_t i = 0; i < what.snapshots.size(); ++i) {
    const auto& [like, tree] = what.snapshots[i];
    if (i == 0 || !like.empty())
      if (auto begun = run_long("begin-receiving", {c, {{"like", like}}, {}, {}}, {}); !begun)
        return begun;
    const bool is_last = i + 1 == what.snapshots.size();
    auto ended = run_box_with(arguments_of("receive", c), silence_max,
                              encode({c, what.rsync, {}, {}}), what.talk);
    if (!ended) return ended.error();
    if (auto done = outcome_of(*ended); !done) return done;
    if (tree.empty()) continue;
    const string_map options{{"to", tree}, {"last", is_last ? "true" : ""}};
    if (auto kept = run_long("keep-received", {c, options, {}, {}}, {}); !kept) return kept;
  }
  return ok();
}

status lxc_driver::drop(const container& c, const std::vector<std::string>& trees) {
  if (trees.empty()) return ok();
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  return run_long("drop", {c, {}, {}, trees}, {});
}

status lxc_driver::back_up(const container& c, const backup_request& what) {
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (who->how == layout::overlay)
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked;
  helper_wish w{c,
                {{"tree", what.tree},
                 {"index", what.index},
                 {"config", what.config},
                 {"compression", what.compression},
                 {"metadata", metadata_of(c)}},
                {},
                {}};
  for (const auto& [name, folder] : what.snapshots)
    w.command.insert(w.command.end(), {name, folder});
  return run_long("backup", w, what.take);
}

status lxc_driver::send(const container& c,
                        const std::vector<std::pair<std::string, std::string>>& trees,
                        const std::function<status(std::string_view)>& take) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  helper_wish w{c, {}, {}, {}};
  for (const auto& [name, there] : trees) w.command.insert(w.command.end(), {name, there});
  return run_long("send", w, take);
}

result<layout> lxc_driver::layout_for(const container& c) {
  if (auto there = check_pool(c.pool); !there) return there.error();
  if (auto made = make_directory(c); !made) return made.error();
  if (auto aside = set_strangers_aside(c); !aside) return aside.error();
  return layout_on(c, pool_of(data_dir_, c.id), container_directory(data_dir_, c.id));
}

status lxc_driver::receive_transfer(const container& c, layout how, std::uint64_t carried,
                                    const part_source& give) {
  const auto directory = container_directory(data_dir_, c.id);
  if (const auto linked = layout_for(c); !linked)
    return linked.error();  // the pool may have older files
  const auto who = load_container_identity(directory);
  if (who && (carried == 0 || who->generation < carried))
    return fail(
        errc::refused,
        directory +
            " contains instance files that no other member has taken over: move them elsewhere");
  if (who)
    if (auto left = discard_outdated_files(c); !left) return left;
  auto can = layout_for(c);
  if (!can) return can.error();
  return *can == how ? take_parcel(c, how, give) : status(different_layouts());
}

status lxc_driver::receive_replacement(const container& c, layout how, const std::string& own_tree,
                                       const part_source& give) {
  if (auto there = check_pool(pool_of(data_dir_, c.id)); !there) return there;
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  auto next = c;
  next.tree = own_tree;
  return who->how == how ? take_parcel(next, how, give) : status(different_layouts());
}

status lxc_driver::take_parcel(const container& c, layout how, const part_source& give) {
  const helper_wish w{c, {{"layout", how == layout::copy ? "copy" : "overlay"}}, {}, {}};
  auto ended = run_box_from(arguments_of("take", c), silence_max, encode(w), give);
  return ended ? outcome_of(*ended) : ended.error();
}

status lxc_driver::discard_outdated_files(const container& c) {
  release(c);
  return run("leave", c, {}, quick_time_max);
}

status lxc_driver::remove(const container& c) {
  release(c);
  // A pool that is in its place and has no files of it has lost them, as one in memory does.
  const std::filesystem::path link = container_directory(data_dir_, c.id);
  std::error_code none;
  if (std::filesystem::is_symlink(link, none) && !std::filesystem::exists(link, none) &&
      check_pool(pool_of(data_dir_, c.id)))
    std::filesystem::remove(link, none);
  return run("remove", c, {}, quick_time_max);
}

void lxc_driver::sweep_trash() {
  (void)run_box({"sweep", "data_dir=" + data_dir_}, sweep_time_max).ok();
}

result<pid_t> lxc_driver::exec(const container& c, const exec_spec& what,
                               const child_io& io) const {
  helper_wish w{c, {}, what.environment, what.command};
  w.what.config.clear();
  w.options["uid"] = std::to_string(what.uid);
  w.options["gid"] = std::to_string(what.gid);
  if (!what.cwd.empty()) w.options["cwd"] = what.cwd;
  if (what.with_terminal) w.options["terminal"] = "true";
  if (what.is_probe) w.options["probe"] = "true";
  return spawn_box(arguments_of(what.is_console ? "console" : "exec", c), io, encode(w));
}

std::shared_ptr<void> lxc_driver::block_file_access(object_id id) {
  const auto turn = [this, id] {
    const std::lock_guard guard(lock_);
    ++shut_[id];
  };
  turn();
  return {nullptr, [turn](void*) { turn(); }};
}

result<int> lxc_driver::begin_file_server(const std::string& verb, const helper_wish& w) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return fail(errc::unavailable,
                std::string("failed to create a socket: ") + std::strerror(errno));
  const storage::descriptor theirs(ends[1]);
  auto begun = run_box(arguments_of(verb, w.what), quick_time_max, encode(w), theirs.fd);
  if (auto good = begun ? outcome_of(*begun) : status(begun.error()); !good) {
    ::close(ends[0]);
    return good.error();
  }
  return ends[0];
}

result<int> lxc_driver::files_below(const std::string& folder) {
  container nobody;
  nobody.data_dir = data_dir_;
  return begin_file_server("folder", {nobody, {{"folder", folder}}, {}, {}});
}

result<int> lxc_driver::files(const container& c) {
  const auto turns = [&] {
    const std::lock_guard guard(lock_);
    const auto at = shut_.find(c.id);
    return at == shut_.end() ? 0 : at->second;
  };
  const auto before = turns();
  const auto pool = pool_of(data_dir_, c.id);
  if (auto there = check_pool(pool); !there) return there.error();
  const auto who = load_container_identity(container_directory(data_dir_, c.id));
  if (!who)  // they are to come, or have just gone
    return fail(errc::unavailable, "the instance's files are not on this member; try again");
  if (who->how == layout::overlay)
    if (auto unpacked = unpack(pool, c); !unpacked) return unpacked.error();
  auto begun = begin_file_server("files", {c, {}, {}, {}});
  if (!begun || (before % 2 == 0 && turns() == before)) return begun;
  ::close(*begun);
  return fail(errc::busy, "the instance is being moved or restored; try again");
}

std::pair<std::string, std::string> lxc_driver::program() const {
  return {"lxc", ::lxc_get_version()};
}

void lxc_driver::rebalance_cpus(const std::map<object_id, string_map>& configs) {
  instances::spread_over_cpus(data_dir_, configs);
}

std::string lxc_driver::lxcfs_generation() const { return lxcfs_run(); }

}  // namespace muster::instances
