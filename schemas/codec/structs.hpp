#pragma once
#include "schemas/codec/fields.hpp"

/// Generates the conversion of a struct from a list of its fields in declaration order, each as
/// `(member, CapnpName)`. A list that omits a field does not compile. The macros are used in the
/// namespace `muster::codec::detail`.
#define MUSTER_STRUCT(type, ...)                                                  \
  template <>                                                                     \
  struct fields<type> {                                                           \
    __VA_OPT__(static void check(const type& row) {                               \
      [[maybe_unused]] const auto& [MUSTER_EACH(MUSTER_NAME, __VA_ARGS__)] = row; \
    })                                                                            \
    static void put([[maybe_unused]] const auto& row, [[maybe_unused]] auto to) { \
      MUSTER_EACH(MUSTER_PUT, __VA_ARGS__);                                       \
    }                                                                             \
    static void get([[maybe_unused]] auto& row, [[maybe_unused]] auto from,       \
                    [[maybe_unused]] const source& in) {                          \
      MUSTER_EACH(MUSTER_GET, __VA_ARGS__);                                       \
    }                                                                             \
  };
/// Generates the conversion of a struct that is the member `Name` of a union.
#define MUSTER_ALTERNATIVE(type, Name, ...)                  \
  MUSTER_STRUCT(type, __VA_ARGS__)                           \
  template <>                                                \
  struct alternative<type> {                                 \
    static constexpr const char* name = #type;               \
    static auto init(auto to) { return to.init##Name(); }    \
    static bool is_in(auto from) { return from.is##Name(); } \
    static auto get(auto from) { return from.get##Name(); }  \
  };

// Applies a macro to each of up to 64 parenthesized argument lists, with commas in between.
#define MUSTER_EACH(macro, ...) __VA_OPT__(MUSTER_RESCAN(MUSTER_EACH_STEP(macro, __VA_ARGS__)))
// NOLINTNEXTLINE(bugprone-macro-parentheses)
#define MUSTER_EACH_STEP(macro, first, ...) \
  macro first __VA_OPT__(, MUSTER_EACH_AGAIN MUSTER_PARENTHESES(macro, __VA_ARGS__))
#define MUSTER_EACH_AGAIN() MUSTER_EACH_STEP
#define MUSTER_PARENTHESES ()
#define MUSTER_RESCAN(...) \
  MUSTER_RESCAN_16(MUSTER_RESCAN_16(MUSTER_RESCAN_16(MUSTER_RESCAN_16(__VA_ARGS__))))
#define MUSTER_RESCAN_16(...) \
  MUSTER_RESCAN_4(MUSTER_RESCAN_4(MUSTER_RESCAN_4(MUSTER_RESCAN_4(__VA_ARGS__))))
#define MUSTER_RESCAN_4(...) \
  MUSTER_RESCAN_1(MUSTER_RESCAN_1(MUSTER_RESCAN_1(MUSTER_RESCAN_1(__VA_ARGS__))))
#define MUSTER_RESCAN_1(...) __VA_ARGS__

namespace muster::codec::detail {

template <class T>
struct alternative;

template <>
struct fields<std::pair<std::string, std::string>> {
  static void put(const std::pair<std::string, std::string>& row, wire::Pair::Builder to) {
    to.setKey(plain(row.first));
    to.setValue(plain(row.second));
  }
  static void get(std::pair<std::string, std::string>& row, wire::Pair::Reader from,
                  const source& in) {
    in.get(row.first, from.getKey());
    in.get(row.second, from.getValue());
  }
};

/// Converts between a variant and a union whose members MUSTER_ALTERNATIVE has declared.
template <class... All>
struct fields<std::variant<All...>> {
  static void put(const std::variant<All...>& row, auto to) {
    std::visit([&]<class T>(const T& one) { fields<T>::put(one, alternative<T>::init(to)); }, row);
  }
  static void get(std::variant<All...>& row, auto from, const source& in) {
    const bool is_known =
        ((alternative<All>::is_in(from) &&
          (fields<All>::get(row.template emplace<All>(), alternative<All>::get(from), in), true)) ||
         ...);
    if (!is_known) throw unreadable("a request that this version does not support");
  }
  /// Returns the C++ name of the alternative, without its namespace.
  static std::string_view name_of(const std::variant<All...>& row) {
    const std::string_view name = std::array{alternative<All>::name...}[row.index()];
    return name.substr(name.rfind(':') + 1);
  }
};

}  // namespace muster::codec::detail
