#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Speaks SFTP to the files of the custom volume that a request names, wherever it lies.
result<std::shared_ptr<tls::stream>> dial_volume(api& a, const request& r, const state_view& s);

}  // namespace muster::http
