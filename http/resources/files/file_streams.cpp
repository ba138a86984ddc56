#include "http/resources/files/file_streams.hpp"

#include "actors/link/tls/https_client.hpp"
#include "actors/node/node.hpp"
#include "actors/rpc/forwarding.hpp"
#include "http/resources/instances/port_forward.hpp"
#include "http/resources/volumes/block_exports.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/projects.hpp"
#include "storage/threads/waits.hpp"

#include <charconv>

/// Upgraded connections to an instance or a volume on any member: SFTP, NBD and forwarded ports.
namespace muster::http {

namespace {

using stream_result = result<std::shared_ptr<tls::stream>>;

/// Converts another member's refusal of the SFTP upgrade ("refused with STATUS TEXT") into an error
/// with that member's message.
failure refusal_of(const failure& why) {
  constexpr std::string_view before = "refused with ";
  const std::string_view text = why.detail;
  if (!text.starts_with(before)) return why;
  int code = 0;
  const auto* from = text.data() + before.size();
  const auto read = std::from_chars(from, text.data() + text.size(), code);
  const auto said =
      text.substr(std::min(static_cast<std::size_t>(read.ptr - text.data()) + 1, text.size()));
  return fail(code == 404   ? errc::not_found
              : code == 503 ? errc::unavailable
              : code == 400 ? errc::bad_request
              : code == 403 ? errc::forbidden
                            : errc::refused,
              said.empty() ? why.detail : std::string(said));
}

/// Opens an SFTP stream to the member `there`, which has the files.
/// @param for_whom the client whose rights apply; if absent, this member has already authorized the
/// request and uses its own rights
/// @param protocol "tcp" or "nbd" for such a stream instead
/// @param port_request the body of the request for "tcp"
stream_result dial_owner(api& a, const state_view& s, member_id there, const std::string& target,
                         const std::optional<workflows::caller>& for_whom,
                         const std::string& protocol = "sftp",
                         const std::optional<std::string>& port_request = {}) {
  const auto owner = s.row<member>({}, {there.value});
  if (!owner)
    return fail(errc::unavailable,
                "the cluster member that hosts the files is not known to this member yet");
  const auto deadline = clock::now() + limits::dial_deadline;
  auto stream = a.server().dial_member(owner->address, owner->fingerprint, deadline);
  if (!stream) return rpc::unreachable(owner->name, stream.error());
  tls::http_request ask;
  ask.target = target;
  if (for_whom) ask.headers = rpc::forwarded_headers(*for_whom);
  if (port_request) ask.method = "POST";
  ask.body = port_request.value_or("");
  // An NBD export may have to copy the disks first.
  const auto timeout =
      protocol == "nbd" ? clock::duration(limits::order_time_max) : limits::forward_deadline;
  auto up = tls::upgrade(**stream, ask, protocol, clock::now() + timeout);
  return up ? stream : stream_result(refusal_of(up.error()));
}

/// Returns whether another member forwarded the request. Such a request is not forwarded again.
bool is_forwarded(const api& a, const request& r) {
  return a.is_of_member(r) && r.way && r.way->row->path.ends_with("/sftp");
}

stream_result dial_port(api& a, const request& r, const state_view& s, const instance& i) {
  std::string body;
  const auto received = r.read_body([&](std::string_view part) {
    body += part;
    return ok();
  });
  MUSTER_TRY(received);
  if (i.owner == a.server().self()) {
    const auto fd = connect_in_instance(a, s, i, body);
    MUSTER_TRY(fd);
    return std::make_shared<tls::stream>(*fd, nullptr);
  }
  if (a.is_of_member(r))
    return fail(errc::unavailable, "members disagree about where the instance is; try again");
  return dial_owner(a, s, i.owner, r.target, a.for_whom(r), "tcp", body);
}

stream_result dial_nbd(api& a, const request& r, const state_view& s) {
  const auto owner = owner_of_disks(s, r);
  MUSTER_TRY(owner);
  if (*owner == a.server().self()) return open_nbd_stream(a, s, r);
  if (a.is_of_member(r))
    return fail(errc::unavailable, "members disagree about where the disk is; try again");
  return dial_owner(a, s, *owner, r.target, a.for_whom(r), "nbd");
}

}  // namespace

stream_result dial_volume(api& a, const request& r, const state_view& s) {
  const auto v = volume_asked(s, r);
  MUSTER_TRY(v);
  if (!v->content.empty())
    return fail(errc::bad_request, "Only volumes with a file system have files");
  if (v->owner == a.server().self()) {
    auto fd = workflows::begin_file_session(a.work(), *v);
    MUSTER_TRY(fd);
    return std::make_shared<tls::stream>(*fd, nullptr);
  }
  if (is_forwarded(a, r))
    return fail(errc::unavailable, "members disagree about where the volume is; try again");
  const auto owner = s.row<member>({}, {v->owner.value});
  return dial_owner(a, s, v->owner,
                    "/1.0/storage-pools/" + percent_encode(r.found.at("pool")) +
                        "/volumes/custom/" + percent_encode(v->name) +
                        "/sftp?project=" + percent_encode(project_name(s, v->head.project)) +
                        "&target=" + percent_encode(owner ? owner->name : std::string{}),
                    a.for_whom(r));
}

stream_result api::dial_files(const request& r, const state_view& s, const instance& i,
                              access rights) {
  if (i.owner == node_.self()) {
    const auto c = instances::container_of(s, i, node_.data_dir());
    auto fd = drivers().runtime_of(c).files(c);
    MUSTER_TRY(fd);
    return std::make_shared<tls::stream>(*fd, nullptr);
  }
  if (is_forwarded(*this, r))
    return fail(errc::unavailable, "members disagree about where the instance is; try again");
  return dial_owner(*this, s, i.owner,
                    "/1.0/instances/" + percent_encode(i.name) +
                        "/sftp?project=" + percent_encode(project_name(s, i.head.project)),
                    rights == access::member ? std::nullopt : std::optional(for_whom(r)));
}

/// Opens the SFTP stream or the forwarded port for a request that is already authorized.
upgrade_answer api::open_files(const request& r) {
  upgrade_answer answer;
  answer.refusal = relay_refusal();
  if (answer.refusal) return answer;
  auto state = node_.read(node::freshness::usual);
  if (!state) {
    answer.refusal = error(state.error());
    return answer;
  }
  const auto& s = *state->state;
  const auto dial = [&]() -> stream_result {
    if (r.way->row->path.ends_with("/nbd")) return dial_nbd(*this, r, s);
    if (r.found.contains("pool")) return dial_volume(*this, r, s);
    const auto i = s.by_name<instance>(project_of(s, r, ""), r.found.at("name"));
    if (!i) return fail(errc::not_found, "Instance not found");
    if (r.method == "POST") return dial_port(*this, r, s, *i);
    return dial_files(r, s, *i, access::restricted);
  };
  auto there = dial();
  if (!there) {
    answer.refusal = error(there.error());
    return answer;
  }
  // In NBD the server speaks first, and Incus's client discards bytes that it reads together with
  // the HTTP response.
  const std::chrono::milliseconds delay(r.way->row->path.ends_with("/nbd") && !is_of_member(r) ? 300
                                                                                               : 0);
  const bool is_strict = members_announce_ends();
  if (is_strict && (*there)->ssl()) (*there)->require_close_notify();
  answer.take_stream = [this, delay, to = *there, is_strict = is_strict && is_of_member(r),
                        of = session_of(r)](std::shared_ptr<tls::stream> here) {
    if (is_strict) here->require_close_notify();
    storage::pause(delay, "the client to read the response");
    splices_.join(std::move(here), to, of);
  };
  return answer;
}

}  // namespace muster::http
