#pragma once
#include "http/routing/api.hpp"

/// The VGA console of a VM, over SPICE. The console's operation has two secrets, named "0" and
/// "control". The client opens several WebSockets with the first secret, and each is a plain pipe
/// to QEMU. They all close when the control WebSocket closes.
namespace muster::http {

/// Starts a VGA console operation for a VM that runs on this member.
response show_screen(api& a, const request& r, const state_view& s, const instance& i);
/// Returns a PNG screenshot of a VM that runs on this member.
response show_screenshot(api& a, const instance& i);
/// Opens a WebSocket of a VGA console. Returns nothing if the operation is not such a console on
/// this member.
std::optional<upgrade_answer> open_screen(api& a, const request& r);

}  // namespace muster::http
