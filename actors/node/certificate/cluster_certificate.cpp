#include "actors/node/node.hpp"
#include "schemas/basic/fault_point.hpp"

#include <filesystem>

/// This server's files of the cluster certificate.
namespace muster::node {

namespace {

constexpr const char* next_name = "cluster.next";

constexpr std::size_t pair_bytes_max = 256u << 10;

}  // namespace

result<tls::pem_pair> unpack_pair(std::string_view bytes) {
  const auto zero = bytes.find('\0');
  if (zero == std::string_view::npos || bytes.size() > pair_bytes_max)
    return fail(errc::bad_request, "the certificate is damaged");
  tls::pem_pair pair{std::string(bytes.substr(zero + 1)), std::string(bytes.substr(0, zero))};
  if (!tls::is_pair(pair))
    return fail(errc::bad_request, "The private key does not belong to the certificate");
  return pair;
}

status node::stage_certificate(const tls::pem_pair& next) const {
  return tls::store(with_.data_dir, next_name, next);
}

void node::drop_staged_certificate() const {
  std::error_code ignored;
  for (const char* end : {".key", ".crt"})
    std::filesystem::remove(with_.data_dir + "/" + next_name + end, ignored);
}

/// Activates the certificate that the cluster state names, if its key is on this server. Otherwise
/// the membership actor fetches the key.
void node::follow_certificate() {
  const auto c = local_view()->only<cluster>();
  if (!c || !c->enabled || c->certificate.empty()) return;
  const auto shown = shown_pair();
  if (shown.certificate == c->certificate) return;
  tls::pem_pair wanted{c->certificate, shown.key};
  if (const auto here = tls::load(with_.data_dir, "cluster");
      here && here->certificate == c->certificate)
    wanted = *here;
  else if (const auto next = tls::load(with_.data_dir, next_name);
           next && next->certificate == c->certificate)
    wanted = *next;
  if (tls::is_pair(wanted)) show_certificate(wanted);
}

void node::show_certificate(const tls::pem_pair& pair) {
  auto done = tls::store(with_.data_dir, "cluster", pair);
  fault_point("certificate.before_drop");
  if (done) done = load_certificates();
  if (!done)
    return with_.log("Failed to activate the new cluster certificate: " + done.error().detail);
  drop_staged_certificate();
}

/// A crash came between key and certificate of the pair that is shown.
result<tls::pem_pair> node::load_shown() const {
  auto pair = tls::load(with_.data_dir, "cluster");
  if (pair || pair.error().code != errc::corrupt) return pair;
  auto next = tls::load(with_.data_dir, next_name);
  if (!next) return pair;
  if (auto stored = tls::store(with_.data_dir, "cluster", *next); !stored) return stored.error();
  return next;
}

}  // namespace muster::node
