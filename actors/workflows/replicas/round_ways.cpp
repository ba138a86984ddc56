#include "actors/workflows/replicas/round_ways.hpp"

#include "actors/instances/replicas/replica_store.hpp"
#include "actors/workflows/peers/parcel_post.hpp"

namespace muster::workflows {

std::string path_of_replica(const replicated& r) {
  return "/internal/replicas/" + std::to_string(r.row.head.id.value) +
         "?home=" + std::to_string(r.row.head.project.value) + "&pool=" + r.pool;
}

status claim_store_of(const context& ctx, const replicated& r) {
  return instances::claim_store(ctx.server().data_dir(), r.store, r.next.cluster, r.next.instance);
}

result<described_replica> ask_holder(const context& ctx, const replicated& r, const member& to,
                                     std::uint64_t still) {
  const std::chrono::seconds answer_within(r.purpose == round_for::replicas ? 2 : 10);
  const auto ago = std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - r.as_of);
  const auto path = path_of_replica(r) + "&still=" + std::to_string(still) +
                    "&ago=" + std::to_string(ago.count());
  const auto said =
      ctx.ask_each({to}, [&](const member&) { return path; }, clock::now() + answer_within)[0];
  auto there = said ? read_description(*said, to.id()) : std::nullopt;
  if (!there) return fail(errc::unavailable, "\"" + to.name + "\" does not answer");
  return *std::move(there);
}

result<std::uint64_t> post_round(const context& ctx, const caller& by, const replicated& r,
                                 const member& to, const std::vector<std::string>& helper,
                                 const std::string& message) {
  constexpr std::chrono::minutes send_silence_max{2};
  std::uint64_t bytes = 0;
  const auto post = parcel_post::begin(ctx, by, to, path_of_replica(r), r.pool);
  const auto ended =
      instances::run_box_into(helper, send_silence_max, message, [&](std::string_view part) {
        bytes += part.size();
        return post->take(part);
      });
  // Also what is cut short is ended: the holder refuses it, and does not wait for the rest.
  const auto taken = ended && bytes != 0 ? post->take({}) : ok();
  auto sent = instances::ended_well(ended);
  if (sent) sent = taken;
  return sent ? result<std::uint64_t>(bytes) : sent.error();
}

}  // namespace muster::workflows
