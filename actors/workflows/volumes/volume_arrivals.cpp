#include "actors/workflows/volumes/volume_arrivals.hpp"

#include "schemas/basic/limits.hpp"

namespace muster::workflows {

void discard(const volumes::places& all) {
  for (const auto& one : all)
    ignore_error(volumes::throw_replaced(one),
                 "a later cleanup removes directories that have no record");
}

void remove(const volumes::places& all) {
  for (const auto& one : all)
    ignore_error(volumes::remove_unrecorded(one),
                 "a later cleanup removes directories that have no record");
}

status confirm_files(const context& ctx, const caller& by, const arrival& what, bool keeps) {
  const rpc::call_options how{limits::forward_deadline};
  const auto there =
      keeps ? ctx.peers().call(by, what.at, calls::keep_volumes{what.directories}, how)
            : ctx.peers().call(by, what.at, calls::check_volumes{what.directories}, how);
  if (there || there.error().code == errc::not_implemented) return ok();
  return fail(errc::unavailable,
              "Cluster member \"" + what.at.name +
                  "\" has not confirmed that it has the files: " + there.error().detail);
}

void drop_arrived_files(const context& ctx, const caller& by, const arrival& what,
                        bool is_unrecorded) {
  ignore_error(ctx.peers().call(by, what.at, calls::drop_volumes{what.directories, is_unrecorded},
                                {limits::forward_deadline}),
               "the receiving member removes directories that have no record");
}

}  // namespace muster::workflows
