#include "schemas/commands.hpp"

#include <utility>

namespace muster {

template <class None, class... Kinds>
one_of_many<None, Kinds...>::one_of_many() = default;
template <class None, class... Kinds>
template <among<Kinds...> T>
one_of_many<None, Kinds...>::one_of_many(const T& value)
    : std::variant<Kinds...>(std::in_place_type<T>, value) {}
template <class None, class... Kinds>
template <among<Kinds...> T>
// NOLINTNEXTLINE(bugprone-forwarding-reference-overload): of rvalues only
one_of_many<None, Kinds...>::one_of_many(T&& value)
    : std::variant<Kinds...>(std::in_place_type<T>, std::forward<T>(value)) {}
template <class None, class... Kinds>
one_of_many<None, Kinds...>::one_of_many(const one_of_many&) = default;
template <class None, class... Kinds>
one_of_many<None, Kinds...>::one_of_many(one_of_many&&) noexcept = default;
template <class None, class... Kinds>
auto one_of_many<None, Kinds...>::operator=(const one_of_many&) -> one_of_many& = default;
template <class None, class... Kinds>
auto one_of_many<None, Kinds...>::operator=(one_of_many&&) noexcept -> one_of_many& = default;
template <class None, class... Kinds>
one_of_many<None, Kinds...>::~one_of_many() = default;
template <class None, class... Kinds>
bool one_of_many<None, Kinds...>::operator==(const one_of_many& other) const {
  using plain = std::variant<Kinds...>;
  return static_cast<const plain&>(*this) == static_cast<const plain&>(other);
}

template struct one_of_many<void ALL_RECORDS(AS_TYPE)>;
template struct one_of_many<void ALL_COMMANDS(AS_TYPE, AS_TYPE, AS_TYPE)>;

// NOLINTBEGIN(bugprone-macro-parentheses): they are types
#define MADE_OF(whole, type)                \
  template whole::one_of_many(const type&); \
  template whole::one_of_many(type&&);
// NOLINTEND(bugprone-macro-parentheses)
#define OBJECT_OF(type, ...) MADE_OF(object, type)
#define COMMAND_OF(type, ...) MADE_OF(command_body, type)
ALL_RECORDS(OBJECT_OF)
ALL_COMMANDS(COMMAND_OF, COMMAND_OF, COMMAND_OF)

}  // namespace muster
