#pragma once
#include "schemas/basic/result.hpp"

#include <functional>

namespace muster {

/// Receives the next chunk of a stream. A failure aborts the stream.
using part_sink = std::function<status(std::string_view)>;
/// Passes a whole stream to a sink, and returns the first failure.
using part_source = std::function<status(const part_sink&)>;
/// Exchanges data with a process through its stdin (`to`) and its stdout (`from`). Closes `to` when
/// it has written everything, and reads `from` to its end.
using talker = std::function<status(int to, int from)>;

}  // namespace muster
