#pragma once
#include "actors/workflows/images/image_adding.hpp"
#include "http/routing/api.hpp"

namespace muster::http {

/// Starts the operation that sends an image to the server that the request names.
/// @param open_file returns the image as the response to a download
response push_image(api& a, const request& r, const image& i,
                    const std::function<response()>& open_file);

/// What a request asks of a new image in its JSON body. @errors errc::bad_request
result<workflows::image_request> read_image_wish(const json_object& body);
/// @errors errc::not_found: a profile that the request's project does not have
status check_image_profiles(const state_view& s, const request& r,
                            const std::vector<std::string>& names);
/// Fills in what is usual. @errors errc::not_found, errc::conflict
status check_image_wish(const state_view& s, const request& r, workflows::image_request& w);

}  // namespace muster::http
