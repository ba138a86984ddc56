#include "actors/images/images_actor.hpp"

#include "actors/images/image_places.hpp"
#include "actors/images/image_sizes.hpp"
#include "actors/reconcile/workers.hpp"
#include "actors/state/references/reference_table.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/images/image_files.hpp"
#include "storage/owners/provenance.hpp"

#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <algorithm>
#include <filesystem>

namespace muster::images {

namespace {

/// A file is there before its record.
constexpr auto record_comes_within = std::chrono::minutes(10);
constexpr auto again_after = std::chrono::seconds(2);
constexpr auto read_again_after = std::chrono::hours(24);

/// The same file can belong to images of several projects.
bool is_wanted(const state_view& view, const std::string& fingerprint) {
  return view.is_referred<image>({table::image, fingerprint});
}

/// A server that is no member any more, or whose state is wrong, knows nothing.
bool is_free(const images_settings& with, const std::string& fingerprint) {
  const auto now = with.server->acting();
  return now && !is_wanted(*now->view, fingerprint) &&
         !state::is_image_pinned(*now->view, fingerprint);
}

void drop(const images_settings& with, const state_view& view, const std::string& fingerprint) {
  if (is_wanted(view, fingerprint)) return;
  storage::remove_image(with.data_dir, fingerprint, [&] {
    const auto now = with.server->acting();  // it may have come again
    return !now || is_wanted(*now->view, fingerprint);
  });
  with.remove_unpacked(fingerprint, true, [&] { return is_free(with, fingerprint); });
}

/// Records are gone; a server that is no member any more, or whose state is wrong, believes none.
void drop_all(const images_settings& with, const std::vector<std::string>& fingerprints) {
  if (const auto me = with.server->acting())
    for (const auto& fingerprint : fingerprints) drop(with, *me->view, fingerprint);
}

/// A file that is not noted here.
struct unnoted {
  std::string fingerprint;
  bool is_elsewhere = false;  ///< noted on a member that can be reached
};

std::vector<unnoted> unnoted_files(const images_settings& with) {
  std::vector<unnoted> all;
  const auto me = with.server->acting();
  if (!me) return all;
  const auto holders = holders_by_image(*me->view);
  const auto online = with.server->online();
  for (const auto& fingerprint : storage::images_older_than(with.data_dir, {}))
    if (const auto at = holders.find(fingerprint);
        at != holders.end() && !at->second.contains(me->self))
      all.push_back({fingerprint, std::any_of(at->second.begin(), at->second.end(),
                                              [&](member_id m) { return online.contains(m); })});
  return all;
}

/// Verifies a file that no record lists on this member, and records the file if it is intact.
void adopt_file(const images_settings& with, const std::string& fingerprint) {
  const auto is_intact = with.files->verify(fingerprint);
  warn_on_error(is_intact, "Failed to verify the file of image " + fingerprint);
  if (!is_intact || !*is_intact) return;
  const auto recorded = with.files->fetch_file(fingerprint, {});
  warn_on_error(recorded, "Failed to record the file of image " + fingerprint);
  if (!recorded) return;
  // The file no longer predates the lineage, so it can be trimmed like any other copy.
  std::error_code adopted_again;
  std::filesystem::last_write_time(storage::image_path(with.data_dir, fingerprint),
                                   std::filesystem::file_time_type::clock::now(), adopted_again);
}

/// Deletes the files that the replicator has trimmed, which a reachable member has too. A file from
/// before a join was never trimmed, and may be the only intact copy.
void drop_unnoted(const images_settings& with) {
  if (unnoted_files(with).empty() || !with.server->wait_readable()) return;
  for (const auto& file : unnoted_files(with)) {
    const auto path = storage::image_path(with.data_dir, file.fingerprint);
    if (file.is_elsewhere && !storage::predates_lineage(with.data_dir, path))
      storage::remove_image(with.data_dir, file.fingerprint, [&] {
        const auto still = unnoted_files(with);
        return std::none_of(still.begin(), still.end(), [&](const unnoted& u) {
          return u.fingerprint == file.fingerprint && u.is_elsewhere;
        });
      });
    else
      adopt_file(with, file.fingerprint);
  }
}

/// A file that is noted here and gone counts for nothing: another member gets one. False: not all
/// could be noted, as at a start, when no leader is known yet.
bool note_missing(const images_settings& with) {
  const auto me = with.server->acting();
  bool is_done = true;
  if (!me) return is_done;
  for (const auto& [fingerprint, holders] : holders_by_image(*me->view))
    if (holders.contains(me->self) && !storage::has_image(with.data_dir, fingerprint))
      is_done = with.files->note_missing(fingerprint).ok() && is_done;
  return is_done;
}

void sweep(const images_settings& with) {
  const auto me = with.server->acting();
  if (!me) return;
  auto old = storage::images_older_than(with.data_dir, record_comes_within);
  std::erase_if(old, [&](const auto& fingerprint) {
    return is_wanted(*me->view, fingerprint) ||
           storage::predates_lineage(with.data_dir,
                                     storage::image_path(with.data_dir, fingerprint));
  });
  auto trees = with.unpacked();
  std::erase_if(trees, [&](const auto& fingerprint) {
    return is_wanted(*me->view, fingerprint) || state::is_image_pinned(*me->view, fingerprint);
  });
  if ((old.empty() && trees.empty()) || !with.server->wait_readable()) return;
  drop_all(with, old);
  for (const auto& fingerprint : trees)
    with.remove_unpacked(fingerprint, false, [&] { return is_free(with, fingerprint); });
}

}  // namespace

images_handle::behavior_type images_actor(images_handle::stateful_pointer<images_state> self,
                                          images_settings with) {
  const auto all = std::make_shared<const images_settings>(std::move(with));
  const reconcile::workers worker(self, "images", reconcile::workers::in_sequence);
  const auto begin = [=](const char* name, auto work) {
    self->state.pending.emplace_back();
    worker.request(name, file_work_done{}, std::move(work));
  };
  const auto compare_if_due = [=] {
    auto& state = self->state;
    if (!state.pending.empty() || !std::exchange(state.is_comparison_due, false)) return;
    begin("comparison of image files", [all, sweeps = std::exchange(state.is_sweep_due, false)] {
      if (sweeps) sweep(*all);
      drop_unnoted(*all);
      return file_work_done{true, !note_missing(*all)};
    });
  };
  storage::remove_unfinished_images(all->data_dir);
  return {
      [=](const drop_files& m) {
        begin("removal of image files", [all, m] {
          drop_all(*all, m.fingerprints);
          return file_work_done{};
        });
      },
      [=](await_deletions) {
        auto reply = self->make_response_promise<bool>();
        if (self->state.pending.empty())
          reply.deliver(true);
        else
          self->state.pending.back().push_back(reply);
        return reply;
      },
      [=](compare_files) {
        self->state.is_comparison_due = true;
        compare_if_due();
      },
      [=](sweep_files) {
        self->state.is_comparison_due = self->state.is_sweep_due = true;
        compare_if_due();
      },
      [=](file_work_done m) {
        if (m.compares_again) self->delayed_send(self, again_after, compare_files{});
        auto waiting = std::move(self->state.pending.front());
        self->state.pending.pop_front();
        const bool is_next = self->state.pending.empty() && self->state.is_comparison_due;
        compare_if_due();
        // A comparison removes files too, so those who wait for deletions wait for one that was
        // due.
        for (auto& reply : waiting)
          if (is_next && !m.was_comparison)
            self->state.pending.back().push_back(reply);
          else
            reply.deliver(true);
      },
  };
}

reader_handle::behavior_type image_reader(reader_handle::stateful_pointer<reader_state> self,
                                          reader_settings with) {
  const reconcile::workers worker(self, "image reader", reconcile::workers::in_sequence);
  return {[=, of = std::move(with)](read_a_file) {
            if (std::exchange(self->state.is_reading, true)) return;
            worker.request("check of an image file", file_read{}, [of, read = self->state.read] {
              measure_images(*of.server, of.data_dir);
              const auto now = node::clock::now();
              for (const auto& fingerprint :
                   storage::images_older_than(of.data_dir, record_comes_within)) {
                const auto at = read.find(fingerprint);
                if (at != read.end() && now - at->second < read_again_after) continue;
                if (const auto good = of.files->check(fingerprint); good && !*good)
                  of.log("the file of image " + fingerprint + " is damaged");
                return file_read{fingerprint};
              }
              return file_read{};
            });
          },
          [=](const file_read& m) {
            self->state.is_reading = false;
            if (!m.fingerprint.empty()) self->state.read[m.fingerprint] = node::clock::now();
          }};
}

void subscribe(reconcile::subscriptions& to, const images_handle& actor) {
  const auto on_change = [actor](const row_changes& changes) {
    drop_files drop;
    const auto first = changes.names.lower_bound({table::image, {}, {}});
    for (auto at = first; at != changes.names.end() && at->first.where == table::image; ++at)
      if (!at->second) drop.fingerprints.push_back(at->first.name);
    if (!drop.fingerprints.empty()) caf::anon_send(actor, std::move(drop));
    caf::anon_send(actor, compare_files{});
  };
  to.add({{table::image}, on_change, [actor] { caf::anon_send(actor, sweep_files{}); }});
}

}  // namespace muster::images
