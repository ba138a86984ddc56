#include "http/identity/client_authority.hpp"

#include "storage/data_layout.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <unistd.h>

namespace muster::http {

namespace {

std::shared_ptr<X509> parse_client_certificate(const std::string& pem) {
  const std::shared_ptr<BIO> text(BIO_new_mem_buf(pem.c_str(), -1), BIO_free);
  return {PEM_read_bio_X509(text.get(), nullptr, nullptr, nullptr), X509_free};
}

X509* issuer_in_store(X509* subject, X509_STORE* store) {
  const auto* all = X509_STORE_get0_objects(store);
  for (int n = 0; n < sk_X509_OBJECT_num(all); ++n)
    if (auto* issuer = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, n));
        issuer && issuer != subject && X509_check_issued(issuer, subject) == X509_V_OK)
      return issuer;
  return nullptr;
}

bool is_signed_by_authority(X509_CRL* list, X509_STORE* store) {
  const auto* all = X509_STORE_get0_objects(store);
  for (int n = 0; n < sk_X509_OBJECT_num(all); ++n)
    if (const auto* signer = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(all, n));
        signer && X509_CRL_verify(list, X509_get0_pubkey(signer)) == 1)
      return true;
  return false;
}

}  // namespace

client_authority::client_authority(const std::string& data_dir) {
  const auto path = data_dir + paths::client_authority;
  if (::access(path.c_str(), F_OK) != 0) return;
  store_.reset(X509_STORE_new(), X509_STORE_free);
  X509_STORE_set_flags(store_.get(), X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_set_purpose(store_.get(), X509_PURPOSE_SSL_CLIENT);
  loaded_ =
      X509_STORE_load_file(store_.get(), path.c_str()) == 1
          ? load_revocation_lists(data_dir + paths::revocation_list)
          : fail(
                errc::bad_request,
                "server.ca has no certificate in PEM format: correct the file and restart musterd");
  sk_X509_OBJECT_sort(
      X509_STORE_get0_objects(store_.get()));  // otherwise the first lookup sorts while others read
  ERR_clear_error();
}

status client_authority::load_revocation_lists(const std::string& path) {
  if (::access(path.c_str(), F_OK) != 0) return ok();
  if (const std::shared_ptr<BIO> file(BIO_new_file(path.c_str(), "r"), BIO_free); file) {
    while (auto* list = PEM_read_bio_X509_CRL(file.get(), nullptr, nullptr, nullptr))
      revocation_lists_.emplace_back(list, X509_CRL_free);
    if (revocation_lists_.empty() && BIO_reset(file.get()) == 0)
      if (auto* list = d2i_X509_CRL_bio(file.get(), nullptr))
        revocation_lists_.emplace_back(list, X509_CRL_free);
  }
  bool is_valid = !revocation_lists_.empty();
  for (const auto& list : revocation_lists_)
    is_valid = is_valid && is_signed_by_authority(list.get(), store_.get());
  if (is_valid) return ok();
  return fail(errc::bad_request,
              "ca.crl is not a revocation list that server.ca has signed: correct the file and "
              "restart musterd");
}

client_authority::verdict client_authority::verify(const std::string& pem) const {
  if (!store_ || pem.empty()) return verdict::foreign;
  if (!loaded_) return verdict::revoked;
  if (recently_verified_.get(pem)) return verdict::issued;
  const auto client = parse_client_certificate(pem);
  // Verification stops at the first CA in the store, so follow the issuers here.
  constexpr int depth_max = 10;
  auto* link = client.get();
  for (int depth = 0; link && depth < depth_max;
       ++depth, link = issuer_in_store(link, store_.get()))
    for (const auto& list : revocation_lists_)
      if (X509_CRL_get0_by_cert(list.get(), nullptr, link) == 1) return verdict::revoked;
  const std::shared_ptr<X509_STORE_CTX> check(X509_STORE_CTX_new(), X509_STORE_CTX_free);
  const bool is_issued =
      client && X509_STORE_CTX_init(check.get(), store_.get(), client.get(), nullptr) == 1 &&
      X509_verify_cert(check.get()) == 1;
  ERR_clear_error();
  if (is_issued) recently_verified_.put(pem, true);
  return is_issued ? verdict::issued : verdict::foreign;
}

status client_authority::check_addition(const std::string& pem) const {
  if (!store_ || !loaded_) return loaded_;
  const auto found = verify(pem);
  if (found == verdict::issued) return ok();
  return fail(errc::bad_request,
              std::string("Cannot trust the certificate: ") +
                  (found == verdict::revoked
                       ? "ca.crl revokes it"
                       : "it is not a valid client certificate of the CA in server.ca") +
                  ". Ask the CA for a new certificate");
}

std::string client_authority::public_key_of(const std::string& pem) const {
  if (auto known = public_keys_.find(pem)) return *std::move(known);
  const auto parsed = parse_client_certificate(pem);
  const auto* bits = parsed ? X509_get0_pubkey_bitstr(parsed.get()) : nullptr;
  std::string key;
  if (bits) key.assign(bits->data, bits->data + bits->length);
  public_keys_.put(pem, key);
  return key;
}

}  // namespace muster::http
