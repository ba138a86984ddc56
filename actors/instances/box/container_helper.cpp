#include "actors/instances/box/container_helper.hpp"

#include "actors/instances/applications/application_start.hpp"
#include "actors/instances/applications/image_volumes.hpp"
#include "actors/instances/applications/registry_commands.hpp"
#include "actors/instances/applications/shared_files.hpp"
#include "actors/instances/boot/exit_causes.hpp"
#include "actors/instances/box/container_attach.hpp"
#include "actors/instances/box/external_program.hpp"
#include "actors/instances/box/process.hpp"
#include "actors/instances/devices/device_changes.hpp"
#include "actors/instances/devices/device_rules.hpp"
#include "actors/instances/devices/disks.hpp"
#include "actors/instances/devices/fit.hpp"
#include "actors/instances/devices/host_side/borrowed_interface.hpp"
#include "actors/instances/devices/proxies.hpp"
#include "actors/instances/files/file_server.hpp"
#include "actors/instances/limits/cgroups.hpp"
#include "actors/instances/lxc/hooks.hpp"
#include "actors/instances/lxc/lxc_config.hpp"
#include "actors/instances/lxc/lxcfs.hpp"
#include "actors/instances/lxc/mounts.hpp"
#include "actors/instances/replicas/pauses.hpp"
#include "actors/instances/templates/template_files.hpp"
#include "actors/instances/trash.hpp"
#include "actors/instances/travel/folder_verbs.hpp"
#include "actors/instances/travel/foreign.hpp"
#include "actors/instances/travel/parcel.hpp"
#include "actors/instances/trees/copy_tree.hpp"
#include "actors/instances/trees/pack.hpp"
#include "actors/instances/trees/restic_command.hpp"
#include "actors/instances/vms/disk_files.hpp"
#include "actors/instances/vms/monitor.hpp"
#include "actors/instances/vms/vm_commands.hpp"
#include "schemas/applications.hpp"
#include "schemas/basic/units.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/disk_room.hpp"
#include "storage/images/image_files.hpp"
#include "storage/sizes/counted_folder.hpp"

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

using wish = helper_wish;

/// @errors errc::corrupt
result<wish> read_wish(int argc, char** argv) {
  if (argc > 0 && std::string_view(argv[0]) == helper_message_word) {
    auto message = take_message();
    return message ? decode_wish(*message) : message.error();
  }
  return wish{from_arguments({argv, argv + argc}), {}, {}, {}};
}

int complain(const std::string& text, int code = 1) {
  std::fprintf(stderr, "%s", text.c_str());
  return code;
}

int unpack(int argc, char** argv) {
  if (argc < 4) return complain("unpack FILE DIRECTORY FINGERPRINT ROOT_AT [UNPACKED...]");
  if (auto whole = storage::check_fingerprint(argv[0], argv[2]); !whole)
    return complain(whole.error().detail);
  if (::chdir(argv[1]) != 0) return complain(std::string("cannot enter ") + argv[1]);
  const storage::write_error_watch disk(".");
  const auto has_room = [](std::uint64_t bytes) { return storage::check_room(".", bytes); };
  auto done = storage::unpack_image(argv[0], ::geteuid() == 0, {}, has_room,
                                    std::strtoull(argv[3], nullptr, 10));
  if (done) done = vms::create_image_rootfs();
  if (done) share_files_with({argv + 4, argv + argc});
  if (done) done = disk.sync();  // else a power cut may leave empty files under its name
  return done ? 0 : complain(done.error().detail);
}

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
  if (s.run) s.now = life_of(*s.run);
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

result<opened> open_and_look(const container& c) {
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
    if (auto loaded = run_program({"modprobe", "--", name}, 10s); !loaded)
      return fail(errc::refused,
                  "the kernel module " + name + " cannot be loaded: " + loaded.error().detail);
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
  auto configured = is_application(c.config) ? seed_volumes(c, who->how) : ok();
  if (configured) configured = configure(lxc, c, who->how);
  if (configured && is_application(c.config)) configured = write_hostname_and_resolver(c, who->how);
  lxc->pidfile = ::strdup(monitor_pid_file(directory).c_str());  // liblxc takes ownership
  lxc->want_daemonize(lxc, true);
  lxc->want_close_all_fds(lxc, true);
  // It would look there for newuidmap, and ask it by four more processes for what root may do.
  if (::geteuid() == 0) ::unsetenv("PATH");
  const bool has_started =
      configured &&
      lxc->start(lxc, 0, program->empty() ? nullptr : exec_arguments(*program).data());
  if (!configured) return configured;
  if (!has_started)
    return fail(errc::refused, "Failed to start the container: " + first_lxc_error(c));
  if (const auto init = lxc->init_pid(lxc); init > 0) {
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

/// Its devices become those of the wish. One that has ended gets them at its next start.
status fit_devices(const wish& w) {
  auto o = open_and_look(w.what);
  if (!o) return o.error();
  if (!o->is.is_reachable) return ok();
  const auto held = hold_volumes(w.what);
  const auto init = o->lxc->init_pid(o->lxc.get());
  const auto ids = ids_inside(init);
  auto fitted = fit(w.what, init, ids);
  auto renewed = has_lxcfs(init) ? ok() : renew_lxcfs(init, ids.count == 0);
  return fitted ? renewed : fitted;
}

status start(const wish& w) {
  auto o = open_and_look(w.what);
  if (!o) return o.error();
  if (o->is.is_reachable) {
    adopt(w.what, *o);
    return fail(errc::refused, "The instance is already running");
  }
  if (o->is.now == life::running) return fail(errc::refused, elsewhere(o->is));
  auto begun = begin(w.what, *o);
  if (begun) return begun;
  if (auto* lxc = o->lxc.get(); lxc->is_running(lxc)) lxc->stop(lxc);
  auto left = standing_of(o->lxc.get(), container_directory(w.what.data_dir, w.what.id));
  (void)tidy_up(w.what, left).ok();
  return begun;
}

status stop(const wish& w) {
  auto o = open_and_look(w.what);
  if (!o) return o.error();
  auto* lxc = o->lxc.get();
  if (o->is.is_reachable) {
    constexpr int longest_s = 24 * 3600;  // liblxc counts milliseconds in an int
    const int timeout_s = std::clamp(std::atoi(w.option("timeout", "0").c_str()), 0, longest_s);
    const bool by_force = w.option("force") == "true";
    if (!by_force && std::strcmp(lxc->state(lxc), "FROZEN") == 0)
      lxc->unfreeze(lxc);  // else it would not hear that it is to end
    const bool is_told = by_force ? lxc->stop(lxc) : lxc->shutdown(lxc, timeout_s);
    if (is_told || by_force) lxc->wait(lxc, "STOPPED", 5);
    // For liblxc a container that was given no time has been shut down when it was told to.
    if (lxc->is_running(lxc)) return fail(errc::refused, not_stopped_within(timeout_s));
  } else if (o->is.now == life::running) {
    return fail(errc::refused, elsewhere(o->is));
  }
  return tidy_up(w.what, standing_of(lxc, container_directory(w.what.data_dir, w.what.id)));
}

/// After an end that nobody has ordered.
status tidy(const wish& w) {
  auto o = open_and_look(w.what);
  if (!o) return o.error();
  if (o->is.is_reachable) adopt(w.what, *o);
  if (o->is.is_reachable || o->is.now == life::running) return ok();
  return tidy_up(w.what, o->is);
}

/// Its files go to the trash.
status remove(const wish& w) {
  const auto& c = w.what;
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
status leave(const wish& w) {
  const auto who = load_container_identity(container_directory(w.what.data_dir, w.what.id));
  if (!who || who->instance != w.what.uuid || who->generation >= w.what.generation) return ok();
  std::ofstream(container_directory(w.what.data_dir, w.what.id) + moved_name).close();
  return remove(w);
}

/// @errors errc::refused: the files that lie here are not its own
status with_its_files(const wish& w, status (*then)(const wish&, layout)) {
  const auto who = load_container_identity(container_directory(w.what.data_dir, w.what.id));
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, w.what); !ours) return ours;
  return then(w, who->how);
}

/// An image of it goes to descriptor 1.
status publish(const wish& w) {
  if (w.option("kept") == "true") return with_its_files(w, pack_image);
  auto o = open_and_look(w.what);
  if (!o) return o.error();
  if (o->is.is_reachable || o->is.now != life::ended)
    return fail(errc::refused, "Cannot export a running instance as an image");
  return with_its_files(w, pack_image);
}

/// Whoever waits knows that it gets on; if nobody does any more, it is finished all the same.
void tell() {
  ::signal(SIGPIPE, SIG_IGN);
  (void)!::write(STDOUT_FILENO, ".", 1);
}

status copy(const wish& w) { return copy_files(w.what, tell); }

/// How long a container that was killed while its files were copied may take to end.
constexpr int end_time_max_s = 5;

/// A folder of it becomes another one, `to`, beside it: `from`, or its own files. What runs stands
/// still meanwhile.
status keep(const wish& w) {
  auto c = w.what;
  auto o = open_and_look(c);
  if (!o) return o.error();
  const auto directory = container_directory(c.data_dir, c.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, c); !ours) return ours;
  if (!o->is.is_reachable && o->is.now == life::running)
    return fail(errc::refused, elsewhere(o->is));
  if (const auto from = w.option("from"); !from.empty()) {
    c.tree = from;
    if (auto ended = end_file_servers(directory); !ended) return ended;  // it is a restore
  }
  auto from = find_tree(c, who->how);
  if (!from) return from.error();
  const auto into = w.option("into");
  const auto to = (into.empty() ? directory : into) + "/" + w.option("to");
  if (::access(to.c_str(), F_OK) == 0) return fail(errc::refused, to + " already exists");
  std::error_code failed;
  std::filesystem::create_directory(std::filesystem::path(to).parent_path(), failed);
  if (storage::make_like(directory + "/" + tree_name(c, who->how), to)) return ok();
  auto* lxc = o->lxc.get();
  const bool freezes =
      c.tree == w.what.tree && o->is.is_reachable && std::strcmp(lxc->state(lxc), "FROZEN") != 0;
  const auto has_ended = [lxc] { return lxc->wait(lxc, "STOPPED", end_time_max_s); };
  if (freezes && !lxc->freeze(lxc) && !has_ended())
    return fail(errc::refused, "the container could not be frozen while its files are copied");
  const auto files = begin_files(to);
  auto copied = files ? copy_tree(*from, *files, tell) : status(files.error());
  if (freezes && !lxc->unfreeze(lxc) && !has_ended())
    return fail(errc::refused, "the container could not be unfrozen after its files were copied");
  return copied;
}

/// A folder of it as a new container has it. What was cut short is not under its name.
status renew(const wish& w) {
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, w.what); !ours) return ours;
  if (auto ended = end_file_servers(directory); !ended) return ended;
  const auto begun = begin_tree(w.what, who->how, tell);
  return begun ? copy_image_volumes(w, who->how, tell) : begun;
}

/// Folders of it go to the trash: those that the command names. What it runs from stays, whatever
/// its record says by now.
status drop(const wish& w) {
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  const auto who = load_container_identity(directory);
  if (!who) return who.error();
  if (auto ours = check_container_identity(*who, w.what); !ours) return ours;
  const auto all = trees_in(directory);
  const auto run = load_run_mark(directory);
  const auto in_use = run && life_of(*run) != life::ended ? run->tree : "";
  for (const auto& name : w.command)
    if (name != in_use && std::find(all.begin(), all.end(), name) != all.end())
      if (auto moved = move_tree_to_trash(w.what.data_dir, w.what.id, name); !moved) return moved;
  return ok();
}

status pack_up(const wish& w) { return with_its_files(w, pack_backup); }

status unpack_backup(const wish& w) {
  const auto who = load_container_identity(container_directory(w.what.data_dir, w.what.id));
  if (!who) return who.error();
  auto ours = check_container_identity(*who, w.what);
  return ours ? take_backup(w, who->how, tell) : ours;
}

status send(const wish& w) {
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  if (auto ended = end_file_servers(directory); !ended) return ended;
  return with_its_files(w, send_parcel);
}

status hand_out(const wish& w) { return with_its_files(w, give_rsync); }
status receive(const wish& w) { return with_its_files(w, take_rsync); }
status begin_receiving(const wish& w) {
  return with_its_files(w, [](const wish& of, layout how) { return seed_rsync(of, how, tell); });
}
status keep_received(const wish& w) {
  return with_its_files(w, [](const wish& of, layout) { return keep_rsynced(of, tell); });
}

/// It has no files here yet: `layout` says which are to come.
status take(const wish& w) {
  return take_parcel(w, w.option("layout") == "copy" ? layout::copy : layout::overlay);
}

/// Exit code 3: no overlays there.
int probe(const wish& w) {
  auto how = possible_layout(w.option("directory"));
  if (!how) return complain(how.error().detail);
  return *how == layout::overlay ? 0 : 3;
}

int locked(status (*verb)(const wish&), const wish& w) {
  const auto directory = container_directory(w.what.data_dir, w.what.id);
  auto lock = container_lock::take(directory);
  if (!lock) {
    if (lock.error().code != errc::not_found || verb != remove)
      return complain(lock.error().detail);
    auto moved = move_to_trash(w.what.data_dir, w.what.id);  // a dangling link, or what was logged
    return moved ? 0 : complain(moved.error().detail);
  }
  auto done = verb(w);
  return done ? 0 : complain(done.error().detail);
}

status freeze(const wish& w) {
  remove_pause_marker(container_directory(w.what.data_dir, w.what.id));
  auto lxc = open_container(w.what);
  if (lxc && lxc->freeze(lxc.get())) return ok();
  return fail(errc::refused,
              "the container could not be frozen: check that this user may create cgroups");
}

status unfreeze(const wish& w) {
  thaw(w.what.data_dir, w.what.id);  // a round may have used another freezer than liblxc does
  auto lxc = open_container(w.what);
  if (lxc && lxc->unfreeze(lxc.get())) return ok();
  return fail(errc::refused, "the container could not be unfrozen");
}

/// The daemon has raised it for its connections; programs in containers expect what is usual.
void lower_descriptor_limit() {
  constexpr rlim_t usual = 1024;
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = std::min(limit.rlim_cur, usual);
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

/// A service manager may keep musterd from being killed for its memory; containers are not kept.
void be_killable() { std::ofstream("/proc/self/oom_score_adj") << 0; }

}  // namespace

int helper_main(int argc, char** argv) {
  if (argc < 1) return complain("a subcommand is missing");
  const std::string verb = argv[0];
  lower_descriptor_limit();
  be_killable();
  ::umask(022);  // what is made here belongs to containers
  if (::geteuid() != 0 && !std::getenv("HOME"))
    ::setenv("HOME", "/tmp", 1);  // liblxc keeps locks there
  if (verb == "unpack") return unpack(argc - 1, argv + 1);
  if (verb == hook_verb) {
    const auto done = run_hook({argv + 1, argv + argc});
    return done ? 0 : complain(done.error().detail);
  }
  if (verb == vms::monitor_word) return vms::run_monitor({argv + 1, argv + argc});
  if (const auto done = run_folder_verb(verb, {argv + 1, argv + argc}, tell))
    return *done ? 0 : complain(done->error().detail);
  auto read = read_wish(argc - 1, argv + 1);
  if (!read) return complain(read.error().detail);
  auto& w = *read;
  if (const auto code = vms::run_vm_command(verb, w, locked)) return *code;
  const std::map<std::string, status (*)(const wish&)> verbs{{"start", start},
                                                             {"stop", stop},
                                                             {"tidy", tidy},
                                                             {"remove", remove},
                                                             {"copy", copy},
                                                             {"freeze", freeze},
                                                             {"unfreeze", unfreeze},
                                                             {"publish", publish},
                                                             {"fit", fit_devices},
                                                             {"keep", keep},
                                                             {"drop", drop},
                                                             {"backup", pack_up},
                                                             {"unpack-backup", unpack_backup},
                                                             {"leave", leave},
                                                             {"send", send},
                                                             {"hand-out", hand_out},
                                                             {"begin-receiving", begin_receiving},
                                                             {"receive", receive},
                                                             {"keep-received", keep_received},
                                                             {"take", take},
                                                             {"renew", renew}};
  if (const auto at = verbs.find(verb); at != verbs.end()) return locked(at->second, w);
  if (verb == "probe") return probe(w);
  const std::map<std::string, status (*)(const wish&)> of_no_instance{{"restic", run_restic},
                                                                      {"skopeo", run_skopeo},
                                                                      {"umoci", run_umoci},
                                                                      {"pack-bundle", pack_bundle}};
  if (const auto at = of_no_instance.find(verb); at != of_no_instance.end()) {
    const auto done = at->second(w);
    return done ? 0 : complain(done.error().detail);
  }
  if (verb == "sweep") {
    sweep_trash(w.what.data_dir);
    return 0;
  }
  if (verb == "exec") return run_in_container(w);
  if (verb == "console") return attach_console(w);
  if (verb == "files" || verb == "folder") {
    const auto begun = verb == "files" ? serve_files(w) : serve_folder(w.option("folder"));
    return begun ? 0 : complain(begun.error().detail);
  }
  return complain("unknown subcommand " + verb);
}

}  // namespace muster::instances
