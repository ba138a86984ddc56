#pragma once
#include "http/routing/api.hpp"

/// The screen of a virtual machine, by SPICE. Its client opens several WebSockets with the secret
/// "0"; each is a plain pipe to QEMU. All end with the one of the secret "control".
namespace muster::http {

/// Of a machine that runs here.
response show_screen(api& a, const request& r, const state_view& s, const instance& i);
/// What it shows now, as PNG. Of a machine that runs here.
response show_picture(api& a, const instance& i);
/// None: the operation is no screen of this member.
std::optional<upgrade_answer> open_screen(api& a, const request& r);

}  // namespace muster::http
