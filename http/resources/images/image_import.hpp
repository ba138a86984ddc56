#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

constexpr const char* no_pushed_images =
    "Images are not pushed from server to server: copy them with --mode=pull or --mode=relay";

/// What a request asks of a new image in its JSON body. @errors errc::bad_request
result<workflows::image_request> read_image_wish(const json_object& body);
/// @errors errc::not_found: a profile that the request's project does not have
status check_image_profiles(const state_view& s, const request& r,
                            const std::vector<std::string>& names);
/// Fills in what is usual. @errors errc::not_found, errc::conflict
status check_image_wish(const state_view& s, const request& r, workflows::image_request& w);

}  // namespace muster::http
