#include "http/resources/internal/tasks.hpp"

#include "http/message/envelope.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/threads/activity.hpp"

namespace muster::http {

response list_tasks() {
  json_writer w;
  w.begin_array();
  for (const auto& one : storage::running_tasks())
    w.begin_object()
        .field("group", one.group)
        .field("name", one.name)
        .field("age_ms", static_cast<std::uint64_t>(one.age.count()))
        .field("waiting_for", one.awaited)
        .field("waited_ms", static_cast<std::uint64_t>(one.waited.count()))
        .end_object();
  return sync(w.end_array().take());
}

}  // namespace muster::http
