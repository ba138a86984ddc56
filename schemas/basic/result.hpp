#pragma once
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

namespace muster {

/// Why something was not done. Closed: each code has one HTTP status (http/envelope.cpp).
enum class errc : unsigned char {
  bad_request,      ///< the input is wrong; the same input is refused again. 400
  forbidden,        ///< the caller may not. 403
  not_found,        ///< 404
  conflict,         ///< name taken, object in use. 409
  changed,          ///< If-Match names an older version. 412
  too_large,        ///< a bound of limits.hpp. 413
  not_implemented,  ///< known route, unknown method. 501
  refused,          ///< Incus answers its plain errors with 500; the text says the reason. 500
  busy,             ///< a queue is full; nothing was done, safe to repeat. 503
  not_leader,       ///< nothing was done, safe to repeat at the leader. 503
  no_quorum,        ///< refused before replication; nothing was done, safe to repeat. 503
  unavailable,      ///< a member or service is away; nothing was done. 503
  unknown_outcome,  ///< sent, answer lost: it may have happened. Never told as "failed". 504
  timed_out,        ///< a read or wait ended at its deadline; nothing was changed. 504
  corrupt,  ///< checksum or bounds failed on disk or wire. Never retry; stop the member. 500
  last = corrupt,
};

/// Why an operation failed; `detail` is for people, `code` for programs.
struct failure {
  errc code = errc::refused;
  std::string detail;
  bool operator==(const failure&) const = default;
};

/// Throws std::logic_error. Called when code reads the value of a failure, or the reverse.
[[noreturn]] void throw_bad_result_access(const failure* held);

void add_context(failure& to, std::string_view what);
void log_ignored_error(const failure& ignored, std::string_view reason);
void log_unhandled_error(const failure& unhandled, std::string_view what);

/// A value or a failure. Unlike std::expected, a result checks every access. Nearly every function
/// returns a result, and a plain union compiles much faster than std::variant.
template <class T>
class [[nodiscard]] result {
public:
  result(T v) : value_(std::move(v)), is_ok_(true) {}
  result(failure e) : error_(std::move(e)), is_ok_(false) {}
  result(const result& other)
    requires std::is_copy_constructible_v<T>
      : is_ok_(other.is_ok_) {
    if (is_ok_)
      ::new (&value_) T(other.value_);
    else
      ::new (&error_) failure(other.error_);
  }
  result(result&& other) noexcept { move_from(other); }
  /// `other` is a copy, so it may have been made from a part of this result.
  result& operator=(result other) noexcept {
    destroy();
    move_from(other);
    return *this;
  }
  ~result() { destroy(); }

  [[nodiscard]] bool ok() const noexcept { return is_ok_; }
  explicit operator bool() const noexcept { return is_ok_; }
  [[nodiscard]] const T& value() const& {
    if (!is_ok_) throw_bad_result_access(&error_);
    return value_;
  }
  [[nodiscard]] T& value() & {
    if (!is_ok_) throw_bad_result_access(&error_);
    return value_;
  }
  [[nodiscard]] T&& value() && { return std::move(value()); }
  const T& operator*() const& { return value(); }
  T& operator*() & { return value(); }
  T&& operator*() && { return std::move(value()); }
  const T* operator->() const { return &value(); }
  T* operator->() { return &value(); }
  [[nodiscard]] const failure& error() const& {
    if (is_ok_) throw_bad_result_access(nullptr);
    return error_;
  }
  [[nodiscard]] failure&& error() && {
    if (is_ok_) throw_bad_result_access(nullptr);
    return std::move(error_);
  }
  /// Returns this result. The message of a failure then begins with `what` and a colon.
  /// @param what says what has failed, and on which object
  [[nodiscard]] result context(std::string_view what) const& { return result(*this).context(what); }
  [[nodiscard]] result context(std::string_view what) && {
    if (!is_ok_) add_context(error_, what);
    return std::move(*this);
  }

private:
  void move_from(result& other) noexcept {
    is_ok_ = other.is_ok_;
    if (is_ok_)
      ::new (&value_) T(std::move(other.value_));
    else
      ::new (&error_) failure(std::move(other.error_));
  }
  void destroy() noexcept {
    if (is_ok_)
      value_.~T();
    else
      error_.~failure();
  }

  union {
    T value_;
    failure error_;
  };
  bool is_ok_;
};

struct unit {
  bool operator==(const unit&) const = default;
};
using status = result<unit>;
inline status ok() { return unit{}; }

inline failure fail(errc code, std::string detail) { return failure{code, std::move(detail)}; }

/// Discards a result whose failure needs no action, and logs the failure at the level "debug".
/// @param reason why the failure may be ignored, such as "the next pass tries again"
template <class T>
void ignore_error(const result<T>& outcome, std::string_view reason) {
  if (!outcome) log_ignored_error(outcome.error(), reason);
}

/// Logs a failure as a warning. Use it where nothing repeats the work and the failure cannot be
/// returned, as in a rollback whose caller gets the first error.
/// @param what says what has failed, and on which object
template <class T>
void warn_on_error(const result<T>& outcome, std::string_view what) {
  if (!outcome) log_unhandled_error(outcome.error(), what);
}

/// Stops the member when an invariant is broken. On in release: a corrupt member must not answer.
/// Prints `what` with file and line, then aborts.
[[noreturn]] void broken(std::string_view what, const char* file, int line);

}  // namespace muster

/// Returns from the enclosing function if the result is a failure:
///   MUSTER_TRY(grow_root(files, bytes).context("Failed to enlarge the root disk"));
#define MUSTER_TRY(...) MUSTER_TRY_AT(__LINE__, __VA_ARGS__)
#define MUSTER_TRY_AT(line, ...) MUSTER_TRY_AS(line, __VA_ARGS__)
#define MUSTER_TRY_AS(line, ...)                                                              \
  do {                                                                                        \
    if (const auto& tried_##line = (__VA_ARGS__); !tried_##line) return tried_##line.error(); \
  } while (false)

#define MUSTER_ENSURE(condition, what)                            \
  do {                                                            \
    if (!(condition)) ::muster::broken(what, __FILE__, __LINE__); \
  } while (false)
