#pragma once
#include "actors/workflows/context.hpp"
#include "actors/workflows/images/remote/web_proxy.hpp"

/// Newer versions of images, and what configuration says of them.
namespace muster::workflows {

/// Type of the warning that an automatic update has failed.
inline constexpr const char* image_update_failed = "Image could not be updated";

/// A key of images: as the project has it, else the server, else `otherwise`.
std::string image_setting(const state_view& s, project_id where, const std::string& key,
                          const std::string& otherwise);
/// Who passes requests to image servers on.
web_proxy web_proxy_of(const state_view& s);
/// Hours between looks for newer images; 0: none.
std::uint64_t update_hours(const state_view& s, project_id where);
/// Whether a client with bounds may have said where it comes from: of older images nobody has noted
/// who has.
bool is_of_bounded(const state_view& s, const image& i);
/// Whether it came with an instance and has not been used for long: who has copied an image keeps
/// it.
bool is_unused(const state_view& s, const image& i, std::uint64_t now_ms);

/// A newer version takes the place of an image, with its aliases. False: there is none.
/// @errors errc::not_found if nobody knows where it is from; errc::unavailable
result<bool> refresh_image(const context& ctx, const caller& by, const image& old,
                           node::operations::handle& h);
/// One that came with an instance by the same name from the same server, and is updated: it is as
/// good as what the server has now.
std::optional<image> kept_image(const state_view& s, project_id where, const image_origin& from,
                                bool of_machine, const std::string& architecture);
/// An instance was made of it: it is kept.
void note_use(const context& ctx, const caller& by, project_id where,
              const std::string& fingerprint);

}  // namespace muster::workflows
