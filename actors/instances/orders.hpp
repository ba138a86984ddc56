#pragma once
#include "actors/instances/instance_driver.hpp"
#include "schemas/commands.hpp"

#include <future>
#include <memory>
#include <optional>
#include <variant>

namespace muster::instances {

/// What an instance is to become, and where its files for that come from.
struct remake_wish {
  enum class files : unsigned char {
    of_image,
    of_another,
    that_came,
    in_another_pool,
    of_another_server,
    that_lie_ready
  };
  remake_object what;
  files how = files::of_image;
  instance from{};                                           ///< of_another: it may run
  std::vector<std::pair<std::string, std::string>> trees{};  ///< folders, and what they become
  std::shared_ptr<const backup_wish> theirs = nullptr;       ///< of_another_server, that_lie_ready
};

/// Files of an instance on their way to another member. Which they are is read when its turn has
/// come.
struct parcel_wish {
  instance of;           ///< as it was when the way was made ready: another one is not sent
  std::string own_tree;  ///< what its own files are called there; empty: as here
  bool with_snapshots = true;
  member_id owner{};                             ///< it follows them; none: it stays, and may run
  std::function<status(std::string_view)> take;  ///< as for images
  std::function<status()> is_there{};            ///< what was taken has not been thrown away since
  /// Instead of `take`: has them laid ready there. Gives its volumes, as in `carry_instance`.
  std::function<result<string_map>()> bring{};
  /// Of one that stays: the file with a list of what is there. Only what differs is taken.
  std::string list{};
  /// Instead of all that: moves a machine that runs.
  std::function<status()> live{};
};

/// What can be done with an instance, each with what it needs.
namespace orders {

/// Its files are made: of its image, or as `files` says.
struct create {
  std::shared_ptr<const backup_wish> files = nullptr;
  std::optional<instance> source{};  ///< whose files they are, if they are copied here
};
struct start {};
struct stop {
  bool force = false;
  int timeout_s = 30;
  bool keeps_record = false;  ///< an ephemeral one stays, as it is to go on later
  bool is_temporary = false;  ///< part of a restart or a move: the instance is still to run
};
struct restart {
  bool force = false;
  int timeout_s = 30;
};
struct freeze {};
struct unfreeze {};
/// A running one gets the devices that it is to have.
struct fit {};
struct tidy {};
struct publish {
  std::shared_ptr<const publish_wish> image;
};
struct snapshot {
  instance_snapshot made;
};
struct restore {
  instance_snapshot from;
};
struct back_up {
  std::shared_ptr<const backup_wish> files;  ///< without trees
  std::optional<backup> made{};              ///< none: another server gets them
};
/// Files of a snapshot or backup that is no more.
struct drop_kept {
  object what;
};
/// What is due about snapshots, backups and left files.
struct tend {};
/// It and others stand still, if they run, while something is done with what they work on.
struct stand_still {
  std::function<status()> meanwhile;
  std::vector<row_key> others{};
  bool is_frozen = true;  ///< false: they go on, and only nobody else works on them
};
/// Its files go to another member.
struct send {
  std::shared_ptr<const parcel_wish> parcel;
};
/// Files that another member has gone on with.
struct leave {
  instance last;  ///< the record as it was
};
/// It becomes another one.
struct remake {
  std::shared_ptr<const remake_wish> wish;
};
struct remove {
  instance last;  ///< the record as it was
};

using any =
    std::variant<create, start, stop, restart, freeze, unfreeze, fit, tidy, publish, snapshot,
                 restore, back_up, drop_kept, tend, stand_still, send, leave, remake, remove>;

template <class... Kinds>
bool is_one_of(const any& what) {
  return (std::holds_alternative<Kinds>(what) || ...);
}

}  // namespace orders

/// Work on an instance that somebody waits for. Orders that need the same files run one after the
/// other.
struct order {
  row_key key;
  orders::any what;
  requestor who{};
  std::string trace{};
  std::promise<status> answer{};
  bool is_own = false;               ///< nobody has asked: wanted and real differ
  std::uint64_t failing_for_ms = 0;  ///< own: by a clock that nobody sets
  bool may_be_done = false;          ///< stop: others were at it when it came
  std::uint64_t forced_ends = 0;     ///< the guard's count when the work began
};
using order_ptr = std::shared_ptr<order>;

/// Whether it ends the container whatever runs in it, and how long it waits for that otherwise.
inline orders::stop ending_of(const order& o) {
  if (const auto* s = std::get_if<orders::stop>(&o.what)) return *s;
  if (const auto* r = std::get_if<orders::restart>(&o.what)) return {r->force, r->timeout_s};
  return {std::holds_alternative<orders::remove>(o.what)};
}

}  // namespace muster::instances
