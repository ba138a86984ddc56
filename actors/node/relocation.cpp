#include "actors/node/node.hpp"
#include "schemas/basic/limits.hpp"

#include <thread>

/// A member that is found at another address than the others know.
namespace muster::node {

status node::relocate(member_id who, const std::string& address, const requestor& by) {
  if (!is_dialable(address))
    return fail(errc::bad_request, "the address is not one that other members can connect to");
  auto done =
      write(relocate_member{who, address}, by, "address", clock::now() + limits::write_deadline);
  return done ? ok() : status(done.error());
}

bool node::is_known_here() const {
  const auto m = local_view()->row<member>({}, {self().value});
  return !is_clustered() || !m || address().empty() || m->address == address();
}

status node::announce_to(const member& other) {
  const auto deadline = clock::now() + limits::dial_deadline + limits::write_deadline;
  auto stream = dial_member(address_of(other, load_edited(with_.data_dir)), other.fingerprint,
                            clock::now() + limits::dial_deadline);
  if (!stream) return stream.error();
  tls::http_request ask;
  ask.method = "POST";
  ask.target = "/internal/cluster/address";
  ask.body = address();
  auto answer = identity_.request_with_claim(**stream, other.id(), ask, {deadline, 4096, {}});
  if (!answer) return answer.error();
  if (answer->status == 409) return fail(errc::conflict, answer->body);
  if (answer->status != 200) return fail(errc::unavailable, answer->body);
  return ok();
}

/// Through the log if a leader can be heard. Else any member that is reached passes it on: it knows
/// this one by its certificate.
status node::announce_to_any() {
  if (auto alone = identity_.check_recorded_address(*local_view()); !alone) return alone;
  if (const auto r = now(); r && (*r)->board().raft.leader)
    return relocate(self(), address(), {name(), "cluster", address()});
  status told = fail(errc::unavailable, "no cluster member could be reached");
  for (const auto& m : local_view()->all<member>()) {
    if (stopping_ || m.id() == self()) continue;
    told = announce_to(m);
    if (told || told.error().code == errc::conflict) break;
  }
  return told;
}

void node::set_address(const std::string& address) {
  {
    const std::unique_lock guard(lock_);
    with_.address = address;
  }
  announce_address();
}

/// Whoever tells of it already tells what it is by then: nobody waits for that.
void node::announce_address() {
  const std::lock_guard guard(announcing_lock_);
  if (stopping_ || is_announcing_ || is_known_here()) return;
  if (announcing_.joinable()) announcing_.join();  // it has ended
  is_announcing_ = true;
  announcing_ = std::thread([this] { announce_until_known(); });
}

void node::announce_until_known() {
  bool is_said = false;
  bool is_delay_said = false;
  const auto is_over = [this] {
    const std::lock_guard guard(announcing_lock_);
    is_announcing_ = !stopping_ && !identity_.is_excluded() && !is_known_here();
    return !is_announcing_;
  };
  while (!is_over()) {
    const auto told = announce_to_any();
    if (!told && told.error().code == errc::busy && !std::exchange(is_delay_said, true))
      with_.log("The move to the address " + address() + " is delayed: " + told.error().detail);
    if (!told && told.error().code == errc::conflict && !identity_.is_excluded() &&
        !std::exchange(is_said, true))
      with_.log("the address " + address() +
                " is still in use by another member: " + told.error().detail);
    for (int i = 0; i < 10 && !stopping_ && !is_known_here(); ++i)
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

}  // namespace muster::node
