#include "actors/instances/replicas/pauses.hpp"
#include "actors/instances/replicas/replica_store.hpp"
#include "actors/workflows/peers/ask_member.hpp"
#include "actors/workflows/replicas/round_ways.hpp"
#include "storage/differences/tree_list.hpp"
#include "storage/identity.hpp"

#include <algorithm>
#include <cstdio>

/// Rounds where the file system keeps no moments: files are compared with a list of each mirror.
namespace muster::workflows {

namespace {

/// The holder's mark says whether the last round has come there. If it is of no list here, the
/// holder reads its files.
status have_list(const context& ctx, const caller& by, const replicated& r, const round_taker& to,
                 const std::string& list) {
  if (!to.has.mark)
    return fail(errc::unavailable, "\"" + to.who.name + "\" has an older build: upgrade it");
  const auto is_true = [&](const std::string& path) {
    return !to.has.mark->empty() && storage::mark_of_list(path) == *to.has.mark;
  };
  const auto next = list + instances::next_list;
  if (is_true(next) ? std::rename(next.c_str(), list.c_str()) == 0 : is_true(list)) return ok();
  const auto theirs = fetch_from_member(ctx, by, to.who, "POST", path_of_replica(r) + "&list=1");
  return theirs ? storage::write_passing_file(list, *theirs) : theirs.error();
}

result<sent_round> send_to_mirror(const context& ctx, const caller& by, const replicated& r,
                                  const round_taker& to) {
  const auto list = instances::list_of_mirror(r.store, to.who.id());
  if (auto known = have_list(ctx, by, r, to, list); !known) return known.error();
  const auto held = to.has.whole ? to.has.whole->number : 0;
  auto note = r.next;
  note.number = std::max(note.number, held + 1);
  note.is_ahead = r.purpose == round_for::going_ahead && !to.has.whole &&
                  std::count(r.row.holders.begin(), r.row.holders.end(), to.who.id()) == 0;
  const auto bytes = post_round(ctx, by, r, to.who,
                                {"send-changes", r.store, r.directory, list,
                                 r.purpose == round_for::the_rest ? "at-rest" : "in-use"},
                                text_of(note));
  if (!bytes) {
    instances::end_left_pause(r.directory);
    return bytes.error();
  }
  if (*bytes != 0 || note.is_ahead) return sent_round{note.number, *bytes};
  const auto told = ask_holder(ctx, r, to.who, held);
  if (!told) return told.error();
  if (told->whole && told->whole->number == held) return sent_round{held};
  instances::drop_lists(r.store, {});
  return fail(errc::changed, "its replica on \"" + to.who.name + "\" was changed meanwhile");
}

status begin_mirrors(const context& ctx, replicated& r) { return claim_store_of(ctx, r); }

void drop_other_lists(const context&, const replicated& r, const replica_board::of_holders& all) {
  std::vector<member_id> kept;
  kept.reserve(all.size());
  for (const auto& [id, standing] : all) kept.push_back(id);
  instances::drop_lists(r.store, kept);
}

}  // namespace

const round_way mirror_rounds{begin_mirrors, send_to_mirror, drop_other_lists};

}  // namespace muster::workflows
