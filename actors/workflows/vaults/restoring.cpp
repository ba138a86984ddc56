#include "actors/workflows/vaults/restoring.hpp"

#include "actors/node/secrets.hpp"
#include "actors/scheduler/architecture_rules.hpp"
#include "actors/state/restrictions/notes.hpp"
#include "actors/state/restrictions/restrictions.hpp"
#include "actors/state/rules/rules.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "actors/workflows/instances/moves.hpp"
#include "actors/workflows/recovery/take_up.hpp"
#include "actors/workflows/stage.hpp"
#include "actors/workflows/vaults/restic.hpp"
#include "actors/workflows/vaults/saved_record.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/quotes.hpp"
#include "schemas/expanded.hpp"
#include "schemas/projects.hpp"
#include "schemas/relations/identities.hpp"

#include <filesystem>

namespace muster::workflows {

namespace {

/// A disk takes only the room of what is written on it.
void dig_holes(const std::string& disk) {
  std::error_code none;
  if (std::filesystem::is_regular_file(std::filesystem::symlink_status(disk, none)))
    (void)instances::run_program({"fallocate", "--dig-holes", disk}, std::chrono::hours(1)).ok();
}

class restoration {
public:
  restoration(const context& ctx, const caller& by, const restore_wish& wish, saved_record saved)
      : ctx_(ctx), by_(by), wish_(wish), saved_(std::move(saved)) {}
  restoration(const restoration&) = delete;
  restoration& operator=(const restoration&) = delete;
  /// What has no record by now will get none.
  ~restoration() {
    for (const auto& one : coming_)
      if (!one.is_asked_for) (void)volumes::remove_unrecorded(one.place).ok();
  }

  /// Files first, then the records of the volumes, then that of the instance.
  result<std::string> from(const repository& repo) {
    auto done = make_project();
    if (done && saved_.it) done = plan_instance();
    for (const auto& v : saved_.volumes)
      if (done) done = plan_volume(v);
    if (done && saved_.it) done = plan_root();
    if (done && !only_.empty()) done = repo.restore(wish_.id, into_, only_);
    fault_point("vault.after_files");
    for (auto& one : coming_)
      if (done) done = make_volume_of(one);
    if (done && saved_.it) done = make_instance();
    if (!done) return fail(done.error().code, done.error().detail + remarks_);
    if (!saved_.it) return remarks_.empty() ? "nothing is back" : remarks_.substr(2);
    return saved_.in.name + "/" + next_.name + " is back on " + ctx_.server().name() + remarks_;
  }

private:
  struct coming_volume {
    volume row;
    volumes::place place;
    volumes::volume_lock held;  ///< else it would be taken for left over
    bool is_asked_for = false;  ///< its record
  };

  [[nodiscard]] std::unique_ptr<state_view> now() const { return ctx_.server().local_view(); }
  /// Others that come back may have been quicker.
  template <class Row>
  status make_if_missing(const Row& row) {
    const auto find = [&] { return now()->find(Row::where, row.head.project, row.name); };
    const auto made = find() ? outcome{} : ctx_.submit(by_, create_object{row});
    return made || find() ? ok() : status(made.error());
  }

  [[nodiscard]] status check_architecture() const {
    if (!saved_.it) return ok();
    auto here = *saved_.it;
    here.owner = ctx_.server().self();
    return scheduler::check_architecture_of_owner(*now(), here);
  }

  status make_project() {
    if (auto runs = check_architecture(); !runs) return runs;
    const bool is_new = !now()->find(table::project, {}, saved_.in.name);
    if (auto made = make_if_missing(saved_.in); !made) return made;
    home_ = {now()->find(table::project, {}, saved_.in.name).value_or(object_id{}).value};
    for (auto p : saved_.profiles) {
      p.head.project = home_of(*now(), home_, "profiles");
      const auto there = now()->by_name<profile>(p.head.project, p.name);
      if (there && is_new && p.head.project == home_) {  // the empty one of a new project
        p.head = there->head;
        if (const auto set = ctx_.submit(by_, replace_object{p, p.head.modified}); !set)
          return set.error();
      }
      if (auto made = make_if_missing(p); !made) return made;
    }
    return ok();
  }

  status plan_instance() {
    const auto s = now();
    next_ = *saved_.it;
    if (!wish_.as.empty()) next_.name = wish_.as;
    if (!state::is_valid_instance_name(next_.name))
      return fail(errc::bad_request, in_quotes(next_.name) + " is no name of an instance");
    lost_ = s->by_name<instance>(home_, next_.name);
    if (lost_ && (lost_->status != instance_status::error || lost_->uuid != next_.uuid ||
                  lost_->owner != ctx_.server().self()))
      return fail(errc::conflict, "there is an instance " + in_quotes(next_.name) +
                                      ": restore it beside that with --as NAME");
    if (lost_) next_ = *lost_;
    next_.image_fingerprint.clear();  // it has all its files
    next_.tree = "tree-" + node::make_uuid({0});
    next_.wanted = power::stopped;
    if (lost_) return ok();
    next_.head.project = home_;
    next_.owner = ctx_.server().self();
    std::erase_if(next_.config, [](const auto& item) {
      return state::note_in(item.first) == state::note::of_itself;
    });
    if (!wish_.as.empty() || s->is_referred<instance>(by_uuid(next_.uuid))) {
      next_.uuid = node::make_uuid({0});
      for (auto& [name, device] : next_.devices)
        for (const char* key : {"hwaddr", "ipv4.address", "ipv6.address"})
          if (value_in(device, "nictype") != "routed") device.erase(key);
    }
    return state::check_restrictions(*s, nullptr, next_);
  }

  void rename_volume(const saved_volume& v, const std::string& name) {
    const auto all = expand(*now(), next_);
    for (auto [device_name, device] : all.devices) {
      auto& source = device["source"];
      if (value_in(device, "pool") != v.pool || source.substr(0, source.find('/')) != v.row.name)
        continue;
      source.replace(0, v.row.name.size(), name);
      next_.devices[device_name] = device;
    }
  }

  status plan_volume(const saved_volume& v) {
    const auto s = now();
    const auto pool = s->find(table::storage_pool, {}, v.pool);
    if (!pool)
      return fail(errc::refused, "Storage pool " + in_quotes(v.pool) + " is missing: create it");
    auto row = v.row;
    row.head.project = home_of(*s, home_, "storage.volumes");
    row.pool = *pool;
    row.owner = ctx_.server().self();
    row.uuid = node::make_uuid({0});
    if (!saved_.it && !wish_.as.empty()) row.name = wish_.as;
    const auto is_taken = [&] {
      return state::find_volume(*s, row.head.project, v.pool, row.owner, row.name).has_value();
    };
    if (is_taken() && (wish_.shares_volumes || lost_)) {
      remarks_ += "; volume " + row.name + " is there, and stays as it is";
      return ok();
    }
    if (is_taken() && !saved_.it)
      return fail(errc::conflict, "there is a volume " + in_quotes(row.name) +
                                      ": restore it beside that with --as NAME");
    constexpr std::size_t stem_max = 48;
    for (int n = 1; is_taken(); ++n)
      row.name = v.row.name.substr(0, stem_max) + "-restored" + (n == 1 ? "" : std::to_string(n));
    if (saved_.it && row.name != v.row.name) rename_volume(v, row.name);
    const auto place = place_of(ctx_, *s, row);
    if (auto there = ctx_.driver().check_pool(v.pool); !there) return there;
    if (auto made = volumes::make(place, cluster_of(*s)); !made) return made;
    auto held = volumes::volume_lock::take(place.directory());
    if (!held) return held.error();
    coming_.push_back({std::move(row), place, *std::move(held)});
    into_.options["fill:" + v.folder()] = place.files();
    only_.push_back("/" + v.folder());
    return ok();
  }

  status plan_root() {
    const auto s = now();
    into_.what = instances::container_of(*s, next_, ctx_.server().data_dir());
    const auto& pool = into_.what.pool;
    if (const auto missing = missing_for(*s, {pool, {}, {}, {saved_.in, next_}}); !missing.empty())
      return fail(errc::refused, missing.front() + " is missing: create it");
    if (auto there = ctx_.driver().check_pool(pool); !there) return there;
    auto begun = stage::begin(ctx_.server().data_dir(), pool);
    if (!begun) return begun.error();
    stage_ = *std::move(begun);
    into_.options["root"] = stage_->folder() + "/own";
    only_.emplace_back("/rootfs");
    return ok();
  }

  status make_volume_of(coming_volume& one) {
    if (!one.row.content.empty()) dig_holes(volumes::disk_in(one.place));
    one.is_asked_for = true;
    auto made = make_filled(ctx_, by_, one.row, {}, [](const auto&, const auto&) { return ok(); });
    if (made) remarks_ += "; volume " + one.row.name + " is back";
    return made;
  }

  status make_instance() {
    coming_.clear();  // it wants their locks when it starts
    auto files = std::make_shared<instances::backup_wish>();
    files->ready = into_.option("root");
    if (is_machine(next_)) dig_holes(files->ready + "/rootfs/root.img");
    const auto here = now()->row<member>({}, {next_.owner.value}).value_or(member{});
    const instances::remake_wish filled{.what = {key_of(next_), next_.head.modified, next_},
                                        .how = instances::remake_wish::files::that_lie_ready,
                                        .theirs = files};
    auto done = lost_ ? ctx_.order(by_, key_of(next_),
                                   instances::orders::remake{
                                       std::make_shared<const instances::remake_wish>(filled)})
                      : create_with_files(ctx_, by_, next_, {}, {files}, here, false);
    const auto made = now()->by_name<instance>(home_, next_.name);
    if (!done || !made || !wish_.starts || saved_.it->wanted == power::stopped) return done;
    const auto runs = make_run(ctx_, by_, *made);
    remarks_ += runs ? "; it runs" : "; it does not start: " + runs.error().detail;
    return ok();
  }

  const context& ctx_;
  const caller& by_;
  const restore_wish& wish_;
  const saved_record saved_;
  project_id home_;
  instance next_;
  std::optional<instance> lost_;  ///< its record is there, its files are not
  std::vector<coming_volume> coming_;
  std::shared_ptr<stage> stage_;
  instances::helper_wish into_;
  std::vector<std::string> only_;
  std::string remarks_;
};

}  // namespace

result<std::string> restore_here(const context& ctx, const caller& by, const vault& v,
                                 const restore_wish& wish) {
  const repository repo(ctx.server().data_dir(), v);
  const auto text = repo.read(wish.id, saved_record_name);
  auto saved = text ? read_saved_record(*text) : text.error();
  if (!saved) return saved.error();
  return restoration(ctx, by, wish, *std::move(saved)).from(repo);
}

}  // namespace muster::workflows
