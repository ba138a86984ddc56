#pragma once
#include "actors/workflows/images/remote/remote_image.hpp"
#include "actors/workflows/instances/creation.hpp"
#include "http/routing/api.hpp"

/// Which image a new instance is of, and where that comes from.
namespace muster::http {

/// Returns the architectures for which to resolve a remote alias, the preferred one first.
using architecture_source = std::function<result<std::vector<std::string>>()>;

/// The image that a request's "source" names; an empty one for types without one.
result<image> resolve_image(api& a, const request& r, const state_view& s,
                            const json_object& source, bool of_machine,
                            const architecture_source& wanted_architectures);
/// Whether such an instance can be made of it. @errors errc::bad_request
status check_image_type(const image& from, const instance& i);
bool names_server(const json_object& source);
/// What a source asks for, and whether whoever asks may have this machine asked.
result<workflows::image_quest> quest_of(api& a, const request& r, const json_object& source);
/// What brings the image of an instance; none: the cluster has it.
result<workflows::image_bringer> bringer_of(api& a, const request& r, const json_object& source,
                                            const instance& i);

}  // namespace muster::http
