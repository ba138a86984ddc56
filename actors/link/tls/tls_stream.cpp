#include "actors/link/tls/tls_stream.hpp"

#include "actors/link/tls/connecting.hpp"
#include "actors/link/tls/resolver.hpp"
#include "schemas/basic/metrics.hpp"
#include "schemas/basic/text_rules.hpp"
#include "storage/threads/published.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

namespace muster::tls {

namespace {

struct free_context {
  void operator()(SSL_CTX* c) const { SSL_CTX_free(c); }
};
using context_ptr = std::shared_ptr<SSL_CTX>;

/// What follows the certificate in the same PEM is its chain.
bool use_chain(SSL_CTX* context, BIO* bio) {
  bool good = true;
  while (good) {
    X509* next = PEM_read_bio_X509(bio, nullptr, nullptr, nullptr);
    if (!next) break;
    good = SSL_CTX_add1_chain_cert(context, next) == 1;
    X509_free(next);
  }
  ERR_clear_error();  // the end of the text is one
  return good;
}

bool use_pair(SSL_CTX* context, const pem_pair& pair) {
  BIO* certificates =
      BIO_new_mem_buf(pair.certificate.data(), static_cast<int>(pair.certificate.size()));
  X509* certificate = PEM_read_bio_X509(certificates, nullptr, nullptr, nullptr);
  BIO* bio = BIO_new_mem_buf(pair.key.data(), static_cast<int>(pair.key.size()));
  EVP_PKEY* key = PEM_read_bio_PrivateKey(bio, nullptr, nullptr, nullptr);
  BIO_free(bio);
  const bool good = certificate && key && SSL_CTX_use_certificate(context, certificate) == 1 &&
                    SSL_CTX_use_PrivateKey(context, key) == 1 && use_chain(context, certificates);
  BIO_free(certificates);
  X509_free(certificate);
  EVP_PKEY_free(key);
  return good;
}

/// Any certificate is let in: who it belongs to is decided by its fingerprint afterwards.
int accept_any(int, X509_STORE_CTX*) { return 1; }

context_ptr make_context(const SSL_METHOD* method) {
  context_ptr context(SSL_CTX_new(method), free_context{});
  MUSTER_ENSURE(context != nullptr, "failed to create a TLS context");
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_mode(context.get(), SSL_MODE_ENABLE_PARTIAL_WRITE |
                                      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                      SSL_MODE_RELEASE_BUFFERS);  // of idle connections
  SSL_CTX_set_read_ahead(context.get(), 1);  // a record's head and body by one call
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, accept_any);
  return context;
}

failure system_error(errc code, const std::string& what) {
  return fail(code, what + ": " + std::strerror(errno));
}

}  // namespace

stream::stream(int fd, SSL* ssl) : fd_(fd), ssl_(ssl) {}

stream::~stream() {
  if (ssl_) {
    ERR_clear_error();
    SSL_shutdown(ssl_);
    SSL_free(ssl_);
  }
  ::close(fd_);
}

void stream::shutdown() { ::shutdown(fd_, SHUT_RDWR); }

void stream::end_writing() {
  if (!try_end_writing()) ::shutdown(fd_, SHUT_WR);
}

bool stream::try_end_writing() {
  const std::lock_guard guard(lock_);
  if (ssl_) {
    ERR_clear_error();
    if (const int code = SSL_shutdown(ssl_);
        code < 0 && SSL_get_error(ssl_, code) == SSL_ERROR_WANT_WRITE)
      return false;
  }
  ::shutdown(fd_, SHUT_WR);
  return true;
}

void stream::reset() {
  // Unlike SO_LINGER, this acts at once, although other threads still hold the descriptor.
  const sockaddr nowhere{AF_UNSPEC, {}};
  (void)!::connect(fd_, &nowhere, sizeof nowhere);
  shutdown();
}

/// The kernel reports a reset only once, to a read or a write. EPIPE follows the peer's orderly
/// close, and a unix socket loses none of the peer's bytes.
void stream::note_socket_error(int error) {
  int domain = 0;
  socklen_t size = sizeof domain;
  if (error != 0 && error != EPIPE &&
      ::getsockopt(fd_, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain != AF_UNIX)
    was_reset_ = true;
}

void stream::probe_while_silent() const {
  const int on = 1;
  const int after_s = 10;
  const int every_s = 2;
  const int times = 3;
  ::setsockopt(fd_, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
  ::setsockopt(fd_, IPPROTO_TCP, TCP_KEEPIDLE, &after_s, sizeof after_s);
  ::setsockopt(fd_, IPPROTO_TCP, TCP_KEEPINTVL, &every_s, sizeof every_s);
  ::setsockopt(fd_, IPPROTO_TCP, TCP_KEEPCNT, &times, sizeof times);
}

void stream::limit_queueing() {
  const std::lock_guard guard(lock_);
  if (!window_ && asked_name() == member_name) window_.emplace();
}

void stream::expect_bulk_data() {
  const std::lock_guard guard(lock_);
  if (!ssl_ || batch_) return;
  batch_.emplace();
  constexpr std::size_t read_buffer_bytes = 112U << 10;  // malloc would map larger blocks
  SSL_set_default_read_buffer_len(ssl_, read_buffer_bytes);
}

void stream::push_back(std::string bytes) {
  const std::lock_guard guard(lock_);
  pushed_back_.insert(0, bytes);
}

io stream::map_error(int code) {
  const int error = errno;
  if ((SSL_get_shutdown(ssl_) & SSL_RECEIVED_SHUTDOWN) != 0 &&
      SSL_get_error(ssl_, code) == SSL_ERROR_ZERO_RETURN)
    has_close_notify_ = true;
  switch (SSL_get_error(ssl_, code)) {
    case SSL_ERROR_SYSCALL:
      note_socket_error(error);
      return io::closed;
    case SSL_ERROR_WANT_READ:
      return io::wants_read;
    case SSL_ERROR_WANT_WRITE:
      return io::wants_write;
    default:
      return io::closed;
  }
}

io stream::try_handshake() {
  if (!ssl_) return io::done;
  const std::lock_guard guard(lock_);
  ERR_clear_error();
  const int r = SSL_do_handshake(ssl_);
  if (r != 1) return map_error(r);
  learn_peer();
  return io::done;
}

void stream::learn_peer() {
  X509* peer = SSL_get1_peer_certificate(ssl_);
  if (!peer) return;
  BIO* bio = BIO_new(BIO_s_mem());
  PEM_write_bio_X509(bio, peer);
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  certificate_.assign(data, static_cast<std::size_t>(size));
  BIO_free(bio);
  X509_free(peer);
  fingerprint_ = *fingerprint_of(certificate_);
}

std::string stream::asked_name() const {
  const char* name = ssl_ ? SSL_get_servername(ssl_, TLSEXT_NAMETYPE_host_name) : nullptr;
  return name ? name : "";
}

io stream::try_read(char* to, std::size_t size, std::size_t& taken) {
  taken = 0;
  const std::lock_guard guard(lock_);
  if (!pushed_back_.empty()) {
    taken = std::min(size, pushed_back_.size());
    std::memcpy(to, pushed_back_.data(), taken);
    pushed_back_.erase(0, taken);
    return io::done;
  }
  if (ssl_) {
    ERR_clear_error();
    errno = 0;
    const int r = SSL_read(ssl_, to, static_cast<int>(std::min<std::size_t>(size, 1u << 30)));
    if (r <= 0) return map_error(r);
    taken = static_cast<std::size_t>(r);
    return io::done;
  }
  const auto r = ::recv(fd_, to, size, MSG_DONTWAIT);
  if (r > 0) {
    taken = static_cast<std::size_t>(r);
    return io::done;
  }
  if (r < 0 && (errno == EAGAIN || errno == EINTR)) return io::wants_read;
  if (r < 0) note_socket_error(errno);
  return io::closed;
}

io stream::try_write(const char* from, std::size_t size, std::size_t& given) {
  given = 0;
  if (size == 0) return io::done;
  const std::lock_guard guard(lock_);
  const bool is_batched = batch_ && (batch_->is_open() || size > record_batch::record_bytes);
  io outcome = io::done;
  if (ssl_ && !is_batched) {
    ERR_clear_error();
    errno = 0;
    const int r = SSL_write(ssl_, from, static_cast<int>(std::min<std::size_t>(size, 1u << 30)));
    if (r <= 0) outcome = map_error(r);
    given = static_cast<std::size_t>(std::max(r, 0));
  } else {
    const long r = is_batched ? batch_->write(ssl_, fd_, {from, size})
                              : ::send(fd_, from, size, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (r < 0) outcome = errno == EAGAIN || errno == EINTR ? io::wants_write : io::closed;
    if (outcome == io::closed) note_socket_error(errno);
    given = static_cast<std::size_t>(std::max(r, 0L));
  }
  if (window_) window_->after_write(fd_, given, outcome == io::wants_write);
  return outcome;
}

bool stream::has_pending() {
  const std::lock_guard guard(lock_);
  return !pushed_back_.empty() || (ssl_ && SSL_has_pending(ssl_) == 1);
}

bool stream::wait(io what, clock::time_point deadline) const {
  for (;;) {
    const auto left =
        std::chrono::duration_cast<std::chrono::milliseconds>(deadline - clock::now()).count();
    if (left <= 0) return false;
    pollfd p{fd_, static_cast<short>(what == io::wants_write ? POLLOUT : POLLIN), 0};
    const int r = ::poll(&p, 1, static_cast<int>(std::min<long long>(left + 1, 60'000)));
    if (r > 0) return true;
    if (r < 0 && errno != EINTR) return false;
  }
}

status stream::handshake(clock::time_point deadline) {
  for (;;) {
    const io got = try_handshake();
    if (got == io::done) return ok();
    if (got == io::closed) return fail(errc::unavailable, "the TLS handshake failed");
    if (!wait(got, deadline)) return fail(errc::timed_out, "the TLS handshake timed out");
  }
}

result<std::size_t> stream::read(char* to, std::size_t size, clock::time_point deadline) {
  for (;;) {
    std::size_t taken = 0;
    const io got = try_read(to, size, taken);
    if (got == io::done) return taken;
    if (got == io::closed) return std::size_t{0};
    if (!wait(got, deadline)) return fail(errc::timed_out, "timed out waiting for a response");
  }
}

status stream::write_all(std::string_view bytes, clock::time_point deadline) {
  const std::lock_guard whole(write_lock_);
  while (!bytes.empty()) {
    std::size_t given = 0;
    const io got = try_write(bytes.data(), bytes.size(), given);
    bytes.remove_prefix(given);
    if (got == io::done) continue;
    if (got == io::closed) return fail(errc::unavailable, "the connection was closed");
    if (!wait(got, deadline)) return fail(errc::timed_out, "timed out sending data to the peer");
  }
  return ok();
}

struct server_contexts::impl {
  storage::published<SSL_CTX> clients;
  storage::published<SSL_CTX> members;
  struct public_names {
    context_ptr context;
    std::vector<std::string> excluded;
  };
  storage::published<const public_names> for_public;

  void choose_public(SSL* ssl, const char* name) const {
    const auto now = for_public.load();
    if (!now || std::ranges::count(now->excluded, text_rules::lower(name)) != 0) return;
    if (X509_check_host(SSL_CTX_get0_certificate(now->context.get()), name, 0, 0, nullptr) == 1)
      SSL_set_SSL_CTX(ssl, now->context.get());
  }

  static int choose(SSL* ssl, int*, void* self) {
    const char* name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    if (!name) return SSL_TLSEXT_ERR_OK;
    const auto* all = static_cast<const impl*>(self);
    if (std::strcmp(name, member_name) != 0) {
      all->choose_public(ssl, name);
      return SSL_TLSEXT_ERR_OK;
    }
    SSL_set_SSL_CTX(ssl, all->members.load().get());
    SSL_set_min_proto_version(ssl, TLS1_3_VERSION);
    SSL_set_num_tickets(ssl,
                        0);  // members resume no sessions, and each ticket parses a certificate
    return SSL_TLSEXT_ERR_OK;
  }
};

server_contexts::server_contexts() : impl_(std::make_unique<impl>()) {}
server_contexts::~server_contexts() = default;

status server_contexts::set(const pem_pair& for_clients, const pem_pair& own) {
  auto clients = make_context(TLS_server_method());
  auto members = make_context(TLS_server_method());
  if (!use_pair(clients.get(), for_clients) || !use_pair(members.get(), own))
    return fail(errc::corrupt, "a certificate cannot be used");
  for (const auto& context : {clients, members})  // resumption with a client certificate needs it
    SSL_CTX_set_session_id_context(context.get(), reinterpret_cast<const unsigned char*>("muster"),
                                   6);
  SSL_CTX_set_tlsext_servername_callback(clients.get(), &impl::choose);
  SSL_CTX_set_tlsext_servername_arg(clients.get(), impl_.get());
  // Publish the members' context first, because a handshake may switch to that context.
  impl_->members.exchange(std::move(members));
  impl_->clients.exchange(std::move(clients));
  return ok();
}

status server_contexts::set_public(const pem_pair& pair, std::vector<std::string> excluded) {
  if (pair.certificate.empty()) {
    impl_->for_public.exchange(nullptr);
    return ok();
  }
  auto context = make_context(TLS_server_method());
  if (!use_pair(context.get(), pair))
    return fail(errc::corrupt, "the certificate or its key is invalid");
  SSL_CTX_set_session_id_context(context.get(), reinterpret_cast<const unsigned char*>("muster"),
                                 6);
  impl_->for_public.publish({std::move(context), std::move(excluded)});
  return ok();
}

SSL* server_contexts::make_ssl(int fd) const {
  SSL* ssl = SSL_new(impl_->clients.load().get());
  SSL_set_fd(ssl, fd);
  SSL_set_accept_state(ssl);
  return ssl;
}

std::pair<std::string, std::string> split_address(const std::string& host_port) {
  constexpr const char* default_port = "8443";
  if (host_port.starts_with('[')) {
    const auto end = host_port.find(']');
    if (end == std::string::npos) return {host_port, default_port};
    const bool has_port = end + 1 < host_port.size() && host_port[end + 1] == ':';
    return {host_port.substr(1, end - 1), has_port ? host_port.substr(end + 2) : default_port};
  }
  const auto colon = host_port.rfind(':');
  if (colon == std::string::npos || host_port.find(':') != colon) return {host_port, default_port};
  return {host_port.substr(0, colon), host_port.substr(colon + 1)};
}

std::string canonical_address(const std::string& host_port) {
  const auto [host, port] = split_address(host_port);
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + port;
}

namespace {

std::string_view bytes_of(const sockaddr* a) {
  if (a->sa_family == AF_INET)
    return {reinterpret_cast<const char*>(&reinterpret_cast<const sockaddr_in*>(a)->sin_addr), 4};
  return {reinterpret_cast<const char*>(&reinterpret_cast<const sockaddr_in6*>(a)->sin6_addr), 16};
}

/// An interface of this machine has the address.
bool is_own(const sockaddr* to) {
  ifaddrs* first = nullptr;
  if (::getifaddrs(&first) != 0) return true;
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> all(first, ::freeifaddrs);
  for (const auto* one = first; one; one = one->ifa_next)
    if (one->ifa_addr && one->ifa_addr->sa_family == to->sa_family &&
        bytes_of(one->ifa_addr) == bytes_of(to))
      return true;
  return false;
}

/// This machine, or what answers on its links without a name: also the data of a cloud's machine.
bool is_near(const sockaddr* to) {
  if (to->sa_family == AF_INET) {
    const auto a = ntohl(reinterpret_cast<const sockaddr_in*>(to)->sin_addr.s_addr);
    return a >> 24 == 127 || a >> 24 == 0 || a >> 16 == 0xa9fe || is_own(to);
  }
  if (to->sa_family != AF_INET6) return true;
  const auto& a = reinterpret_cast<const sockaddr_in6*>(to)->sin6_addr;
  if (IN6_IS_ADDR_V4MAPPED(&a)) {
    sockaddr_in inner{};
    inner.sin_family = AF_INET;
    std::memcpy(&inner.sin_addr, a.s6_addr + 12, 4);
    return is_near(reinterpret_cast<const sockaddr*>(&inner));
  }
  return IN6_IS_ADDR_LOOPBACK(&a) || IN6_IS_ADDR_UNSPECIFIED(&a) || IN6_IS_ADDR_LINKLOCAL(&a) ||
         is_own(to);
}

result<int> connect_any(const std::string& host_port, clock::time_point deadline, bool only_far) {
  const auto found = addresses_of(host_port, deadline);
  if (!found) return found.error();
  std::vector<const addrinfo*> allowed;
  for (const addrinfo* a = found->get(); a; a = a->ai_next)
    if (!only_far || !is_near(a->ai_addr)) allowed.push_back(a);
  return connect_to_first(allowed, host_port, deadline);
}

/// The peer must show a certificate for this host that the system trusts.
void ask_authority(SSL_CTX* context, SSL* ssl, const std::string& host) {
  SSL_CTX_set_default_verify_paths(context);
  SSL_set_tlsext_host_name(ssl, host.c_str());
  auto* how = SSL_get0_param(ssl);
  if (X509_VERIFY_PARAM_set1_ip_asc(how, host.c_str()) != 1)
    X509_VERIFY_PARAM_set1_host(how, host.c_str(), host.size());
}

/// Names that only the proxy knows are far.
bool leads_near(const std::string& host_port, clock::time_point deadline) {
  const auto found = addresses_of(host_port, deadline);
  for (const addrinfo* a = found ? found->get() : nullptr; a; a = a->ai_next)
    if (is_near(a->ai_addr)) return true;
  return false;
}

/// From then on all that is written comes to the other side. It says nothing before it is asked.
status ask_to_connect(stream& on, const dial_options& with) {
  constexpr std::size_t answer_bytes_max = 8192;
  const auto to = canonical_address(with.host_port);
  auto ask = "CONNECT " + to + " HTTP/1.1\r\nHost: " + to + "\r\n";
  if (!with.by->credentials.empty())
    ask += "Proxy-Authorization: Basic " + with.by->credentials + "\r\n";
  if (auto sent = on.write_all(ask + "\r\n", with.deadline); !sent) return sent;
  std::string answer;
  char part[1024];
  while (answer.find("\r\n\r\n") == std::string::npos && answer.size() < answer_bytes_max) {
    const auto n = on.read(part, sizeof part, with.deadline);
    if (!n || *n == 0)
      return fail(errc::unavailable, "the proxy " + with.by->host_port + " does not respond");
    answer.append(part, *n);
  }
  if (answer.starts_with("HTTP/1.") && answer.substr(8, 4) == " 200") return ok();
  return fail(errc::unavailable,
              "the proxy " + with.by->host_port + " refused to connect to " + to);
}

result<std::shared_ptr<stream>> reach(const dial_options& with) {
  if (with.by && with.only_far && leads_near(with.host_port, with.deadline))
    return fail(errc::unavailable, "cannot connect to " + with.host_port);
  const auto fd =
      with.by ? connect_any(with.by->host_port, with.deadline, false)
              : connect_any(with.host_port, with.reached_by.value_or(with.deadline), with.only_far);
  if (!fd) return fd.error();
  auto made = std::make_shared<stream>(*fd, nullptr);
  if (with.by)
    if (auto passed = ask_to_connect(*made, with); !passed) return passed.error();
  return made;
}

/// Making one and reading the key costs as much as a handshake: the last one is used again. Null:
/// the own certificate cannot be used.
context_ptr context_for(const dial_options& with) {
  const auto make = [&] {
    auto made = make_context(TLS_client_method());
    return with.own && !use_pair(made.get(), *with.own) ? nullptr : made;
  };
  if (with.by_authority || !with.own) return make();
  struct kept {
    pem_pair own;
    context_ptr context;
  };
  static auto& last =
      *new storage::published<const kept>;  // threads may dial while the process ends
  if (const auto known = last.load(); known && known->context &&
                                      known->own.certificate == with.own->certificate &&
                                      known->own.key == with.own->key)
    return known->context;
  auto made = make();
  last.publish({*with.own, made});
  return made;
}

}  // namespace

result<std::shared_ptr<stream>> dial(const dial_options& with) {
  const auto context = context_for(with);
  if (!context) return fail(errc::corrupt, "the local certificate cannot be used");
  const auto connected = reach(with);
  if (!connected) return connected.error();
  const auto& made = *connected;
  if (with.by_authority) SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL* ssl = SSL_new(context.get());
  SSL_set_fd(ssl, made->fd());
  SSL_set_connect_state(ssl);
  if (with.by_authority) ask_authority(context.get(), ssl, split_address(with.host_port).first);
  if (!with.server_name.empty()) SSL_set_tlsext_host_name(ssl, with.server_name.c_str());
  if (with.server_name == member_name)
    counts().member_handshakes.fetch_add(1, std::memory_order_relaxed);
  made->begin_tls(ssl);
  const std::stop_callback cut_off(with.stop, [&] { made->shutdown(); });
  auto shaken = made->handshake(with.deadline);
  if (const auto why = SSL_get_verify_result(ssl); with.by_authority && !shaken && why != X509_V_OK)
    return fail(errc::forbidden, std::string("the server's certificate is not trusted: ") +
                                     X509_verify_cert_error_string(why));
  if (!shaken) return fail(shaken.error().code, with.host_port + ": " + shaken.error().detail);
  if (!with.pinned_fingerprint.empty() && made->fingerprint() != with.pinned_fingerprint)
    return fail(errc::forbidden,
                with.host_port + " presented a different certificate than expected");
  return made;
}

result<std::shared_ptr<stream>> dial_unix(const std::string& path, clock::time_point deadline) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof address.sun_path) return fail(errc::bad_request, path + " is too long");
  std::memcpy(address.sun_path, path.c_str(), path.size());
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  (void)deadline;  // a unix socket connects at once or not at all
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    auto why = system_error(errc::unavailable, "cannot connect to " + path);
    ::close(fd);
    return why;
  }
  return std::make_shared<stream>(fd, nullptr);
}

}  // namespace muster::tls
