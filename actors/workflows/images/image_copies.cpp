#include "actors/workflows/images/image_copies.hpp"

#include "actors/images/fetcher.hpp"
#include "actors/images/image_places.hpp"
#include "actors/images/images_core.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/witnesses.hpp"

#include <algorithm>

namespace muster::workflows {

namespace {

constexpr auto copies_time_max = std::chrono::minutes(10);
constexpr auto copy_poll_interval = std::chrono::seconds(1);
constexpr auto stalled_after = std::chrono::seconds(20);
constexpr auto dropped_within = std::chrono::seconds(5);

/// Counts an image's copies. A deleted image needs none.
copies count_copies(const context& ctx, const std::string& fingerprint) {
  const auto view = ctx.server().local_view();
  const auto locations = images::holders_of(*view, fingerprint);
  return locations ? count_copies(ctx, *view, *locations) : copies{};
}

}  // namespace

copies count_copies(const context& ctx, const state_view& s, const std::set<member_id>& locations) {
  const auto online = ctx.online();
  const auto members = hosting_members(s);
  const auto is_online = [&](member_id id) { return online.contains(id); };
  const auto up = static_cast<std::size_t>(std::count_if(
      members.begin(), members.end(), [&](const member& m) { return is_online(m.id()); }));
  return {std::min(images::copies_wanted(images::replicas_wanted(s), members.size()), up),
          static_cast<std::size_t>(std::count_if(locations.begin(), locations.end(), is_online))};
}

calls::image_transfers incoming_transfers(const context& ctx) {
  calls::image_transfers own{ctx.server().name()};
  for (const auto& [fingerprint, bytes] : ctx.images().all_coming())
    own.all.push_back({fingerprint, bytes.first, bytes.second});
  return own;
}

transfer_progress all_transfer_progress(const context& ctx, const state_view& s) {
  auto answers = ctx.query_others(s, calls::list_image_transfers{});
  answers.push_back(incoming_transfers(ctx));
  transfer_progress all;
  for (const auto& [name, transfers] : answers)
    for (const auto& one : transfers)
      all[one.fingerprint][name] = one.bytes_here * 100 / std::max<std::uint64_t>(1, one.bytes);
  return all;
}

void await_copies(const context& ctx, const std::string& fingerprint,
                  const std::function<void(const string_map&)>& show) {
  const auto deadline = clock::now() + copies_time_max;
  auto moved = clock::now();
  // Highest progress of each transfer, so that a restarting transfer does not count as progress.
  std::map<std::string, std::uint64_t> best;
  const auto note = [&](const std::string& what, std::uint64_t reached) {
    const auto [at, is_new] = best.try_emplace(what, reached);
    if (!is_new && reached <= at->second) return;
    at->second = reached;
    moved = clock::now();
  };
  string_map last;
  for (;;) {
    auto now = count_copies(ctx, fingerprint);
    const auto has_all = [&] {
      now = count_copies(ctx, fingerprint);
      return now.present >= now.wanted;
    };
    if (ctx.wait_until(clock::now() + copy_poll_interval, "the copies of the image", has_all))
      return show({});
    string_map shown{{"copies", std::to_string(now.present) + " of " + std::to_string(now.wanted)}};
    note("", now.present);
    const auto incoming = all_transfer_progress(ctx, *ctx.server().local_view());
    const auto of_this = incoming.find(fingerprint);
    for (const auto& [name, percent] : of_this == incoming.end() ? percents{} : of_this->second) {
      note(name, percent);
      shown["copy_on_" + name] = std::to_string(percent) + "%";
    }
    if (shown != last) show(shown);
    last = std::move(shown);
    if (clock::now() > deadline || clock::now() - moved > stalled_after) return;
  }
}

std::size_t missing_copies(const context& ctx, const state_view& s) {
  std::size_t missing = 0;
  for (const auto& [fingerprint, at] : images::holders_by_image(s)) {
    const auto count = count_copies(ctx, s, at);
    missing += count.wanted - std::min(count.wanted, count.present);
  }
  return missing;
}

bool await_local_deletions(const context& ctx) { return ctx.await_image_deletions(dropped_within); }

void await_file_deleted(const context& ctx) {
  ctx.wait_until_replicated();
  (void)await_local_deletions(ctx);
  (void)ctx.query_others(*ctx.server().local_view(), calls::await_image_deletions{},
                         dropped_within);
}

}  // namespace muster::workflows
