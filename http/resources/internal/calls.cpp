#include "actors/host/qemu/running_vm.hpp"
#include "actors/membership/membership.hpp"
#include "actors/node/node.hpp"
#include "actors/node/secrets.hpp"
#include "actors/replicas/call_handlers.hpp"
#include "actors/vaults/vault_work.hpp"
#include "actors/workflows/handlers/handlers.hpp"
#include "http/legacy/legacy_routes.hpp"
#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"
#include "http/routing/incoming_parcels.hpp"

/// The route by which members call each other: see actors/rpc/call.hpp.
namespace muster::http {

namespace {

response render_reply(result<std::string> reply) {
  response out;
  out.status = reply ? 200 : status_of(reply.error().code);
  out.content_type = reply ? "application/octet-stream" : rpc::failure_type;
  out.body =
      reply ? *std::move(reply)
            : rpc::message<rpc::call_failure>::encode({reply.error().code, reply.error().detail});
  return out;
}

}  // namespace

response api::serve_call(const request& r, const rpc::encoded_call& call,
                         const std::function<response(result<std::string>)>& render) {
  if (const auto at = streamed_calls_.find(call.name); at != streamed_calls_.end())
    return at->second(r, call.body);
  // An upload may span several requests, each of which gets its response from `parcels`.
  std::optional<response> of_upload;
  const auto receive = [&](const auto& unpack, const std::function<bool()>& is_obsolete) -> status {
    if (r.method != "PUT")
      return fail(errc::bad_request, "The call " + call.name + " lacks its data");
    of_upload = parcels().take(
        r, [&](const body_reader& read) { return render(rpc::encode_reply(unpack(read))); },
        is_obsolete);
    return ok();
  };
  auto reply = calls_.serve({for_whom(r), r.peer.fingerprint, receive}, call);
  return of_upload ? *std::move(of_upload) : render(std::move(reply));
}

upgrade_answer api::open_machine(const request& r) {
  using workflows::calls::connect_to_vm;
  const auto header = node::unbase64(r.header("x-muster-call"));
  const auto what = !r.path.starts_with(rpc::calls_route) ? legacy_vm_connection(r)
                    : header ? rpc::message<connect_to_vm>::decode(*header)
                             : header.error();
  const auto line =
      what ? instances::vms::incoming_socket(
                 instances::container_directory(node_.data_dir(), what->of.id), what->for_memory)
           : what.error();
  upgrade_answer answer;
  if (!line) {
    answer.refusal = error(line.error());
    return answer;
  }
  answer.take_stream = [this, to = std::make_shared<tls::stream>(*line, nullptr),
                        of = r.peer.fingerprint](std::shared_ptr<tls::stream> here) {
    splices_.join(std::move(here), to, of);
  };
  return answer;
}

void add_call_routes(router& routes, api& a) {
  membership::add_call_handlers(a.calls(), a.server());
  images::add_call_handlers(a.calls(), a.images());
  replicas::add_call_handlers(a.calls(), a.work());
  workflows::add_cluster_call_handlers(a.calls(), a.work());
  workflows::add_instance_call_handlers(a.calls(), a.work());
  workflows::add_volume_call_handlers(a.calls(), a.work());
  workflows::add_vault_call_handlers(a.calls(), a.work());
  a.calls().on<rpc::query_upload>(
      [&a](const rpc::incoming&, const rpc::query_upload& r) -> result<rpc::query_upload::reply> {
        const auto bytes = a.parcels().progress(r.id);
        MUSTER_TRY(bytes);
        return rpc::query_upload::reply{*bytes};
      });
  routes.add("POST", "/internal/calls/{name}", [&a](const request& r, const captures& c) {
    return a.serve_call(r, {c.at("name"), r.body}, render_reply);
  });
  routes.add("PUT", "/internal/calls/{name}", [&a](const request& r, const captures& c) {
    const auto header = node::unbase64(r.header("x-muster-call"));
    return header ? a.serve_call(r, {c.at("name"), *header}, render_reply) : error(header.error());
  });
}

}  // namespace muster::http
