#pragma once
#include "http/resources/resources.hpp"

/// The volumes of type image. As in Incus, a dir pool has none.
namespace muster::http {

/// Appends the image volumes of the members that the request asks for.
/// @param is_local_only the caller has the lists of the other members
void list_image_volumes(api& a, const request& r, const state_view& s, bool is_local_only,
                        std::vector<std::string>& urls, std::vector<std::string>& objects);
/// Answers a GET or DELETE request for one image volume.
response serve_image_volume(api& a, const request& r);

}  // namespace muster::http
