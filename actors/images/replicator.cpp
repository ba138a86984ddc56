#include "actors/images/replicator.hpp"

#include "actors/images/calls.hpp"
#include "actors/images/image_places.hpp"
#include "actors/raft/guarded.hpp"
#include "actors/state/log_rules.hpp"
#include "actors/state/spreads/warnings.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/features.hpp"
#include "schemas/problems/warning_types.hpp"
#include "schemas/witnesses.hpp"
#include "storage/threads/tasks.hpp"

#include <caf/send.hpp>

#include <algorithm>
#include <limits>

namespace muster::images {

namespace {

using clock = node::clock;
constexpr auto look_every = std::chrono::seconds(1);
constexpr auto copy_time_max = std::chrono::minutes(31);
constexpr auto surplus_kept = std::chrono::seconds(5);
constexpr auto read_counts = std::chrono::minutes(10);  ///< a copy was read, and is taken for whole
constexpr auto short_unsaid = std::chrono::seconds(15);  ///< then there is a warning
/// After a restore, the members need a moment to report the files that they have.
constexpr auto loss_unsaid = std::chrono::seconds(5);
constexpr std::size_t copies_max = 8;  ///< at once, in the whole cluster

/// Copies that failed are tried again after 1 s to 60 s.
std::chrono::seconds pause_after(int failed) {
  return std::chrono::seconds(std::min(60, 1 << std::min(failed, 6)));
}

std::vector<held_image> images_of(const state_view& s) {
  std::vector<held_image> all;
  for (auto& [fingerprint, holders] : holders_by_image(s))
    all.push_back({fingerprint, std::move(holders), {}});
  return all;
}

/// Which holders have instances of it. There can be very many: the first ones mostly tell.
void add_users(held_image& image, const state_view& s) {
  const target it{table::image, image.fingerprint};
  auto idle = image.holders;
  for (const auto most : {std::size_t{1000}, std::numeric_limits<std::size_t>::max()})
    for (const auto& key : s.referrers(it, table::instance, std::nullopt, most)) {
      const auto owner = std::get<instance>(*s.get(key)).owner;
      image.users.insert(owner);
      idle.erase(owner);
      if (idle.empty()) return;
    }
}

std::vector<place> places_of(const state_view& s, const std::set<member_id>& online) {
  std::vector<place> all;
  for (const auto& m : hosting_members(s))
    all.push_back({m.id(), m.failure_domain, online.contains(m.id())});
  return all;
}

/// Who has a copy when these are gone, and can be reached.
std::set<member_id> keepers_of(const std::string& fingerprint,
                               const std::vector<held_image>& images,
                               const std::vector<place>& places, const std::vector<trim>& trims) {
  std::set<member_id> all;
  for (const auto& i : images)
    if (i.fingerprint == fingerprint) all = i.holders;
  for (const auto& p : places)
    if (!p.is_online) all.erase(p.id);
  for (const auto& t : trims)
    if (t.fingerprint == fingerprint) all.erase(t.at);
  return all;
}

}  // namespace

/// Of copies that have ended.
void replicator::take_results() {
  orders_.remove_if([&](order& o) {
    if (!o.is_over) return false;
    const key what{o.what.fingerprint, o.what.to};
    if (o.is_reading) {
      if (o.how) read_[what] = with_.now();
    } else if (o.how) {
      failed_.erase(what);
    } else {
      auto& a = failed_[what];
      a.again = with_.now() + pause_after(a.failed++);
      a.why = o.how.error().detail;
    }
    return true;
  });
}

void replicator::look(const std::function<void()>& wake) {
  take_results();
  const auto me = with_.leading();
  if (!me) {  // who does not lead knows nothing of what others begin
    failed_.clear();
    short_since_.clear();
    surplus_since_.clear();
    read_.clear();
    return;
  }
  std::erase_if(read_, [this](const auto& one) { return with_.now() - one.second >= read_counts; });
  const auto places = places_of(*me->view, with_.online());
  const auto replicas = replicas_wanted(*me->view);
  auto images = images_of(*me->view);
  for (auto& i : images)
    if (i.holders.size() > copies_wanted(replicas, places.size())) add_users(i, *me->view);
  for (auto& i : images)
    for (const auto& [what, how] : failed_)
      if (what.first == i.fingerprint && how.again > with_.now()) i.barred.insert(what.second);
  under_way coming;
  for (const auto& o : orders_)
    if (!o.is_reading) coming[o.what.fingerprint].push_back(o.what.to);
  auto plan = plan_images(images, places, coming, replicas);
  for (const auto& c : plan.copies)
    if (orders_.size() < copies_max) begin(c, wake);
  const auto trims = rested(std::move(plan.trims));
  for (const auto& t : trims)
    if (are_whole(keepers_of(t.fingerprint, images, places, trims), t.fingerprint, wake))
      carry_out(t, *me->view);
  warn(said_of(plan.shortages, *me->view), *me->view);
}

/// A copy that came for one request is left there for a while.
std::vector<trim> replicator::rested(std::vector<trim> trims) {
  const auto now = with_.now();
  std::erase_if(surplus_since_, [&](const auto& one) {
    return std::none_of(trims.begin(), trims.end(),
                        [&](const trim& t) { return t.fingerprint == one.first; });
  });
  std::erase_if(trims, [&](const trim& t) {
    return now - surplus_since_.try_emplace(t.fingerprint, now).first->second < surplus_kept;
  });
  return trims;
}

/// Whoever has a damaged one drops it, and the next plan counts without it.
bool replicator::are_whole(const std::set<member_id>& keepers, const std::string& fingerprint,
                           const std::function<void()>& wake) {
  bool all = !keepers.empty();
  for (const auto id : keepers) {
    const auto at = read_.find({fingerprint, id});
    if (at != read_.end() && at->second >= surplus_since_[fingerprint]) continue;
    all = false;
    const bool is_under_way = std::any_of(orders_.begin(), orders_.end(), [&](const order& o) {
      return o.is_reading && o.what.fingerprint == fingerprint && o.what.to == id;
    });
    if (is_under_way || orders_.size() >= copies_max) continue;
    auto& o = orders_.emplace_back();
    o.what = {fingerprint, id, {}};
    o.is_reading = true;
    begin(o, wake);
  }
  return all;
}

void replicator::begin(const copy& c, const std::function<void()>& wake) {
  auto& o = orders_.emplace_back();
  o.what = c;
  begin(o, wake);
}

void replicator::begin(order& o, const std::function<void()>& wake) {
  o.works = with_.ask(o.what, o.is_reading, [&o, wake](status how) {
    o.how = std::move(how);
    o.is_over = true;
    wake();
  });
}

/// That member's own images actor drops the file.
void replicator::carry_out(const trim& t, const state_view& view) {
  for (const auto& row : view.referring<image>({table::image, t.fingerprint}))
    if (std::find(row.locations.begin(), row.locations.end(), t.at) != row.locations.end())
      writes_.emplace_back(locate_image{key_of(row), t.at, false});
}

/// Fingerprint → warning, of images that have had too few copies for a while.
std::map<std::string, raise_warning> replicator::said_of(const std::vector<shortage>& all,
                                                         const state_view& view) {
  const auto now = with_.now();
  std::erase_if(short_since_, [&](const auto& one) {
    return std::none_of(all.begin(), all.end(),
                        [&](const shortage& s) { return s.fingerprint == one.first; });
  });
  std::map<std::string, raise_warning> said;
  for (const auto& s : all) {
    const auto since = short_since_.try_emplace(s.fingerprint, now).first->second;
    const bool has_no_copy =
        is_lost(view, s.fingerprint) && supports(view, feature::intact_image_copies);
    if (now - since < (has_no_copy ? loss_unsaid : short_unsaid)) continue;
    auto why = "image " + s.fingerprint.substr(0, 12);
    if (has_no_copy) {
      said[s.fingerprint] = {warning_type::image_file_lost,
                             {},
                             {},
                             "the file of " + why + " is missing or damaged on all members",
                             severity::high};
      continue;
    }
    why += " is stored on fewer members than required";
    if (!s.away.empty()) why += "; " + names_of(view, s.away) + " cannot be reached";
    const auto failed = failed_.lower_bound({s.fingerprint, {}});
    if (failed != failed_.end() && failed->first.first == s.fingerprint)
      why += "; " + failed->second.why;
    said[s.fingerprint] = {warning_type::image_copies_missing, {}, {}, why, severity::moderate};
  }
  return said;
}

/// One warning an image; settled when it is not so any more.
void replicator::warn(const std::map<std::string, raise_warning>& said, const state_view& view) {
  std::map<row_key, raise_warning> wanted;
  for (const auto& [fingerprint, what] : said)
    for (const auto& about : view.referrers({table::image, fingerprint}, table::image))
      (wanted[about] = what).about = about;
  for (const auto& w : view.all<warning>()) {
    const bool is_loss = w.type == warning_type::image_file_lost;
    if ((!is_loss && w.type != warning_type::image_copies_missing) ||
        w.status == warning_status::resolved)
      continue;
    const auto row = view.row<image>(w.about.project, w.about.id);
    if (const auto at = wanted.find(w.about); at != wanted.end() && at->second.type == w.type)
      wanted.erase(at);                                             // it is said
    else if (!is_loss || !row || !is_lost(view, row->fingerprint))  // a new leader waits again
      writes_.emplace_back(settle_warning{w.type, w.location, w.about});
  }
  for (auto& [about, what] : wanted) writes_.emplace_back(std::move(what));
}

namespace {

/// Asks a member to fetch an image file, or to check its copy.
status request_copy(const node::local_member& server, const rpc::client& peers, const copy& what,
                    bool is_reading, const std::stop_token& stop) {
  const auto who = server.local_view()->row<member>({}, {what.to.value});
  if (!who) return fail(errc::not_found, "the member is not known");
  const rpc::call_options how{.timeout = copy_time_max, .stop = stop};
  status done = ok();
  if (!is_reading)
    done = peers.call({}, *who, fetch_image{what.fingerprint, what.sources}, how);
  else if (const auto is_intact = peers.call({}, *who, check_image{what.fingerprint}, how);
           !is_intact || !is_intact->value)
    done = is_intact ? fail(errc::corrupt, "damaged") : is_intact.error();
  if (done) return done;
  return fail(errc::unavailable,
              who->name + ": " + done.error().detail.substr(0, log_rules::reason_bytes_max));
}

}  // namespace

replicator_settings replicator_of(node::node& server, const rpc::client& peers,
                                  raft::stop_member stop) {
  replicator_settings with;
  with.leading = [&server]() -> std::optional<acting_member> {
    const auto running = server.now();
    const bool leads =
        running && (*running)->board().raft.now == raft::role::leader && (*running)->has_leader();
    return leads ? server.acting() : std::nullopt;
  };
  with.online = [&server] { return server.online(); };
  with.write = [&server](command_body body) {
    (void)server.write(std::move(body), {}, "images", clock::now() + limits::write_deadline).ok();
  };
  with.ask = [&server, &peers](const copy& what, bool is_reading,
                               std::function<void(status)> then) {
    return std::make_shared<storage::task<>>(
        "copy of image " + what.fingerprint.substr(0, 12),
        [&server, &peers, what, is_reading,
         then = std::move(then)](const std::stop_token& stopped) {
          then(request_copy(server, peers, what, is_reading, stopped));
        });
  };
  with.stop = std::move(stop);
  return with;
}

string_map replicator::facts() const {
  return {{"transfers", std::to_string(orders_.size())},
          {"failed transfers", std::to_string(failed_.size())},
          {"images with too few copies", std::to_string(short_since_.size())}};
}

replicator_handle::behavior_type image_replicator(
    replicator_handle::stateful_pointer<replicator_state> self, replicator_settings with) {
  raft::stop_on_exception(self, "image replicator", with.stop);
  const reconcile::workers writer(self, "image replicator", reconcile::workers::in_sequence,
                                  with.begin_work);
  const auto write = with.write;
  self->state.copies = std::make_unique<replicator>(std::move(with));
  const auto look = [=, handle = caf::actor_cast<caf::weak_actor_ptr>(self)] {
    if (self->state.is_writing) return;  // the timer brings the next look
    self->state.copies->look([handle] {
      if (const auto there = handle.lock())
        caf::anon_send(caf::actor_cast<replicator_handle>(there), look_at_copies{});
    });
    auto writes = self->state.copies->take_writes();
    if (writes.empty()) return;
    self->state.is_writing = true;
    writer.request("records of image copies", copies_written{},
                   [write, writes = std::move(writes)] {
                     for (const auto& one : writes) write(one);
                     return copies_written{};
                   });
  };
  self->delayed_send(self, look_every, look_at_copies_again{});
  return {
      [=](look_at_copies) { look(); },
      [=](look_at_copies_again) {
        look();
        self->delayed_send(self, look_every, look_at_copies_again{});
      },
      [=](copies_written) { self->state.is_writing = false; },
      [=](const link::inspect& m) { m.answer(self->state.copies->facts()); },
  };
}

void subscribe(reconcile::subscriptions& to, const replicator_handle& actor) {
  to.add({table::image, table::server_config},
         [actor] { caf::anon_send(actor, look_at_copies{}); });
}

}  // namespace muster::images
