#include "actors/link/tls/record_batch.hpp"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <cerrno>
#include <sys/socket.h>

namespace muster::tls {

namespace {

/// Returns a BIO that appends to `to`. OpenSSL's memory BIO would clear its buffer after each use.
BIO* new_appending_bio(std::string& to) {
  static BIO_METHOD* const method = [] {
    auto* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "record batch");
    BIO_meth_set_write(made, [](BIO* bio, const char* bytes, int size) {
      static_cast<std::string*>(BIO_get_data(bio))->append(bytes, static_cast<std::size_t>(size));
      return size;
    });
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  BIO* bio = BIO_new(method);
  if (bio == nullptr) return nullptr;
  BIO_set_data(bio, &to);
  BIO_set_init(bio, 1);
  return bio;
}

/// Appends the records of `bytes` to `records`. Returns false if the TLS session has failed.
bool encrypt_records(SSL* ssl, std::string_view bytes, std::string& records) {
  BIO* const appending = new_appending_bio(records);
  if (appending == nullptr) return false;
  BIO* const socket = SSL_get_wbio(ssl);
  BIO_up_ref(socket);
  SSL_set0_wbio(ssl, appending);
  ERR_clear_error();
  for (std::size_t taken = 0;
       !bytes.empty() && SSL_write_ex(ssl, bytes.data(), bytes.size(), &taken) == 1;)
    bytes.remove_prefix(taken);
  SSL_set0_wbio(ssl, socket);
  return bytes.empty();
}

}  // namespace

long record_batch::write(ssl_st* ssl, int fd, std::string_view bytes) {
  thread_local std::string new_records;  // so that an idle stream holds no buffer
  std::string_view records = unsent_records_;
  if (!is_open()) {
    new_records.clear();
    if (!encrypt_records(ssl, bytes.substr(0, bytes_max), new_records)) {
      errno = EPIPE;
      return -1;
    }
    unreported_bytes_ = std::min(bytes.size(), bytes_max);
    records = new_records;
  }
  const auto sent =
      records.empty() ? 0 : ::send(fd, records.data(), records.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  const int error = sent < 0 ? errno : EAGAIN;
  std::string(records.substr(static_cast<std::size_t>(std::max<ssize_t>(sent, 0))))
      .swap(unsent_records_);
  if (!unsent_records_.empty()) {
    errno = error;
    return -1;
  }
  const auto written = std::min(bytes.size(), unreported_bytes_);
  unreported_bytes_ -= written;
  return static_cast<long>(written);
}

}  // namespace muster::tls
