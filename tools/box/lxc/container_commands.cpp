#include "tools/box/lxc/container_commands.hpp"

#include "actors/host/instance_devices/device_changes.hpp"
#include "actors/host/instance_devices/device_rules.hpp"
#include "actors/host/instance_devices/running_devices.hpp"
#include "actors/host/limits/cgroups.hpp"
#include "actors/host/limits/lxcfs.hpp"
#include "actors/host/limits/pauses.hpp"
#include "actors/host/limits/running.hpp"
#include "actors/host/process/process.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/images/image_files.hpp"
#include "storage/instances/exit_causes.hpp"
#include "storage/instances/file_server_locks.hpp"
#include "storage/instances/trash.hpp"
#include "storage/sizes/counted_folder.hpp"
#include "storage/subvolumes/readonly_snapshot.hpp"
#include "tools/box/devices/borrowed_interface.hpp"
#include "tools/box/devices/disks.hpp"
#include "tools/box/devices/fit.hpp"
#include "tools/box/devices/hooks.hpp"
#include "tools/box/devices/proxies.hpp"
#include "tools/box/files/copy_tree.hpp"
#include "tools/box/files/external_program.hpp"
#include "tools/box/files/file_server.hpp"
#include "tools/box/files/mounts.hpp"
#include "tools/box/files/pack.hpp"
#include "tools/box/files/root.hpp"
#include "tools/box/files/template_files.hpp"
#include "tools/box/lxc/lxc_config.hpp"
#include "tools/box/lxc/lxcfs_mounts.hpp"
#include "tools/box/oci/application_start.hpp"
#include "tools/box/oci/image_volumes.hpp"

#include <lxc/lxccontainer.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <grp.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace muster::instances {

namespace {

// --- the life of one container; each verb holds its lock

constexpr int end_time_ms = 10'000;
constexpr int moment_ms = 1'000;  ///< between the word that it has ended and its end

/// What `run` and liblxc say together. Liblxc knows a container by the name of its directory and by
/// its network namespace; `run` knows its processes.
struct standing {
  bool is_reachable = false;      ///< liblxc finds it
  life now = life::ended;         ///< by `run`
  std::optional<run_mark> run{};  ///< none: never started, or nobody wrote it down
};

standing standing_of(lxc_container* lxc, const std::string& directory) {
  standing s;
  s.is_reachable = lxc->is_running(lxc);
  s.run = load_run_mark(directory);
  if (!s.run) return s;
  // A killed monitor closes its socket shortly before its process ends.
  if (!s.is_reachable && life_of(*s.run) == life::running)
    wait_until_ended(s.run->monitor, moment_ms);
  s.now = life_of(*s.run);
  return s;
}

std::string elsewhere(const standing& s) {
  return "The instance is already running as process " + std::to_string(s.run->init.pid) +
         ", and cannot be reached from here: was this server started in another network namespace?";
}

/// Its init may have outlived its monitor; a monitor ends a moment after its init.
status end_processes(const container& c, const standing& s) {
  if (!s.run) return ok();
  if (s.now == life::running && !wait_until_ended(s.run->init, moment_ms))
    return fail(errc::refused, "The instance is running");
  if (s.now == life::orphaned) {
    begin_kill(s.run->init, SIGKILL);
    thaw(c.data_dir, c.id);
  }
  for (const auto& left : {s.run->init, s.run->monitor}) {
    if (s.now == life::ended && left == s.run->init) continue;  // the pid may be another's by now
    if (wait_until_ended(left, end_time_ms)) continue;
    begin_kill(left, SIGKILL);
    if (!wait_until_ended(left, end_time_ms))
      return fail(errc::refused, "process " + std::to_string(left.pid) +
                                     ", left behind by the instance, did not exit");
  }
  return ok();
}

/// Mounts, groups and marks of a run that is over.
status tidy_up(const container& c, const standing& s) {
  const auto directory = container_directory(c.data_dir, c.id);
  if (auto ended = end_processes(c, s); !ended) return ended;
  if (auto ended = end_file_servers(directory); !ended) return ended;
  if (s.run) cut_off(c);
  for (const auto of : {device_rules::kind::forward, device_rules::kind::filter})
    remove_all_device_rules(directory, of);
  remove_hook_files(directory);
  unmount_rootfs(directory);
  let_go(c);
  return_all_interfaces(c);
  remove_cgroups(c.data_dir, c.id);
  forget_run_mark(directory);
  return ok();
}

struct opened {
  lxc_ptr lxc;
  standing is;
};

/// liblxc's monitor waits forever if the container's first process is killed at a certain step of
/// the start, and so does every later request to that monitor.
void end_stuck_monitor(const container& c) {
  const auto run = load_run_mark(container_directory(c.data_dir, c.id));
  if (!run || run->init.pid != 0 || is_alive(run->starter)) return;
  const std::set<object_id> only{c.id};
  for (const auto& left : running_in(c.data_dir, &only))
    if (!is_alive(left.init) && !wait_until_ended(left.monitor, moment_ms) &&
        !child_of(left.monitor.pid) && container_cgroups(c.data_dir, c.id).processes().empty()) {
      begin_kill(left.monitor, SIGKILL);
      wait_until_ended(left.monitor, end_time_ms);
    }
}

result<opened> open_and_look(const container& c) {
  end_stuck_monitor(c);
  opened o{open_container(c), {}};
  if (!o.lxc) return fail(errc::refused, "liblxc failed to create the container object");
  o.is = standing_of(o.lxc.get(), container_directory(c.data_dir, c.id));
  return o;
}

/// What the kernel has already is left alone.
status load_modules(const container& c) {
  using namespace std::chrono_literals;
  for (auto name : units::list(value_in(c.config, "linux.kernel_modules"))) {
    auto shown = name;
    std::replace(shown.begin(), shown.end(), '-', '_');
    if (name.empty() || ::access(("/sys/module/" + shown).c_str(), F_OK) == 0) continue;
    if (auto loaded = host::run_program({"modprobe", "--", name}, 10s); !loaded)
      return fail(errc::refused,
                  "the kernel module " + name + " cannot be loaded: " + loaded.error().detail);
  }
  return ok();
}

/// liblxc makes all mounts shared when it starts the container.
status restore_unbindable_disks(const container& c, pid_t init) {
  for (const auto& d : c.disks) {
    if (d.propagation.kind != propagation_kind::unbindable) continue;
    auto done = run_inside(init, ids_inside(init).count == 0, [&]() -> status {
      if (::mount(nullptr, d.path.c_str(), nullptr, MS_UNBINDABLE | MS_REC, nullptr) == 0 ||
          !d.is_required)
        return ok();
      return fail(errc::refused,
                  "Failed to make " + d.path + " unbindable: " + std::strerror(errno));
    });
    if (!done) return done;
  }
  return ok();
}

status begin(container c, opened& o) {
  name_nics(c.nics);
  const auto directory = container_directory(c.data_dir, c.id);
  auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  if (auto tidy = tidy_up(c, o.is); !tidy) return tidy;
  if (auto marked =
          store_start_mark(directory, tree_name(c, who->how), shutdown_patience_s(c.config));
      !marked)
    return marked;
  if (auto loaded = load_modules(c); !loaded) return loaded;
  const auto held = hold_volumes(c);
  auto* lxc = o.lxc.get();
  ::unlink((directory + "/lxc.log").c_str());
  if (auto written = write_templates(c, who->how); !written) return written;
  auto program = is_application(c.config) ? first_process_of(c) : std::vector<std::string>{};
  if (!program) return program.error();
  auto configured = seed_volumes(c, who->how);
  if (configured) configured = configure(lxc, c, who->how);
  if (configured && is_application(c.config)) configured = write_hostname_and_resolver(c, who->how);
  lxc->pidfile = ::strdup(monitor_pid_file(directory).c_str());  // liblxc takes ownership
  lxc->want_daemonize(lxc, true);
  lxc->want_close_all_fds(lxc, true);
  // It would look there for newuidmap, and ask it by four more processes for what root may do.
  if (::geteuid() == 0) ::unsetenv("PATH");
  const auto hook = serve_start_hook(directory);
  const bool has_started =
      configured &&
      lxc->start(lxc, 0, program->empty() ? nullptr : exec_arguments(*program).data());
  if (!configured) return configured;
  if (!has_started)
    return fail(errc::refused, "Failed to start the container: " + first_lxc_error(c));
  if (const auto init = lxc->init_pid(lxc); init > 0) {
    if (auto restored = restore_unbindable_disks(c, init); !restored) return restored;
    for (const auto& p : c.proxies)
      if (auto served = plug(c, p, init, ids_inside(init)); !served)
        return fail(errc::refused,
                    "Failed to start device \"" + p.device + "\": " + served.error().detail);
    note_start(c, init);
  }
  auto marked = store_run_mark(directory, lxc->init_pid(lxc));
  if (marked || lxc->is_running(lxc)) return marked;
  return tidy_up(c, o.is);  // one that has ended at once has been started, too
}

/// It runs, and whoever started it was killed before it could say so.
void adopt(container c, const opened& o) {
  if (o.is.run && o.is.run->init.pid != 0) return;
  const auto init = o.lxc->init_pid(o.lxc.get());
  name_nics(c.nics);
  if (o.is.run && init > 0 && !devices_of(c, init)) note_start(c, init);
  (void)store_run_mark(container_directory(c.data_dir, c.id), init).ok();
}

/// How long a container that was killed while its files were copied may take to end.
constexpr int end_time_max_s = 5;

}  // namespace

/// Its devices become those of `c`. One that has ended gets them at its next start.
status apply_container_devices(const container& c) {
  auto o = open_and_look(c);
  if (!o) return o.error();
  if (!o->is.is_reachable) return ok();
  const auto held = hold_volumes(c);
  const auto init = o->lxc->init_pid(o->lxc.get());
  const auto ids = ids_inside(init);
  auto fitted = fit(c, init, ids);
  auto renewed = has_lxcfs(c, init) ? ok() : renew_lxcfs(init, ids.count == 0);
  return fitted ? renewed : fitted;
}

status start_container(const container& c) {
  auto o = open_and_look(c);
  if (!o) return o.error();
  if (o->is.is_reachable) {
    adopt(c, *o);
    return fail(errc::refused, "The instance is already running");
  }
  if (o->is.now == life::running) return fail(errc::refused, elsewhere(o->is));
  auto begun = begin(c, *o);
  if (begun) return begun;
  if (auto* lxc = o->lxc.get(); lxc->is_running(lxc)) lxc->stop(lxc);
  auto left = standing_of(o->lxc.get(), container_directory(c.data_dir, c.id));
  (void)tidy_up(c, left).ok();
  return begun;
}

status stop_container(const box::stop& request) {
  auto o = open_and_look(request.target);
  if (!o) return o.error();
  auto* lxc = o->lxc.get();
  if (o->is.is_reachable) {
    constexpr int longest_s = 24 * 3600;  // liblxc counts milliseconds in an int
    const int timeout_s = static_cast<int>(std::min<std::uint32_t>(request.timeout_s, longest_s));
    const bool by_force = request.force;
    if (!by_force && std::strcmp(lxc->state(lxc), "FROZEN") == 0)
      lxc->unfreeze(lxc);  // else it would not hear that it is to end
    const bool is_told = by_force ? lxc->stop(lxc) : lxc->shutdown(lxc, timeout_s);
    if (is_told || by_force) lxc->wait(lxc, "STOPPED", 5);
    // For liblxc a container that was given no time has been shut down when it was told to.
    if (lxc->is_running(lxc)) return fail(errc::refused, not_stopped_within(timeout_s));
  } else if (o->is.now == life::running) {
    return fail(errc::refused, elsewhere(o->is));
  }
  return tidy_up(request.target,
                 standing_of(lxc, container_directory(request.target.data_dir, request.target.id)));
}

/// After an end that nobody has ordered.
status clean_up_container(const container& c) {
  auto o = open_and_look(c);
  if (!o) return o.error();
  if (o->is.is_reachable) adopt(c, *o);
  if (o->is.is_reachable || o->is.now == life::running) return ok();
  return tidy_up(c, o->is);
}

/// Its files go to the trash.
status remove_instance(const container& c) {
  if (is_of_another(c)) return ok();
  auto o = open_and_look(c);
  if (!o) return o.error();
  if (o->is.is_reachable) return fail(errc::refused, "The instance is running");
  if (o->is.now == life::running) return fail(errc::refused, elsewhere(o->is));
  if (auto tidied = tidy_up(c, o->is); !tidied) return tidied;
  if (auto moved = move_to_trash(c.data_dir, c.id); !moved) return moved;
  o->lxc.reset();
  ::unlink(
      ("/run/lxc/lock" + containers_directory(c.data_dir) + "/." + container_name(c.id)).c_str());
  return ok();
}

/// Its files go to the trash if they are of a time before this generation.
status discard_outdated_files(const container& c) {
  const auto who = load_container_identity(container_directory(c.data_dir, c.id));
  if (!who || who->instance != c.uuid || who->generation >= c.generation) return ok();
  std::ofstream(container_directory(c.data_dir, c.id) + moved_name).close();
  return remove_instance(c);
}

/// An image of it goes to descriptor 1.
status publish_container(const box::publish& request, layout how) {
  if (request.is_snapshot) return pack_image(request, how);
  auto o = open_and_look(request.target);
  if (!o) return o.error();
  if (o->is.is_reachable || o->is.now != life::ended)
    return fail(errc::refused, "Cannot export a running instance as an image");
  return pack_image(request, how);
}

/// A folder of it becomes another one, `to`, beside it: `from`, or its own files. What runs stands
/// still meanwhile.
status copy_container_root(const box::copy_root& request) {
  auto c = request.target;
  auto o = open_and_look(c);
  if (!o) return o.error();
  const auto directory = container_directory(c.data_dir, c.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  if (!o->is.is_reachable && o->is.now == life::running)
    return fail(errc::refused, elsewhere(o->is));
  if (const auto from = request.from; !from.empty()) {
    c.tree = from;
    if (auto ended = end_file_servers(directory); !ended) return ended;  // it is a restore
  }
  auto from = find_tree(c, who->how);
  if (!from) return from.error();
  const auto into = request.into;
  const auto to = (into.empty() ? directory : into) + "/" + request.to;
  if (::access(to.c_str(), F_OK) == 0) return fail(errc::refused, to + " already exists");
  std::error_code failed;
  std::filesystem::create_directory(std::filesystem::path(to).parent_path(), failed);
  if (auto cloned = storage::try_clone(directory + "/" + tree_name(c, who->how), to))
    return *cloned;
  auto* lxc = o->lxc.get();
  const bool freezes = c.tree == request.target.tree && o->is.is_reachable &&
                       std::strcmp(lxc->state(lxc), "FROZEN") != 0;
  const auto has_ended = [lxc] { return lxc->wait(lxc, "STOPPED", end_time_max_s); };
  if (freezes && !lxc->freeze(lxc) && !has_ended())
    return fail(errc::refused, "the container could not be frozen while its files are copied");
  const auto files = begin_files(to);
  const auto copy = request.is_temporary ? copy_tree_unsynced : copy_tree;
  auto copied = files ? copy(*from, *files, report_progress) : status(files.error());
  if (freezes && !lxc->unfreeze(lxc) && !has_ended())
    return fail(errc::refused, "the container could not be unfrozen after its files were copied");
  return copied;
}

/// A folder of it as a new container has it. What was cut short is not under its name.
status renew_container_root(const box::renew_root& request) {
  const auto directory = container_directory(request.target.data_dir, request.target.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, request.target); !ours) return ours;
  if (auto ended = end_file_servers(directory); !ended) return ended;
  const auto begun = begin_tree(request.target, who->how, report_progress);
  return begun ? copy_image_volumes(request, who->how, report_progress) : begun;
}

/// Folders of it go to the trash: those that the command names. What it runs from stays, whatever
/// its record says by now.
status drop_trees(const box::drop_trees& request) {
  const auto directory = container_directory(request.target.data_dir, request.target.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, request.target); !ours) return ours;
  const auto all = trees_in(directory);
  const auto run = load_run_mark(directory);
  const auto in_use = run && life_of(*run) != life::ended ? run->tree : "";
  for (const auto& name : request.trees) {
    if (name == in_use || std::find(all.begin(), all.end(), name) == all.end()) continue;
    // A subvolume has a quota group, which only the sweep of the trash removes.
    const bool deletes_now =
        request.is_temporary && !storage::inspect_subvolume(directory + "/" + name);
    if (auto moved =
            move_tree_to_trash(request.target.data_dir, request.target.id, name, deletes_now);
        !moved)
      return moved;
  }
  return ok();
}

status freeze_container(const container& c) {
  remove_pause_marker(container_directory(c.data_dir, c.id));
  auto lxc = open_container(c);
  if (lxc && lxc->freeze(lxc.get())) return ok();
  return fail(errc::refused,
              "the container could not be frozen: check that this user may create cgroups");
}

status unfreeze_container(const container& c) {
  thaw(c.data_dir, c.id);  // a round may have used another freezer than liblxc does
  auto lxc = open_container(c);
  if (lxc && lxc->unfreeze(lxc.get())) return ok();
  return fail(errc::refused, "the container could not be unfrozen");
}

}  // namespace muster::instances
