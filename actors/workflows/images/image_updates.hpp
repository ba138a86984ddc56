#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/images/remote/web_proxy.hpp"

#include <functional>

/// Image updates and their configuration.
namespace muster::workflows {

/// Returns an image setting from the project, else from the server, else `otherwise`.
std::string image_setting(const state_view& s, project_id where, const std::string& key,
                          const std::string& otherwise);
/// Returns the proxy for requests to image servers.
web_proxy web_proxy_of(const state_view& s);
/// Returns the hours between checks for newer images; 0: no checks.
std::uint64_t update_hours(const state_view& s, project_id where);
/// Returns whether a restricted client may have named the image's source. Older images do not
/// record who named it.
bool has_restricted_source(const state_view& s, const image& i);
/// Returns whether the image was cached for an instance and has long been unused. Explicitly copied
/// images never expire.
bool is_unused(const state_view& s, const image& i, std::uint64_t now_ms);

/// Replaces an image with a newer version, which takes over the aliases, and downloads a lost file
/// again. Returns false if neither was necessary.
/// @param is_automatic only the aliases with automatic updates are updated
/// @errors errc::not_found if the source is unknown; errc::unavailable
result<bool> refresh_image(const context& ctx, const caller& by, const image& old,
                           node::operations::handle& h, bool is_automatic = false);
/// Applies `change` to the image's current record, unless the image was deleted. Members change the
/// record too when they get their copies, so a conflict is retried.
status change_image(const context& ctx, const caller& by, const image& of,
                    const std::function<void(image&)>& change);
/// Deletes the image if `is_unwanted` holds for its record, and checks again if the record changes
/// meanwhile. Returns whether the image is gone.
result<bool> delete_image_if(
    const context& ctx, const caller& by, const image& of,
    const std::function<bool(const state_view&, const image&)>& is_unwanted);
/// Moves the settings and the own aliases of `old` to `next`, and deletes `old`. An image with
/// followers stays for those. An image that an application or a failover needs stays as a cached
/// image without updates, and expires when it is no longer needed.
status replace_image(const context& ctx, const caller& by, const image& old, const image& next);
/// Returns a cached, auto-updated image that was downloaded from the server and under the name that
/// `from` specifies. Such an image is assumed to be that server's current version.
std::optional<image> find_cached_image(const state_view& s, project_id where,
                                       const image_origin& from, bool of_vm,
                                       const std::string& architecture);
/// Records that an instance was created from the image, which postpones the image's expiry.
void record_use(const context& ctx, const caller& by, project_id where,
                const std::string& fingerprint);

}  // namespace muster::workflows
