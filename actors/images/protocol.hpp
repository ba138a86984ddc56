#pragma once
#include "actors/link/inspection.hpp"
#include "schemas/records.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>

#include <functional>

/// The messages of the actors for image files, their copies and their updates.
namespace muster::images {

/// Records of images are gone: so go their files.
struct drop_files {
  std::vector<std::string> fingerprints;
};

/// The reply shows that the actor has handled all earlier `drop_files` messages.
struct await_deletions {};

/// Records of images have changed: a file that is noted on other members and not here goes, one
/// that is noted here and not there is noted no more.
struct compare_files {};
/// Files that no record wants go: the record went while this member was off, or never came.
struct sweep_files {};
/// A worker has finished the oldest piece of work.
struct file_work_done {
  bool was_comparison = false;
  bool compares_again = false;
};
using images_handle =
    caf::typed_actor<caf::reacts_to<drop_files>, caf::replies_to<await_deletions>::with<bool>,
                     caf::reacts_to<compare_files>, caf::reacts_to<sweep_files>,
                     caf::reacts_to<file_work_done>>;
/// Reads one file that was not read for a day: damage is found before the copy is needed.
struct read_a_file {};
struct file_read {
  std::string fingerprint{};  ///< empty: no file was due
};
using reader_handle = caf::typed_actor<caf::reacts_to<read_a_file>, caf::reacts_to<file_read>>;

/// Images or what is wanted of them have changed, or a copy has ended.
struct look_at_copies {};
/// Now and then.
struct look_at_copies_again {};
/// A worker has made the Raft writes of the last look.
struct copies_written {};
using replicator_handle =
    caf::typed_actor<caf::reacts_to<look_at_copies>, caf::reacts_to<look_at_copies_again>,
                     caf::reacts_to<copies_written>, caf::reacts_to<link::inspect>>;

}  // namespace muster::images

namespace muster::workflows {

/// Timer message, sent once a minute: check for due updates and unused images.
struct check_images {};
/// Requests an immediate update of all images. Answered when the update is done.
struct update_images {};
struct images_updated {};
using refresher_handle =
    caf::typed_actor<caf::reacts_to<check_images>, caf::replies_to<update_images>::with<bool>,
                     caf::reacts_to<images_updated>>;

}  // namespace muster::workflows

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::read_a_file)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::file_read)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::file_work_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::copies_written)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::drop_files)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::sweep_files)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::await_deletions)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::compare_files)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::look_at_copies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::images::look_at_copies_again)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::check_images)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::update_images)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(muster::workflows::images_updated)
