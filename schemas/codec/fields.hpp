#pragma once
#include "schemas/basic/blob.hpp"
#include "schemas/basic/result.hpp"
#include "schemas/codec/capnp_versions.hpp"
#include "schemas/codec/levels.hpp"
#include "schemas/records.hpp"

#include <capnp/message.h>
#include <capnp/serialize.h>

#include <schemas/records.capnp.h>
#include <stdexcept>

/// Converts between C++ structs and Cap'n Proto, using the FIELDS_ macros that are defined beside
/// the structs. Only the codec includes this header.
namespace muster::codec::detail {

/// Writes and reads a struct. MUSTER_FIELDS generates it from a field list.
template <class T>
struct fields;

/// Thrown while decoding data from a newer member or a damaged disk. `decode_root` converts the
/// exception to errc::corrupt.
struct unreadable : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Adapts a string to a field of type Text or Data.
struct text_of {
  const std::string& text;
  operator capnp::Text::Reader() const { return {text.c_str(), text.size()}; }
  operator capnp::Data::Reader() const {
    return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
  }
};

/// Converts a value that is neither a list nor a struct to the argument type of a Cap'n Proto
/// setter.
template <class T>
  requires std::is_arithmetic_v<T>
T plain(T n) {
  return n;
}
template <class T>
  requires std::is_enum_v<T>
std::uint8_t plain(T one) {
  return static_cast<std::uint8_t>(one);
}
template <class Tag>
std::uint64_t plain(strong<std::uint64_t, Tag> n) {
  return n.value;
}
inline text_of plain(const std::string& text) { return {text}; }
inline capnp::Data::Reader plain(const blob& b) {
  return {reinterpret_cast<const kj::byte*>(b.words().data()), b.size_bytes()};
}

template <class T, class To>
void put(const T& from, To to) {
  fields<T>::put(from, to);
}
void put(const string_map& from, capnp::List<wire::Pair>::Builder to);
void put(const device_map& from, capnp::List<wire::Device>::Builder to);
void put(const std::map<member_id, part>& from, capnp::List<wire::Part>::Builder to);
void put(const object& from, wire::Row::Builder to);
template <class T>
void put(const T& from, wire::Row::Builder to) {
  put(object{from}, to);
}
template <class T, class To>
void put(const std::vector<T>& from, To to) {
  for (unsigned i = 0; i < to.size(); ++i) {
    if constexpr (requires { plain(from[i]); })
      to.set(i, plain(from[i]));
    else
      put(from[i], to[i]);
  }
}

/// Reads the fields of one Cap'n Proto message into C++ values.
struct source {
  const blob& whole;  ///< the message's buffer, which decoded payloads share

  template <class T>
  void get(T& to, T from) const {
    to = from;
  }
  template <class T>
    requires std::is_enum_v<T>
  void get(T& to, std::uint8_t from) const {
    if (from > static_cast<std::uint8_t>(T::last))
      throw unreadable("a value that this version does not support");
    to = static_cast<T>(from);
  }
  template <class Tag>
  void get(strong<std::uint64_t, Tag>& to, std::uint64_t from) const {
    to = {from};
  }
  void get(std::string& to, capnp::Text::Reader from) const {
    to.assign(from.begin(), from.size());
  }
  void get(std::string& to, capnp::Data::Reader from) const {
    to.assign(reinterpret_cast<const char*>(from.begin()), from.size());
  }
  void get(blob& to, capnp::Data::Reader from) const;
  void get(string_map& to, capnp::List<wire::Pair>::Reader from) const;
  void get(device_map& to, capnp::List<wire::Device>::Reader from) const;
  void get(std::map<member_id, part>& to, capnp::List<wire::Part>::Reader from) const;
  void get(object& to, wire::Row::Reader from) const;
  void get(row_key& to, wire::RowKey::Reader from) const;
  template <class T, class From>
  void get(std::vector<T>& to, From from) const {
    to.clear();
    to.reserve(from.size());
    for (auto one : from) get(to.emplace_back(), one);
  }
  /// Reads a record of a known kind from a field that can hold any kind.
  template <class T>
  void get(T& to, wire::Row::Reader from) const {
    object row;
    get(row, from);
    if (!std::holds_alternative<T>(row))
      throw unreadable("a command contains a row of the wrong kind");
    to = std::get<T>(std::move(row));
  }
  template <class T, class From>
  void get(T& to, From from) const {
    fields<T>::get(to, from, *this);
  }
};

template <class T>
bool is_written(const T&) {
  return true;
}
/// Returns whether to encode a field that was added after the first format level. Such a field is
/// omitted while it has its default value. The exceptions, `instance::tree` and
/// `instance::carried`, predate this rule and are always written.
/// @param mark the number that the field's FIELDS_ entry gives it (see records.hpp); 0 for the two
/// exceptions
template <class T>
bool is_written(const T& field, std::uint32_t, std::uint64_t mark) {
  return mark == 0 || !(field == T{});
}

/// Encodes one value as a Cap'n Proto message.
/// @param words the initial size of the buffer, which grows as needed
template <class Root, std::size_t words = 256, class T>
blob encode_root(const T& value) {
  capnp::word scratch[words] = {};
  capnp::MallocMessageBuilder message(kj::arrayPtr(scratch, words));
  put(value, message.initRoot<Root>());
  auto array = capnp::messageToFlatArray(message);
  auto owner = std::make_shared<kj::Array<capnp::word>>(kj::mv(array));
  const auto* first = reinterpret_cast<const std::uint64_t*>(owner->begin());
  const std::size_t count = owner->size();
  return {std::shared_ptr<const std::uint64_t>(std::move(owner), first), count};
}

/// Decodes a Cap'n Proto message into a value.
/// @param value the initial value, into which the fields are decoded
template <class Root, class T>
result<T> decode_root(const blob& bytes, T value = {}) {
  const auto count = bytes.words().size();
  // The traversal limit depends only on the size of the message.
  capnp::ReaderOptions options;
  options.traversalLimitInWords = count * 4 + 1024;
  options.nestingLimit = 16;
  try {
    capnp::FlatArrayMessageReader message(
        {reinterpret_cast<const capnp::word*>(bytes.words().data()), count}, options);
    source{bytes}.get(value, message.getRoot<Root>());
    return value;
  } catch (const unreadable& e) {
    return fail(errc::corrupt, e.what());
  } catch (const kj::Exception& e) {
    return fail(errc::corrupt, std::string("bad message: ") + e.getDescription().cStr());
  }
}

/// Reads the alternative that a union holds. The alternative's tag is its index in `Union::kinds`.
template <class Union>
void get_one(typename Union::value& to, typename Union::reader from, const source& in) {
  const auto which = static_cast<std::size_t>(from.which());
  if (which >= std::size(Union::kinds))
    throw unreadable(std::string(Union::noun) + " of a kind this version does not know");
  Union::kinds[which](to, from, in);
}

}  // namespace muster::codec::detail

// Macros that write and read one field.
#define MUSTER_PUT(member, Name, ...)                                                   \
  [&] {                                                                                 \
    if (!is_written(row.member __VA_OPT__(, levels::) __VA_ARGS__)) return;             \
    if constexpr (requires { plain(row.member); })                                      \
      to.set##Name(plain(row.member));                                                  \
    else if constexpr (requires { to.init##Name(1U); })                                 \
      detail::put(row.member, to.init##Name(static_cast<unsigned>(row.member.size()))); \
    else                                                                                \
      detail::put(row.member, to.init##Name());                                         \
  }()
#define MUSTER_GET(member, Name, ...) in.get(row.member, from.get##Name())
#define MUSTER_NAME(member, ...) member

// Generates the specialization of `fields` from a field list. If the list omits a field, the
// structured binding in `check` fails to compile.
#define MUSTER_FIELDS_OF(type, list, ...)                                         \
  template <>                                                                     \
  struct fields<type> {                                                           \
    static void check(const type& row) {                                          \
      [[maybe_unused]] const auto& [__VA_ARGS__ list(MUSTER_NAME)] = row;         \
    }                                                                             \
    static void put(const auto& row, auto to) { list(MUSTER_PUT); }               \
    static void get(auto& row, auto from, const source& in) { list(MUSTER_GET); } \
  };
#define MUSTER_FIELDS(type, ...) MUSTER_FIELDS_OF(type, FIELDS_##type)
#define MUSTER_RECORD_FIELDS(type, ...) MUSTER_FIELDS_OF(type, FIELDS_##type, head, )

namespace muster::codec::detail {
ALL_PARTS(MUSTER_FIELDS)
}

// Macros that write and read one alternative of a union. An alternative is a group or struct of
// fields (GROUP), a single field (VALUE), or empty (NONE).
#define MUSTER_PUT_GROUP(type, Name, ...) \
  static void put(const type& one, builder to) { fields<type>::put(one, to.init##Name()); }
#define MUSTER_PUT_VALUE(type, Name, ...) \
  static void put(const type& one, builder to) { fields<type>::put(one, to); }
#define MUSTER_PUT_NONE(type, Name, ...) \
  static void put(const type&, builder to) { to.set##Name(); }
#define MUSTER_GET_GROUP(type, Name, ...)                        \
  [](value& to, reader from, const source& in) {                 \
    fields<type>::get(to.emplace<type>(), from.get##Name(), in); \
  },
#define MUSTER_GET_VALUE(type, Name, ...) \
  [](value& to, reader from, const source& in) { fields<type>::get(to.emplace<type>(), from, in); },
#define MUSTER_GET_NONE(type, Name, ...) \
  [](value& to, reader, const source&) { to.emplace<type>(); },
