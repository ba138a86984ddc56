#include "actors/workflows/applications/log_handover.hpp"

#include "actors/instances/applications/output_log.hpp"
#include "actors/workflows/peers/ask_member.hpp"
#include "schemas/applications.hpp"
#include "schemas/codec/levels.hpp"

namespace muster::workflows {

namespace {

struct fetched_logs {
  struct entry {
    /// The instance's generation after the move. The generation rises with each change of owner.
    std::uint64_t generation = 0;
    std::string text;
  };
  std::mutex lock;
  std::map<object_id, entry> by_instance;
};

fetched_logs& logs_in_transit() {
  static fetched_logs all;
  return all;
}

std::string log_path_of(const instance& i) {
  return "/internal/applications/" + std::to_string(i.head.id.value) +
         "/log?home=" + std::to_string(i.head.project.value);
}

}  // namespace

void offer_log(const context& ctx, const caller& by, const instance& i, const member& to) {
  if (!is_application(i.config) ||
      ctx.server().local_view()->only<cluster>().value_or(cluster{}).level < levels::sixth)
    return;
  if (const auto fetched = ask_member(ctx, by, to, "POST", log_path_of(i)); !fetched)
    ctx.log("warning", "Failed to transfer the log of instance " + i.name + " to cluster member " +
                           to.name + ": " + fetched.error().detail);
}

status fetch_log(const context& ctx, const caller& by, const instance& i) {
  constexpr std::size_t logs_max = 32;  // limit that eventually evicts the logs of failed moves
  const auto owner = ctx.server().local_view()->row<member>({}, {i.owner.value});
  auto text = fetch_from_member(ctx, by, owner.value_or(member{}), "GET", log_path_of(i),
                                std::chrono::seconds(30));
  if (!text) return text.error();
  auto& all = logs_in_transit();
  const std::lock_guard guard(all.lock);
  if (all.by_instance.size() >= logs_max) all.by_instance.erase(all.by_instance.begin());
  all.by_instance[i.head.id] = {i.generation + 1, *std::move(text)};
  return ok();
}

void store_fetched_log(const context& ctx, const instance& i) {
  auto& all = logs_in_transit();
  std::unique_lock guard(all.lock);
  const auto fetched = all.by_instance.extract(i.head.id);
  guard.unlock();
  if (!fetched || fetched.mapped().generation != i.generation ||
      ctx.driver().pid_of(i.head.id) != 0)
    return;
  const auto directory = instances::container_directory(ctx.server().data_dir(), i.head.id);
  if (const auto stored = instances::import_output(directory, fetched.mapped().text); !stored)
    ctx.log("warning",
            "Failed to store the log of instance " + i.name + ": " + stored.error().detail);
}

}  // namespace muster::workflows
