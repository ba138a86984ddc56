#include "actors/pools/pool_driver.hpp"
#include "actors/pools/pool_places.hpp"
#include "storage/owners/pool_mark.hpp"

#include <filesystem>

namespace muster::keeper {

namespace fs = std::filesystem;

namespace {

status check_dir_source(const pool_request& w) {
  const auto place = pool_place(w.data_dir, w.name);
  const auto source = source_of(w, place);
  if (source == place) return ok();
  std::error_code failed;
  if (!source.starts_with('/'))
    return fail(errc::refused, "Source path \"" + source + "\" must be absolute");
  if (!fs::is_directory(source, failed))
    return fail(errc::refused,
                "Source path \"" + source +
                    (fs::exists(source, failed) ? "\" isn't a directory" : "\" doesn't exist"));
  return ok();
}

result<string_map> make_dir_pool(const pool_request& w) {
  const auto place = pool_place(w.data_dir, w.name);
  const auto source = source_of(w, place);
  std::error_code failed;
  if (source != place) {
    if (auto good = check_dir_source(w); !good) return good.error();
    if (auto claimed = claim_pool(w, source, false); !claimed) return claimed.error();
    if (auto linked = link_place(place, source); !linked) return linked.error();
  } else {
    fs::create_directories(place, failed);
    if (failed) return fail(errc::refused, "cannot create " + place + ": " + failed.message());
    if (auto claimed = claim_pool(w, place, true); !claimed) return claimed.error();
  }
  return string_map{{"source", source}};
}

status remove_dir_pool(const pool_request& w) {
  const auto place = pool_place(w.data_dir, w.name);
  const auto other = shares_with(w, place);
  if (!other.empty() && !is_apart(place))
    return fail(errc::refused, place + " is also the directory of the storage pool \"" + other +
                                   "\": delete that pool first");
  // Of a folder that is another's, or whose disk is away, only the link goes.
  const bool is_own = storage::is_own_pool(w.data_dir, w.name) || !is_apart(place);
  if (other.empty() && is_own) {
    MUSTER_TRY(empty_pool(w.data_dir, place));
    storage::remove_pool_mark(place);
  }
  std::error_code failed;
  fs::remove(place, failed);
  if (failed) return fail(errc::refused, "cannot remove " + place + ": " + failed.message());
  return ok();
}

}  // namespace

pool_driver dir_driver() {
  pool_driver d;
  d.name = "dir";
  d.keys = {{"source", absolute_path, effect::acts, secrecy::harmless, tenant_access::denied,
             "Host directory that holds the pool"}};
  d.chosen = {"source"};
  d.check_source = check_dir_source;
  d.make = make_dir_pool;
  d.remove = remove_dir_pool;
  return d;
}

}  // namespace muster::keeper
