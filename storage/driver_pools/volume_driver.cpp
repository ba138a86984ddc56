#include "storage/driver_pools/volume_driver.hpp"

namespace muster::storage {

namespace {

failure unsupported_by(const volume_driver& driver, const char* what) {
  return fail(errc::refused, "the storage driver " + std::string(driver.facts().name) +
                                 " does not support " + what);
}

}  // namespace

status volume_driver::set_limit(const volume_pool&, const volume_id&, std::uint64_t,
                                const string_map&) const {
  return unsupported_by(*this, "size limits");
}
status volume_driver::configure(const mounted_volume&) const { return ok(); }
status volume_driver::copy(const volume_pool&, const volume_id&, const volume_id&) const {
  return unsupported_by(*this, "full copies");
}

status volume_driver::grow(const mounted_volume&) const {
  return unsupported_by(*this, "growing volumes");
}
result<std::string> volume_driver::capture(const volume_pool&, const volume_id&,
                                           const volume_id&) const {
  return unsupported_by(*this, "replicas");
}
status volume_driver::flush(const volume_pool&) const { return ok(); }
result<bool> volume_driver::has_changed(const volume_pool&, const volume_id&,
                                        const volume_id&) const {
  return unsupported_by(*this, "replicas");
}
result<std::uint64_t> volume_driver::size_of(const volume_pool&, const volume_id&) const {
  return unsupported_by(*this, "replicas");
}
result<std::vector<std::string>> volume_driver::history(const volume_pool&,
                                                        const volume_id&) const {
  return unsupported_by(*this, "replicas");
}
status volume_driver::send(const volume_pool&, const std::string&, const checkpoint_stream&) const {
  return unsupported_by(*this, "replicas");
}
status volume_driver::receive(const volume_pool&, const volume_id&,
                              const checkpoint_stream&) const {
  return unsupported_by(*this, "replicas");
}
result<std::string> volume_driver::resume_token(const volume_pool&, const volume_id&) const {
  return unsupported_by(*this, "resuming a transfer");
}

}  // namespace muster::storage
