#pragma once
#include "actors/link/web/web_client.hpp"
#include "http/resources/resources.hpp"

/// Uploads a backup to an S3 bucket while the backup is being created.
namespace muster::http {

struct s3_target {
  std::string object_url;
  std::string region;
  web::client_options client;
};

/// Parses the field `target` of a request for a backup. Returns nothing if the request has no
/// target.
result<std::optional<s3_target>> parse_s3_target(api& a, const request& r, const json_object& body);
/// Stores what `produce` writes. After a failure, the bucket is unchanged.
status upload_to_s3(const s3_target& target,
                    const std::function<status(const part_sink&)>& produce);

}  // namespace muster::http
