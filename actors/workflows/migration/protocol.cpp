#include "actors/workflows/migration/protocol.hpp"

#include <functional>
#include <optional>

namespace muster::workflows::wire {

namespace {

/// A Protocol Buffers field: a number, or bytes.
struct field {
  unsigned id = 0;
  std::uint64_t number = 0;
  std::string_view bytes;
};

std::optional<std::uint64_t> read_varint(std::string_view& from) {
  std::uint64_t number = 0;
  for (unsigned shift = 0; shift < 64 && !from.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(from.front());
    from.remove_prefix(1);
    number |= static_cast<std::uint64_t>(byte & 127) << shift;
    if (byte < 128) return number;
  }
  return std::nullopt;
}

/// Calls `take` for each field. Returns false if the message is malformed.
bool each_field(std::string_view message, const std::function<void(const field&)>& take) {
  while (!message.empty()) {
    const auto tag = read_varint(message);
    if (!tag || *tag >> 3 > 0xffff) return false;
    field f{static_cast<unsigned>(*tag >> 3), 0, {}};
    const auto kind = *tag & 7;
    const auto first = kind == 0 || kind == 2 ? read_varint(message)
                                              : std::optional<std::uint64_t>(kind == 1 ? 8 : 4);
    if (!first || kind == 3 || kind == 4 || kind > 5) return false;
    if (kind == 0) f.number = *first;
    if (kind != 0) {
      if (*first > message.size()) return false;
      f.bytes = message.substr(0, static_cast<std::size_t>(*first));
      message.remove_prefix(f.bytes.size());
    }
    take(f);
  }
  return true;
}

class message_writer {
public:
  message_writer& add(unsigned id, std::uint64_t number) {
    put(id << 3);
    put(number);
    return *this;
  }
  message_writer& add(unsigned id, std::string_view bytes) {
    put(id << 3 | 2);
    put(bytes.size());
    all_ += bytes;
    return *this;
  }
  [[nodiscard]] const std::string& text() const { return all_; }

private:
  void put(std::uint64_t number) {
    for (; number > 127; number >>= 7) all_ += static_cast<char>(number | 128);
    all_ += static_cast<char>(number);
  }
  std::string all_;
};

// --- Encoding and decoding of nested messages. The field numbers are those of Incus.

/// Writes key-value pairs, except volatile keys, which concern only this server.
void write_pairs(message_writer& to, unsigned id, const string_map& all) {
  for (const auto& [key, value] : all)
    if (!key.starts_with("volatile."))
      to.add(id, message_writer().add(1, key).add(2, value).text());
}

bool read_pair(std::string_view message, string_map& all) {
  std::string key;
  std::string value;
  const bool is_whole = each_field(message, [&](const field& f) {
    if (f.id == 1) key = f.bytes;
    if (f.id == 2) value = f.bytes;
  });
  if (!key.empty() && !value.empty()) all[key] = value;
  return is_whole;
}

bool read_device(std::string_view message, device_map& all) {
  std::string name;
  string_map config;
  bool is_good = true;
  const bool is_whole = each_field(message, [&](const field& f) {
    if (f.id == 1) name = f.bytes;
    if (f.id == 2) is_good = read_pair(f.bytes, config) && is_good;
  });
  all[name] = std::move(config);
  return is_whole && is_good;
}

/// Returns Incus's number for an architecture. The number is sent with each snapshot, but never
/// used.
std::uint64_t architecture_number(const std::string& name) {
  return name == "aarch64" ? 4 : name == "riscv64" ? 12 : 2;
}

std::string snapshot_text(const instance_snapshot& s) {
  message_writer to;
  to.add(1, s.name);
  write_pairs(to, 2, s.was.config);
  for (const auto& profile : s.was.profiles) to.add(3, profile);
  to.add(4, s.was.ephemeral ? 1 : 0);
  for (const auto& [name, device] : s.was.devices) {
    message_writer one;
    one.add(1, name);
    write_pairs(one, 2, device);
    to.add(5, one.text());
  }
  to.add(6, architecture_number(s.was.architecture)).add(7, 0);
  to.add(8, s.head.created_ms / 1000);
  if (s.expires_ms != 0) to.add(10, s.expires_ms / 1000);
  return to.add(11, s.was.description).text();
}

/// Converts a date from Incus to milliseconds. Incus sends seconds, but nanoseconds for volumes. An
/// unset date is before 1970, arrives as a huge number, and is converted to 0.
std::uint64_t milliseconds_of(std::uint64_t timestamp) {
  constexpr std::uint64_t year_9999 = 253'402'300'799;
  if (timestamp >> 63 != 0) return 0;
  return timestamp > year_9999 ? timestamp / 1'000'000 : timestamp * 1000;
}

bool read_snapshot(std::string_view message, std::vector<instance_snapshot>& all) {
  instance_snapshot s;
  bool is_good = true;
  const bool is_whole = each_field(message, [&](const field& f) {
    if (f.id == 1) s.name = f.bytes;
    if (f.id == 2) is_good = read_pair(f.bytes, s.was.config) && is_good;
    if (f.id == 3) s.was.profiles.emplace_back(f.bytes);
    if (f.id == 4) s.was.ephemeral = f.number != 0;
    if (f.id == 5) is_good = read_device(f.bytes, s.was.devices) && is_good;
    if (f.id == 8) s.head.created_ms = milliseconds_of(f.number);
    if (f.id == 10) s.expires_ms = milliseconds_of(f.number);
    if (f.id == 11) s.was.description = f.bytes;
  });
  // Some servers send the name as INSTANCE/SNAPSHOT.
  s.name.erase(0, s.name.rfind('/') + 1);
  all.push_back(std::move(s));
  return is_whole && is_good;
}

/// Reads one entry of the uid/gid map with which the source stores its files. If the entry maps the
/// container's root, stores the host id in `first_uid`, `first_gid` or both. Other entries are
/// ignored.
bool read_ids(std::string_view message, unsigned& first_uid, unsigned& first_gid) {
  bool is_uid = false;
  bool is_gid = false;
  std::uint64_t inside = 0;
  std::uint64_t outside = 0;
  const bool is_whole = each_field(message, [&](const field& f) {
    if (f.id == 1) is_uid = f.number != 0;
    if (f.id == 2) is_gid = f.number != 0;
    if (f.id == 3) outside = f.number;
    if (f.id == 4) inside = f.number;
  });
  if (inside == 0 && is_uid) first_uid = static_cast<unsigned>(outside);
  if (inside == 0 && is_gid) first_gid = static_cast<unsigned>(outside);
  return is_whole && outside <= 0x7fffffff;
}

bool read_features(std::string_view message, offer& o) {
  return each_field(message, [&](const field& f) {
    if (f.id == 1) o.with_attributes = f.number != 0;
    if (f.id == 2) o.with_deletions = f.number != 0;
    if (f.id == 3) o.is_compressed = f.number != 0;
  });
}

/// The value in the header's process migration (CRIU) field which says that the instance runs.
constexpr unsigned running_instance_marker = 2;
/// muster's own fields of the header.
constexpr unsigned vm_field = 1000;
constexpr unsigned memory_field = 1001;
constexpr unsigned hard_links_field = 1002;

}  // namespace

std::string encode(const offer& what) {
  message_writer to;
  to.add(1, 0);  // transfer type 0: the files are sent by rsync
  if (what.is_vm) to.add(vm_field, 1).add(memory_field, what.has_memory ? 1 : 0);
  if (what.with_hard_links) to.add(hard_links_field, 1);
  if (what.runs) to.add(2, running_instance_marker);
  for (const auto& s : what.snapshots) to.add(4, s.name);
  for (const auto& s : what.snapshots) to.add(5, snapshot_text(s));
  message_writer features;
  features.add(1, what.with_attributes ? 1 : 0).add(2, what.with_deletions ? 1 : 0);
  to.add(8, features.add(3, what.is_compressed ? 1 : 0).add(4, 0).text());
  return to.add(11, 0).text();  // field 11: size of a block volume
}

result<offer> decode_offer(std::string_view message) {
  offer o;
  o.with_attributes = o.with_deletions = o.with_hard_links = false;
  bool is_good = true;
  bool is_offer = false;
  unsigned first_gid = 0;
  const bool is_whole = each_field(message, [&](const field& f) {
    if (f.id == vm_field) o.is_vm = f.number != 0;
    if (f.id == hard_links_field) o.with_hard_links = f.number != 0;
    if (f.id == memory_field) o.has_memory = f.number != 0;
    if (f.id == 2) o.runs = f.number == running_instance_marker;
    if (f.id == 3) is_good = read_ids(f.bytes, o.first_id, first_gid) && is_good;
    if (f.id == 5) is_good = read_snapshot(f.bytes, o.snapshots) && is_good;
    if (f.id == 8) is_offer = read_features(f.bytes, o);
  });
  if (is_whole && is_good && is_offer && first_gid != o.first_id)
    return fail(errc::bad_request,
                "Cannot receive the files: the other server shifts their owners by " +
                    std::to_string(o.first_id) + " but their groups by " +
                    std::to_string(first_gid) + "; export and import them instead");
  if (is_whole && is_good && is_offer) return o;
  // The other server may have sent an error instead of the offer.
  auto end = decode_result(message);
  return end ? fail(errc::bad_request, "the other server's migration header is invalid")
             : end.error();
}

std::string encode(const status& how) {
  return message_writer().add(1, how ? 1 : 0).add(2, how ? "" : how.error().detail).text();
}

status decode_result(std::string_view message) {
  bool is_good = false;
  std::string why;
  const bool is_whole = each_field(message, [&](const field& f) {
    if (f.id == 1) is_good = f.number != 0;
    if (f.id == 2) why = f.bytes;
  });
  if (is_whole && is_good) return ok();
  return fail(
      errc::refused,
      "the other server: " + (why.empty() ? "the migration failed without an error message" : why));
}

}  // namespace muster::workflows::wire
