#include "actors/reconcile/periodic.hpp"

#include "storage/threads/waits.hpp"

namespace muster::reconcile {

void run_periodically(storage::task_group& group, workflows::periodic_settings with) {
  const std::string name = with.name;
  group.run(name, [name, with = std::move(with), stop = group.stop_token()] {
    storage::name_thread(name);
    try {
      while (storage::pause(with.reconcile(), "its next period", stop)) continue;
    } catch (const std::exception& e) {  // the member must not go on without this work
      with.stop(fail(errc::corrupt, name + ": " + e.what()));
    }
  });
}

}  // namespace muster::reconcile
