#pragma once
#include "http/routing/api.hpp"

/// Opens TCP connections from inside an instance, for `incus port-forward`.
namespace muster::http {

/// Connects to the address and port in `body`, from an instance of this member. Returns the socket.
result<int> connect_in_instance(api& a, const state_view& s, const instance& i,
                                const std::string& body);

}  // namespace muster::http
