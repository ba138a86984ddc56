#include "actors/replicas/base_images.hpp"

#include "actors/replicas/calls.hpp"
#include "schemas/projects.hpp"
#include "schemas/replica_policy.hpp"

#include <unistd.h>

namespace muster::replicas {

instances::container arriving_container(const context& ctx, instance i) {
  i.owner = ctx.server().self();
  ++i.generation;
  return instances::container_of(*ctx.server().local_view(), i, ctx.server().data_dir());
}

status ensure_local_image(const context& ctx, const instance& i) {
  const auto box = arriving_container(ctx, i);
  if (::access(instances::unpacked_directory(box.data_dir, box.pool, box.image).c_str(), F_OK) == 0)
    return ok();
  return ctx.fetch_image(home_of(*ctx.server().local_view(), i.head.project, "images"),
                         i.image_fingerprint);
}

status prepare_base_image(const context& ctx, const instance& i) {
  const auto box = arriving_container(ctx, i);
  const bool keeps_its_disk =
      box.is_machine() && replica_policy_of(*ctx.server().local_view(), i).healing != "recreate";
  if (i.image_fingerprint.empty() || keeps_its_disk) return ok();
  const auto fetched = ensure_local_image(ctx, i);
  return fetched ? ctx.drivers().store->provide_unpacked_image(box, i.head.id) : fetched;
}

status ensure_image_on_target(const context& ctx, const caller& by, const instance& i,
                              const member& to, const instances::container& box,
                              const rpc::transfer_kind_now& kind) {
  if (ctx.peers().call(by, to, calls::ensure_image{rpc::ref_of(i), i.image_fingerprint}))
    return ok();
  const auto post =
      ctx.peers().begin_upload(by, to, calls::receive_image{rpc::ref_of(i), i.image_fingerprint},
                               {instances::pool_of(box.data_dir, box.id), kind});
  const auto sent = ctx.drivers().store->send_image(
      box, [&](std::string_view part) { return post->write(part); });
  return sent ? post->write({}) : sent;
}

}  // namespace muster::replicas
