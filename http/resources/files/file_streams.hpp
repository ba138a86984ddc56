#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Opens an SFTP connection to the custom volume that a request names, on any member.
result<std::shared_ptr<tls::stream>> dial_volume(api& a, const request& r, const state_view& s);

}  // namespace muster::http
