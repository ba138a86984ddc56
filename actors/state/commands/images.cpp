#include "actors/state/handlers.hpp"
#include "actors/state/restrictions/image_usage.hpp"

#include <algorithm>

namespace muster::state {

namespace {

/// Records the size of the deleted image that the instance `b.key` is based on.
outcome record_base_size(transaction& tx, const locate_image& b) {
  const auto i = tx.row<instance>(b.key.project, b.key.id);
  auto p = tx.row<project>({}, {b.key.project.value});
  if (!i || !p || !has_unmeasured_image(tx, *i)) return done(b.key.id);
  p->deleted_images.push_back({i->image_fingerprint, b.unpacked_bytes});
  tx.put(*std::move(p));
  return done(b.key.id);
}

}  // namespace

outcome handle(transaction& tx, const requestor&, const locate_image& b) {
  if (b.key.where == table::instance && b.unpacked_bytes != 0) return record_base_size(tx, b);
  if (b.key.where != table::image) return refuse(errc::not_found, "Image not found");
  auto row = tx.row<image>(b.key.project, b.key.id);
  if (!row) return refuse(errc::not_found, "Image not found");
  if (b.unpacked_bytes != 0) {  // a measurement says nothing about the current locations
    row->unpacked_bytes = b.unpacked_bytes;
    tx.put(*row);
    return done(row->head.id);
  }
  auto& at = row->locations;
  const auto place = std::lower_bound(at.begin(), at.end(), b.where);
  const bool held = place != at.end() && *place == b.where;
  if (b.present == held) return done(row->head.id);
  if (b.present)
    at.insert(place, b.where);
  else
    at.erase(place);
  tx.put(*row);
  return done(row->head.id);
}

}  // namespace muster::state
