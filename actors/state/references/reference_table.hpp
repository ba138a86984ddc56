#pragma once
#include "actors/state/transaction.hpp"

#include <span>

/// Declares how records refer to each other, and what happens when the target changes.
namespace muster::state {

enum class reaction : unsigned char {
  /// Nothing to do: the change cannot happen to this kind of target, or the reference is an id that
  /// stays valid.
  none,
  follow,  ///< the reference points to the new name, or to the member that replaces the target
  refuse,  ///< the change of the target is refused
  clear,   ///< the reference is dropped, and the record stays
  erase,   ///< the record is deleted with its target
  warn,    ///< the reference stays, and a warning says that its target is missing
  pin,     ///< the target's record may be deleted, but its files stay while they are referred to
};

struct declared_reference {
  std::string_view name;
  table from;
  table to;
  reaction on_rename;
  /// The reaction when the target is deleted. If a member is removed by force, `refuse` is treated
  /// as `erase`, except for instances that have replicas.
  reaction on_removal;
  reaction on_replacement;  ///< the reaction when a new server joins in place of the target member
  bool (*refers)(const object& row, const object& target);
  /// Changes the reference in `row` to point at `next`, or drops the reference if `next` is null.
  /// The function pointer itself is null if the state machine's rules for the target's table update
  /// the reference instead.
  void (*retarget)(object& row, const object& target, const object* next);
};

std::span<const declared_reference> declared_references();

/// Applies the `on_rename` reaction of every reference to the renamed record.
void follow_rename(transaction& tx, const object& before, const object& renamed);
/// Applies the `on_removal` reaction of every reference to the member, or `on_replacement` if the
/// member has a successor.
void release_member(transaction& tx, const member& gone, const member* successor);
/// Returns whether any record still needs the files of this image, on any member.
bool is_image_pinned(const state_view& s, const std::string& fingerprint);
/// Sets `instance::origin` from the name in the instance's configuration.
void resolve_origin(transaction& tx, const instance* before, instance& next);

}  // namespace muster::state
