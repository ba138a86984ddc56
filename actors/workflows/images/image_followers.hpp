#pragma once
#include "schemas/state_view.hpp"

/// A project has only one record for a fingerprint, but may have reached that image from several
/// sources, with and without automatic updates. The record's own settings apply to its aliases,
/// except for the aliases that a *follower* lists with other settings. Does no I/O.
namespace muster::workflows {

/// Returns whether both origins name the same image on the same server, with whatever login.
bool is_same_source(const image_origin& a, const image_origin& b);
/// Returns the image's own settings, with the aliases that no follower lists.
image_follower own_settings_of(const state_view& s, const image& i);
/// Returns the image with the follower's settings in place of its own.
image with_settings(image i, const image_follower& settings);
/// Adds a follower to the image, or adds its aliases to a follower that has the same settings.
void add_follower(image& i, const image_follower& added);
void remove_follower(image& i, const image_follower& removed);
/// Returns whether the image or a follower is updated automatically.
bool has_automatic_updates(const image& i);
/// Turns the automatic updates of the image and its followers on or off, unless
/// `has_automatic_updates` has that value already.
void set_automatic_updates(image& i, bool is_on);
/// Returns the newer version `next` with what it inherits from `old`, whose `aliases` move to it.
image inherited(const state_view& s, const image& old, const std::vector<std::uint64_t>& aliases,
                image next);

}  // namespace muster::workflows
