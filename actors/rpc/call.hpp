#pragma once
#include "schemas/basic/result.hpp"
#include "schemas/records.hpp"

/// Typed calls between members. Each concern declares its requests in its own calls.hpp, and their
/// encoding in schemas/calls/.
namespace muster::rpc {

template <class T>
struct message_functions {
  const char* name;
  std::string (*encode)(const T&);
  result<T> (*decode)(std::string_view);
};

/// Converts a request or a reply to and from Cap'n Proto.
template <class T>
struct message {
  /// Returns the name of the Cap'n Proto struct, which identifies a request on the wire.
  static const char* name() { return functions_of(message{}).name; }
  static std::string encode(const T& value) { return functions_of(message{}).encode(value); }
  /// @errors errc::corrupt
  static result<T> decode(std::string_view bytes) { return functions_of(message{}).decode(bytes); }

#pragma GCC diagnostic push
#ifndef __clang__
#pragma GCC diagnostic ignored "-Wnon-template-friend"
#endif
  /// A plain function, which MUSTER_MESSAGE defines. Callers therefore need no Cap'n Proto headers.
  friend message_functions<T> functions_of(message);
#pragma GCC diagnostic pop
};

/// The response to a call that has failed.
struct call_failure {
  errc code = errc::refused;
  std::string detail;
};

/// A reply of bulk data, which is sent without an encoding.
struct bulk {
  std::string data;
};
struct flag {
  bool value = false;
};

/// The reply to a request is its member type `reply`, or else `unit`.
template <class Request>
struct reply_type {
  using type = unit;
};
template <class Request>
  requires requires { typename Request::reply; }
struct reply_type<Request> {
  using type = typename Request::reply;
};
template <class Request>
using reply_of = typename reply_type<Request>::type;

template <class Reply>
result<std::string> encode_reply(result<Reply> reply) {
  if (!reply) return std::move(reply).error();
  if constexpr (std::is_same_v<Reply, unit>)
    return std::string{};
  else if constexpr (std::is_same_v<Reply, bulk>)
    return std::move(reply->data);
  else
    return message<Reply>::encode(*reply);
}

template <class Reply>
result<Reply> decode_reply(result<std::string> bytes) {
  if (!bytes) return std::move(bytes).error();
  if constexpr (std::is_same_v<Reply, unit>)
    return unit{};
  else if constexpr (std::is_same_v<Reply, bulk>)
    return bulk{*std::move(bytes)};
  else
    return message<Reply>::decode(*bytes);
}

inline result<bulk> as_bulk(result<std::string> data) {
  return data ? result<bulk>(bulk{*std::move(data)}) : data.error();
}

struct encoded_call {
  std::string name;
  std::string body;
};
template <class Request>
encoded_call encode_call(const Request& request) {
  return {message<Request>::name(), message<Request>::encode(request)};
}

/// Identifies an instance or a volume.
struct object_ref {
  project_id project{};
  object_id id{};
};
object_ref ref_of(const auto& row) { return {row.head.project, row.head.id}; }

/// Asks how much of an upload has arrived, so that the sender can resume it.
struct query_upload {
  struct reply {
    std::uint64_t bytes = 0;
  };
  std::string id;
};

}  // namespace muster::rpc
