#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Creates an instance as a copy of another in this cluster: `{"source": {"type": "copy", …}}`.
response copy_instance(api& a, const request& r, const json_object& body);

}  // namespace muster::http
