#pragma once
#include "http/routing/api.hpp"

namespace muster::http {

/// Creates an instance from the backup file in the request body.
response import_instance(api& a, const request& r);

}  // namespace muster::http
