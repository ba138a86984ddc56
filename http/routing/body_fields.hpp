#pragma once
#include "http/message/message.hpp"

namespace muster::http {

/// Checks the types of all known fields of a request before it is handled, so that a field of the
/// wrong type is not treated as missing.
/// @errors errc::bad_request with the field's name
status check_fields(const request& r);

}  // namespace muster::http
