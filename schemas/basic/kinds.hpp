#pragma once
#include <cstddef>
#include <type_traits>
#include <variant>

namespace muster {

/// Builds a variant from the entries of a list macro: `variant_of<void LIST(AS_TYPE)>`.
#define AS_TYPE(type, ...) , type
template <class None, class... Types>
using variant_of = std::variant<Types...>;

template <class T, class... Kinds>
concept among = (std::is_same_v<T, Kinds> || ...);

/// A large variant that nearly every source file copies or moves. Its copy and move operations are
/// compiled once, in schemas/kinds.cpp; otherwise they take much of each file's compile time.
template <class None, class... Kinds>
struct one_of_many : std::variant<Kinds...> {
  one_of_many();
  template <among<Kinds...> T>
  one_of_many(const T& value);
  template <among<Kinds...> T>
  one_of_many(T&& value);  // NOLINT(bugprone-forwarding-reference-overload): of rvalues only
  one_of_many(const one_of_many& other);
  one_of_many(one_of_many&& other) noexcept;
  one_of_many& operator=(const one_of_many& other);
  one_of_many& operator=(one_of_many&& other) noexcept;
  ~one_of_many();
  bool operator==(const one_of_many& other) const;
};

}  // namespace muster

template <class None, class... Kinds>
struct std::variant_size<muster::one_of_many<None, Kinds...>>
    : std::variant_size<std::variant<Kinds...>> {};
template <std::size_t I, class None, class... Kinds>
struct std::variant_alternative<I, muster::one_of_many<None, Kinds...>>
    : std::variant_alternative<I, std::variant<Kinds...>> {};
