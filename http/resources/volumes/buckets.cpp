#include "http/resources/resources.hpp"
#include "http/routing/api.hpp"

/// The routes for storage buckets. muster has no S3 server, so creating a bucket fails. Listing
/// returns an empty list, so that web UIs keep working.
namespace muster::http {

namespace {

constexpr const char* no_buckets =
    "Storage buckets are not supported: run an S3 server, such as MinIO, in an instance with a "
    "volume";

}  // namespace

void add_bucket_routes(router& routes, api& a) {
  constexpr const char* all = "/1.0/storage-pools/{pool}/buckets";
  routes.add("GET", all, a.reading([](const request& r, const captures& c, const state_view& s) {
    if (!s.find(table::storage_pool, {}, c.at("pool"))) return error(404, "Storage pool not found");
    return list_answer(r, {}, {});
  }));
  routes.add("POST", all, [](const request&, const captures&) { return error(400, no_buckets); });
}

}  // namespace muster::http
