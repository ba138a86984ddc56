#pragma once
/// Makes the headers of Cap'n Proto 0.9 (Debian 12) compile. Include this file before them.
#include <capnp/common.h>

#if CAPNP_VERSION < 10000
namespace kj {

// capnp/blob.h relies on reversed comparisons, which the compiler does not consider for a class
// that declares its own operator!=.
inline bool operator==(const char* left, const StringPtr& right) { return right.operator==(left); }
inline bool operator!=(const char* left, const StringPtr& right) { return right.operator!=(left); }

}  // namespace kj
#endif
