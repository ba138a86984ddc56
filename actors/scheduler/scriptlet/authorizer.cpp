#include "actors/scheduler/scriptlet/authorizer.hpp"

#include "storage/threads/resource_lock.hpp"

namespace muster::scriptlet {

result<std::vector<std::string>> authorizer::run(const std::string& source,
                                                 const std::string& query, const logger& log) {
  constexpr std::chrono::seconds timeout{10};
  const storage::resource_lock turn(storage::lock_kind::authorization_scriptlet, {}, timeout);
  if (!turn) return fail(errc::busy, "the scriptlet is busy with other requests");
  MUSTER_TRY(helper_.is_there() ? ok() : helper_.start());
  const auto deadline = clock::now() + timeout;
  MUSTER_TRY(helper_.send(encode('U', {source, query}), deadline));
  for (;;) {
    auto next = helper_.receive(deadline);
    MUSTER_TRY(next);
    auto& parts = next->parts;
    if (next->what == 'D') return std::move(parts);
    parts.resize(2);
    if (next->what != 'L')
      return fail(errc::bad_request, parts[0] + (parts[1].empty() ? "" : " (" + parts[1] + ")"));
    log(parts[0], parts[1]);
  }
}

void authorizer::stop() {
  if (const auto turn =
          storage::resource_lock::if_free(storage::lock_kind::authorization_scriptlet, {}))
    helper_.end();
}

}  // namespace muster::scriptlet
