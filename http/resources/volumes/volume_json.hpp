#pragma once
#include "actors/workflows/volumes/volume_backups.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "http/routing/api.hpp"

/// What requests about custom volumes and their snapshots share.
namespace muster::http {

using volume_handler = std::function<response(const state_view&, const volume&)>;
/// Finds the volume that `{pool}`, `{type}`, `{name}` and ?target= name, after a read index, on the
/// member that has it. Blocks.
response at_volume(api& a, const request& r, const volume_handler& then);
/// The same on a state. @errors errc::bad_request: several members have one of that name
result<volume> volume_asked(const state_view& s, const request& r);

/// Of a new one: the row without its place.
result<volume> read_volume(const json_object& body, const std::string& type);
/// Whether all members know volumes of its content. @errors errc::unavailable
status check_content(const state_view& s, const volume& v);
/// A new volume, or one that is refreshed, from another one or a snapshot of it.
response copy_volume(api& a, const request& r, const json_object& body, const std::string& type);
/// Another name, project, pool or member.
response move_volume(api& a, const request& r);

/// A new volume from the file of a backup in the body.
response import_volume(api& a, const request& r);
/// Returns the directories in a backup that hold a volume and its snapshots.
std::vector<std::string> names_in_backup(const std::string& prefix,
                                         const std::vector<volume_snapshot>& snapshots);
workflows::packed_volume plan_volume_backup(api& a, const state_view& s, const volume& v,
                                            bool with_snapshots, const std::string& prefix);
/// Parses the snapshots in the configuration that `volume_json::backup_config` writes.
result<std::vector<volume_snapshot>> read_backed_up_snapshots(const json_object& config,
                                                              const volume& v);

/// Root disks of instances in the pool of a request. Instances change them; what users note of the
/// volume itself is kept in the instance's record, and goes with it.
std::vector<instance> root_disks(const state_view& s, const request& r, std::vector<instance> all);
/// Returns the owner's response to a recursive request, if another member is the owner and
/// responds.
std::optional<response> details_from_owner(api& a, const request& r, member_id owner);
response show_root_disk(api& a, const request& r, const state_view& s);
/// All of them, or the one that the path names.
response show_root_snapshots(const request& r, const state_view& s);
response change_root_disk(api& a, const request& r);
response change_root_snapshot(api& a, const request& r);

namespace volume_json {
std::string whole(const state_view& s, const volume& v, const caller& who);
/// What a client may write back: the text behind the ETag.
std::string writable(const volume& v);
std::string writable(const volume_snapshot& of);
/// Among volumes: "VOLUME/SNAPSHOT".
std::string listed(const state_view& s, const volume& v, const volume_snapshot& of);
std::string snapshot(const volume_snapshot& of, const std::string& name,
                     const std::string& content = {});
/// The root disk of an instance, as a volume.
std::string root_of(const state_view& s, const instance& i);
/// What users have noted of it, in the instance's configuration.
string_map noted_config(const string_map& notes);
volume_snapshot root_snapshot(const instance_snapshot& of);
std::string backup(const workflows::volume_backup& f);
/// Describes the volume in the index of a backup.
std::string backup_config(const state_view& s, const volume& v, bool with_snapshots);
/// Adds the snapshots to a rendered volume, and on its member also the backups and the state.
std::string with_details(api& a, const state_view& s, const volume& v, std::string rendered);
std::string with_details(api& a, const state_view& s, const instance& i, std::string rendered);
}  // namespace volume_json

/// Forwards a request to the member that has the volume. Creation, restore and deletion are
/// synchronous in the API and can copy the whole volume, so changes get a long timeout.
response forward_volume_request(api& a, const request& r, const member& owner);

}  // namespace muster::http
