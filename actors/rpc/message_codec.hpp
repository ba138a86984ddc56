#pragma once
#include "actors/rpc/call.hpp"
#include "schemas/codec/structs.hpp"

#include <schemas/calls/rpc.capnp.h>

/// Defines `rpc::message` for a struct, from its Cap'n Proto struct and its fields as for
/// MUSTER_STRUCT. Used at global scope, in a concern's calls.cpp.
#define MUSTER_MESSAGE(type, Wire, ...) \
  MUSTER_PART(type, __VA_ARGS__)        \
  MUSTER_ROOT(type, Wire)
/// Defines `rpc::message` for a struct whose conversion is already defined.
#define MUSTER_ROOT(type, Wire)                         \
  namespace muster::rpc {                               \
  message_functions<type> functions_of(message<type>) { \
    return functions_for<type, wire::Wire>(#Wire);      \
  }                                                     \
  }
/// Defines the conversion of a struct that is part of a message.
#define MUSTER_PART(type, ...)      \
  namespace muster::codec::detail { \
  MUSTER_STRUCT(type, __VA_ARGS__)  \
  }

namespace muster::rpc {

template <class T, class Wire>
message_functions<T> functions_for(const char* name) {
  return {
      name,
      [](const T& value) { return std::string(codec::detail::encode_root<Wire>(value).bytes()); },
      [](std::string_view bytes) {
        return codec::detail::decode_root<Wire, T>(blob::copy_of(bytes));
      }};
}

}  // namespace muster::rpc

MUSTER_PART(rpc::object_ref, (project, Project), (id, Id))
