#include "schemas/codec/fields.hpp"

namespace muster::codec::detail {

void put(const string_map& from, capnp::List<wire::Pair>::Builder to) {
  unsigned i = 0;
  for (const auto& [key, value] : from) {
    auto pair = to[i++];
    pair.setKey(plain(key));
    pair.setValue(plain(value));
  }
}

void put(const device_map& from, capnp::List<wire::Device>::Builder to) {
  unsigned i = 0;
  for (const auto& [name, config] : from) {
    auto device = to[i++];
    device.setName(plain(name));
    put(config, device.initConfig(static_cast<unsigned>(config.size())));
  }
}

void put(const std::map<member_id, part>& from, capnp::List<wire::Part>::Builder to) {
  unsigned i = 0;
  for (const auto& [id, one] : from) {
    to[i].setMember(id.value);
    put(one, to[i++]);
  }
}

void source::get(string_map& to, capnp::List<wire::Pair>::Reader from) const {
  to.clear();
  for (auto pair : from) {
    const auto key = pair.getKey();
    const auto value = pair.getValue();
    to.emplace_hint(to.end(), std::string(key.begin(), key.size()),
                    std::string(value.begin(), value.size()));
  }
}

void source::get(device_map& to, capnp::List<wire::Device>::Reader from) const {
  to.clear();
  for (auto device : from) {
    const auto name = device.getName();
    get(to[std::string(name.begin(), name.size())], device.getConfig());
  }
}

void source::get(std::map<member_id, part>& to, capnp::List<wire::Part>::Reader from) const {
  to.clear();
  for (auto one : from) get(to[{one.getMember()}], one);
}

/// Reads a key. An omitted key names the table 0, which does not exist, and is read as the default.
void source::get(row_key& to, wire::RowKey::Reader from) const {
  to = {};
  if (from.getTable() != 0) fields<row_key>::get(to, from, *this);
}

/// Reads a payload field as a blob that shares the message's buffer. The payload is copied only if
/// it is not word-aligned.
void source::get(blob& to, capnp::Data::Reader from) const {
  const auto address = reinterpret_cast<std::uintptr_t>(from.begin());
  if (from.size() % 8 != 0 || address % 8 != 0)
    to = blob::copy_of({reinterpret_cast<const char*>(from.begin()), from.size()});
  else if (from.size() != 0)
    to = {std::shared_ptr<const std::uint64_t>(
              whole.owner(), reinterpret_cast<const std::uint64_t*>(from.begin())),
          from.size() / 8};
}

}  // namespace muster::codec::detail
