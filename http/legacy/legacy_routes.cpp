#include "http/legacy/legacy_routes.hpp"

#include "actors/images/calls.hpp"
#include "actors/membership/calls.hpp"
#include "actors/vaults/calls.hpp"
#include "http/legacy/legacy_replies.hpp"
#include "http/legacy/url_fields.hpp"
#include "http/legacy/vault_parameters.hpp"
#include "schemas/basic/units.hpp"

namespace muster::http {

namespace {

namespace calls = workflows::calls;

struct adapter {
  std::string name;  ///< of the call
  std::string method;
  std::string path;
  std::function<rpc::http_call(std::string_view encoded)> to_http;
  /// Returns the encoded call, or nothing if the request is another call on the same route.
  std::function<std::optional<std::string>(const request&)> from_http;
  std::function<response(result<std::string>)> render;
};
/// A call is sent by its first adapter. A request is served by the first adapter that matches.
using adapters = std::vector<adapter>;

template <class Reply>
constexpr bool is_encoded = !std::is_same_v<Reply, unit> && !std::is_same_v<Reply, rpc::bulk>;

template <class Request, class Reply = rpc::reply_of<Request>>
// NOLINTNEXTLINE(performance-unnecessary-value-param): some instantiations return `body`
result<std::string> encode_legacy_reply(std::string body) {
  if constexpr (std::is_same_v<Request, images::check_image>) {
    return rpc::message<rpc::flag>::encode({body == "good"});
  } else if constexpr (is_encoded<Reply>) {
    Reply reply{};
    const auto read = read_legacy(body, reply);
    return read ? result<std::string>(rpc::message<Reply>::encode(reply)) : read.error();
  } else {
    return body;
  }
}

/// @param write replaces `legacy_text` for the reply
template <class Request, class Reply = rpc::reply_of<Request>>
void adapt(adapters& all, const char* method, const char* path,
           void (*describe)(url_fields&, Request&),
           std::string (*write)(const std::type_identity_t<Reply>&) = nullptr) {
  using message = rpc::message<Request>;
  const auto to_http = [=](std::string_view encoded) {
    auto what = message::decode(encoded).value();  // this process has just encoded it
    url_fields url(path);
    describe(url, what);
    auto call = url.take();
    call.request.method = method;
    if (url.has_body()) call.request.body = encoded;
    call.encode_reply = encode_legacy_reply<Request>;
    return call;
  };
  const auto from_http = [=](const request& r) -> std::optional<std::string> {
    Request what{};
    url_fields url(r);  // NOLINT(misc-const-correctness): `describe` changes it
    describe(url, what);
    if (!url.matches()) return std::nullopt;
    return url.has_body() ? r.body : message::encode(what);
  };
  const auto render = [=](result<std::string> encoded) {
    auto reply = rpc::decode_reply<Reply>(std::move(encoded));
    if (!reply) return error(reply.error());
    auto out = empty_sync();
    if constexpr (is_encoded<Reply>) out.body = write ? write(*reply) : legacy_text(*reply);
    if constexpr (std::is_same_v<Reply, rpc::bulk>) out.body = std::move(reply->data);
    if (!out.body.starts_with('{')) out.content_type = "application/octet-stream";
    return out;
  };
  all.push_back({message::name(), method, path, to_http, from_http, render});
}

url_fields& describe(url_fields& url, calls::volume_directories& what) {
  return url.text("{pool}", what.pool).list("uuids", what.uuids);
}

url_fields& describe(url_fields& url, replicas::calls::data_age& age) {
  return url.number("ago", age.ago_ms).number("captured", age.captured_ms);
}

url_fields& describe(url_fields& url, calls::refresh& what) {
  url.ref(what.of)
      .number("like", what.source.id.value)
      .number("like_home", what.source.project.value);
  return url.text("image_was", what.image)
      .text("tree", what.tree)
      .flag("snapshots", what.with_snapshots);
}

url_fields& describe(url_fields& url, instances::layout& how) {
  std::string word = how == instances::layout::copy ? "copy" : "";
  url.text("layout", word);
  how = word == "copy" ? instances::layout::copy : instances::layout::overlay;
  return url;
}

url_fields& describe(url_fields& url, calls::live_move_step& step) {
  constexpr std::array<std::string_view, 4> words{"begin", "wait", "wake", "end"};
  std::string word(words.at(static_cast<std::size_t>(step)));
  url.text("step", word);
  const auto* at = std::ranges::find(words, word);
  step = static_cast<calls::live_move_step>(at == words.end() ? 0 : at - words.begin());
  return url;
}

/// Describes an id that is left out while it is unset.
void describe_id(url_fields& url, const char* name, std::uint64_t& id) {
  auto digits = id == 0 ? std::string{} : std::to_string(id);
  url.text(name, digits);
  id = units::number(digits).value_or(0);
}

void describe_scope(url_fields& url, calls::reconcile_networks& r) {
  describe_id(url, "scope", r.project.value);
  std::string zones = r.with_zones ? "1" : "0";
  url.text("zones", zones);
  r.with_zones = zones != "0";
}

void describe_fetch(url_fields& url, images::fetch_image& r) {
  std::vector<std::string> ids;
  ids.reserve(r.sources.size());
  for (const auto id : std::exchange(r.sources, {})) ids.push_back(std::to_string(id.value));
  url.text("{fingerprint}", r.fingerprint).list("from", ids);
  for (const auto& word : ids)
    if (const auto id = units::number(word)) r.sources.push_back({*id});
}

std::string check_as_text(const rpc::flag& is_intact) {
  return is_intact.value ? "good" : "damaged";
}

std::string operations_without_projects(const reports::running_operations& operations) {
  json_writer w;
  w.begin_object();
  for (const auto& one : operations.all) w.field(one.uuid, one.json);
  return w.end_object().take();
}

void adapt_cluster_calls(adapters& all) {
  adapt<calls::await_applied>(all, "GET", "/internal/current", [](url_fields& url, auto& r) {
    url.required("everywhere", r.index.value);
  });
  adapt<calls::catch_up>(all, "GET", "/internal/current", [](url_fields&, auto&) {});
  adapt<calls::await_roles>(all, "GET", "/internal/roles-rest",
                            [](url_fields& url, auto& r) { url.required("index", r.index.value); });
  adapt<calls::reconcile_networks>(all, "GET", "/internal/networks/current",
                                   [](url_fields& url, auto& r) { describe_scope(url, r); });
  adapt<scheduler::placement_wish>(all, "POST", "/internal/placement",
                                   [](url_fields& url, auto&) { url.body(); });
  adapt<calls::report_load>(
      all, "GET", "/internal/load",
      [](url_fields& url, auto& r) {
        url.marker("form", "message").flag("movable", r.with_movable);
      },
      rpc::message<workflows::member_load>::encode);
  adapt<calls::report_load>(all, "GET", "/internal/load",
                            [](url_fields& url, auto& r) { url.flag("movable", r.with_movable); });
  adapt<calls::report_vm_support>(all, "GET", "/internal/machines", [](url_fields&, auto&) {});
  adapt<rpc::query_upload>(all, "GET", "/internal/parcels/{id}",
                           [](url_fields& url, auto& r) { url.text("{id}", r.id); });
  adapt<calls::cancel_vault_work>(all, "POST", "/internal/vaults/{id}", describe_vault_work);
  adapt<calls::restore_from_vault>(all, "POST", "/internal/vaults/{id}", describe_vault_work);
  adapt<calls::check_backup>(all, "POST", "/internal/vaults/{id}", describe_vault_work);
  adapt<calls::save_to_vault>(all, "POST", "/internal/vaults/{id}", describe_vault_work);
  adapt<reports::list_instance_states>(
      all, "GET", "/internal/instances/state",
      [](url_fields& url, auto& r) { describe_id(url, "only", r.only.value); });
  adapt<reports::list_operations>(all, "GET", "/internal/operations",
                                  [](url_fields& url, auto&) { url.marker("projects", "true"); });
  adapt<reports::list_operations>(
      all, "GET", "/internal/operations", [](url_fields&, auto&) {}, operations_without_projects);
  adapt<reports::list_leases>(
      all, "GET", "/internal/networks/{name}/leases",
      [](url_fields& url, auto& r) { url.text("{name}", r.network).text("project", r.project); });
  adapt<reports::read_acl_log>(
      all, "GET", "/internal/network-acls/{name}/log",
      [](url_fields& url, auto& r) { url.text("{name}", r.acl).text("project", r.project); });
  adapt<reports::report_member>(all, "GET", "/internal/overview/own", [](url_fields&, auto&) {});
}

void adapt_membership_calls(adapters& all) {
  namespace own = membership::calls;
  constexpr const char* certificate = "/internal/cluster/certificate";
  adapt<own::get_certificate>(all, "GET", certificate, [](url_fields&, auto&) {});
  adapt<own::drop_staged_certificate>(all, "DELETE", certificate, [](url_fields&, auto&) {});
  adapt<own::stage_certificate>(all, "PUT", certificate, [](url_fields& url, auto& r) {
    auto packed = legacy_text(r.pair);
    url.text_body(packed);
    ignore_error(read_legacy(packed, r.pair), "the handler refuses an empty pair");
  });
  adapt<own::notify_removal>(all, "POST", "/internal/cluster/removed",
                             [](url_fields& url, auto& r) {
                               std::string kind = r.is_forced ? "forced" : "empty";
                               url.text_body(r.text).header("x-muster-removed", kind);
                               r.is_forced = kind != "empty";
                             });
}

void adapt_storage_calls(adapters& all) {
  adapt<calls::list_image_transfers>(all, "GET", "/internal/images/coming",
                                     [](url_fields&, auto&) {});
  adapt<calls::await_image_deletions>(all, "GET", "/internal/images/dropped",
                                      [](url_fields&, auto&) {});
  adapt<images::list_chunks>(
      all, "GET", "/internal/images/{fingerprint}/chunks",
      [](url_fields& url, auto& r) { url.text("{fingerprint}", r.fingerprint); });
  adapt<images::check_image>(
      all, "POST", "/internal/images/{fingerprint}/check",
      [](url_fields& url, auto& r) { url.text("{fingerprint}", r.fingerprint); }, check_as_text);
  adapt<images::fetch_image>(all, "POST", "/internal/images/{fingerprint}/fetch",
                             [](url_fields& url, auto& r) { describe_fetch(url, r); });
  adapt<calls::receive_volumes>(all, "PUT", "/internal/arrivals/volumes/{pool}",
                                [](url_fields& url, auto& r) { describe(url, r.what); });
  adapt<calls::check_volumes>(all, "GET", "/internal/arrivals/volumes/{pool}",
                              [](url_fields& url, auto& r) { describe(url, r.what); });
  adapt<calls::keep_volumes>(all, "POST", "/internal/arrivals/volumes/{pool}",
                             [](url_fields& url, auto& r) { describe(url, r.what); });
  adapt<calls::drop_volumes>(
      all, "DELETE", "/internal/arrivals/volumes/{pool}",
      [](url_fields& url, auto& r) { describe(url, r.what).flag("unrecorded", r.is_unrecorded); });
  adapt<calls::force_delete_volume>(all, "DELETE", "/internal/volumes/{id}",
                                    [](url_fields& url, auto& r) { url.ref(r.of); });
  adapt<replicas::calls::describe_replica>(
      all, "GET", "/internal/replicas/{id}",
      [](url_fields& url, auto& r) { describe(url.ref(r.of).number("still", r.still), r.age); });
  adapt<replicas::calls::receive_sync>(
      all, "PUT", "/internal/replicas/{id}", [](url_fields& url, auto& r) {
        describe(url.ref(r.of).text("pool", r.pool).attempt().number("needs", r.bytes), r.age);
      });
  adapt<replicas::calls::list_replica>(
      all, "POST", "/internal/replicas/{id}", [](url_fields& url, auto& r) {
        url.ref(r.of).text("pool", r.pool).marker("list").text("seed", r.seeds);
      });
  adapt<replicas::calls::open_replica>(
      all, "POST", "/internal/replicas/{id}",
      [](url_fields& url, auto& r) { url.ref(r.of).number("round", r.number); });
}

void adapt_instance_calls(adapters& all) {
  adapt<calls::check_arrival>(all, "GET", "/internal/arrivals/{id}",
                              [](url_fields& url, auto& r) { url.ref(r.of).marker("came"); });
  adapt<replicas::calls::ensure_image>(
      all, "GET", "/internal/arrivals/{id}",
      [](url_fields& url, auto& r) { url.ref(r.of).text("image_is", r.fingerprint); });
  adapt<replicas::calls::receive_image>(
      all, "PUT", "/internal/arrivals/{id}", [](url_fields& url, auto& r) {
        url.ref(r.of).text("image_is", r.fingerprint).marker("image");
      });
  adapt<calls::receive_instance>(all, "PUT", "/internal/arrivals/{id}",
                                 [](url_fields& url, auto& r) {
                                   describe(url.ref(r.of).text("image_is", r.fingerprint), r.how);
                                 });
  adapt<calls::complete_arrival>(
      all, "POST", "/internal/arrivals/{id}", [](url_fields& url, auto& r) {
        url.ref(r.of).flag("start", r.start).flag("resumption", r.is_resumption);
      });
  adapt<calls::relocate>(all, "POST", "/internal/departures/{id}", [](url_fields& url, auto& r) {
    url.ref(r.of).text("to", r.to).flag("hold", r.starts_later);
  });
  adapt<calls::advance_live_move>(
      all, "POST", "/internal/machines/{id}", [](url_fields& url, auto& r) {
        describe(url.ref(r.of), r.step).number("expected", r.expected.value);
      });
  adapt<calls::begin_refresh>(all, "GET", "/internal/arrivals/refreshes/{id}",
                              [](url_fields& url, auto& r) { describe(url, r.what); });
  adapt<calls::receive_refresh>(
      all, "PUT", "/internal/arrivals/refreshes/{id}", [](url_fields& url, auto& r) {
        describe(describe(url, r.what).flag("changes", r.is_difference), r.how);
      });
  adapt<calls::end_refresh>(all, "POST", "/internal/arrivals/refreshes/{id}",
                            [](url_fields& url, auto& r) { describe(url, r.what); });
  adapt<calls::force_delete_instance>(all, "DELETE", "/internal/instances/{id}",
                                      [](url_fields& url, auto& r) { url.ref(r.of); });
  adapt<calls::reconcile_application>(all, "POST", "/internal/applications/{id}",
                                      [](url_fields& url, auto& r) { url.ref(r.replica); });
}

/// These calls are only sent. Their routes are served elsewhere, because they stream their reply or
/// the muster command uses them.
void adapt_sent_calls(adapters& all) {
  adapt<images::read_image>(
      all, "GET", "/internal/images/{fingerprint}", [](url_fields& url, auto& r) {
        url.text("{fingerprint}", r.fingerprint);
        auto range =
            "bytes=" + std::to_string(r.first) + "-" + std::to_string(r.first + r.bytes - 1);
        if (r.bytes != 0) url.header("range", range);
      });
  adapt<calls::connect_to_vm>(all, "GET", "/internal/machines/{id}", [](url_fields& url, auto& r) {
    url.ref(r.of).marker("line", r.for_memory ? "memory" : "disk");
  });
  adapt<reports::list_deleted>(all, "GET", "/internal/deleted",
                               [](url_fields& url, auto&) { url.marker("own"); });
  adapt<reports::report_host_state>(all, "GET", "/1.0/cluster/members/{name}/state",
                                    [](url_fields& url, auto& r) { url.text("{name}", r.name); });
  adapt<reports::report_host_resources>(all, "GET", "/1.0/resources", [](url_fields&, auto&) {});
  adapt<reports::report_overview>(all, "GET", "/internal/overview", [](url_fields&, auto&) {});
}

adapters served_adapters() {
  adapters all;
  for (const auto adapt_some :
       {adapt_cluster_calls, adapt_membership_calls, adapt_storage_calls, adapt_instance_calls})
    adapt_some(all);
  return all;
}

}  // namespace

std::optional<rpc::http_call> legacy_call(const rpc::encoded_call& call) {
  static const auto all = [] {
    auto both = served_adapters();
    adapt_sent_calls(both);
    return both;
  }();
  const auto at = std::ranges::find(all, call.name, &adapter::name);
  return at == all.end() ? std::nullopt : std::optional(at->to_http(call.body));
}

void add_legacy_routes(router& routes, api& a) {
  std::map<std::pair<std::string, std::string>, adapters> by_route;
  for (auto& one : served_adapters()) by_route[{one.method, one.path}].push_back(one);
  for (const auto& [route, some] : by_route)
    routes.add(route.first, route.second, [&a, some = some](const request& r, const captures&) {
      for (const auto& one : some)
        if (auto body = one.from_http(r))
          return a.serve_call(r, {one.name, *std::move(body)}, one.render);
      return error(400, "The request lacks a parameter");
    });
}

result<calls::connect_to_vm> legacy_vm_connection(const request& r) {
  const auto id = r.segments.size() == 3 ? units::number(r.segments[2]) : std::nullopt;
  if (!id) return fail(errc::not_found, "Instance not found");
  return calls::connect_to_vm{{{}, {*id}}, r.parameter("line") == "memory"};
}

}  // namespace muster::http
