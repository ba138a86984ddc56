#pragma once
#include "actors/host/net_interfaces.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// Fields of an object that is open: addresses, counters, hwaddr, mtu, state, type.
void write_interface(json_writer& w, const host::net_interface& of, bool with_errors);

/// Instances as Incus shows them.
namespace instance_json {

struct shown_status {
  const char* text;
  int code;
};
shown_status status_of(const instance& row);
/// A field of an object that is open: with what is shown and not kept in the record.
void write_config(json_writer& w, const char* name, const instance& row, const string_map& config,
                  const std::string& cloud_init = {});
/// What recursion 2 shows beside the record, as JSON; empty: null.
struct details {
  std::string state{};
  std::string backups{};
  std::string snapshots{};
};
/// @param is_owner_online false: shown as Error.
std::string whole(const state_view& s, const instance& row, bool is_owner_online,
                  const std::optional<details>& more);
/// /1.0/instances/NAME/state of each of them, by id; they are on this member.
std::map<object_id, std::string> states(api& a, const std::vector<instance>& rows);
/// What a client may write back: the text behind the ETag.
std::string writable(const instance& row);
std::string url(const state_view& s, const instance& row);

}  // namespace instance_json

}  // namespace muster::http
