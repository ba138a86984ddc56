#pragma once
#include "http/message/message.hpp"

namespace muster::http {

/// Lists the background tasks of this server, and what each task is waiting for.
response list_tasks();

}  // namespace muster::http
