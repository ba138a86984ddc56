#include "storage/instances/output_log.hpp"

#include "schemas/basic/wall_clock.hpp"
#include "storage/disk/descriptor.hpp"
#include "storage/disk/write_all.hpp"
#include "storage/identity.hpp"
#include "storage/threads/resource_lock.hpp"

#include <charconv>
#include <cstring>
#include <fcntl.h>
#include <sstream>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::instances {

namespace {

constexpr std::size_t line_bytes_max = std::size_t{16} << 10;
constexpr std::uint64_t partial_line_after_ms = 1000;
constexpr std::size_t stored_bytes_max = 4 * output_file_bytes;

/// An open console log file. File systems reuse inode numbers, so the file's identity also includes
/// its birth time.
struct console_file {
  explicit console_file(const std::string& path)
      : file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)) {
    struct statx about{};
    if (file.fd < 0 ||
        ::statx(file.fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, &about) != 0)
      return;
    identity = std::to_string(about.stx_ino) + "." + std::to_string(about.stx_btime.tv_sec) + "." +
               std::to_string(about.stx_btime.tv_nsec);
    size = about.stx_size;
    written_ms = static_cast<std::uint64_t>(about.stx_mtime.tv_sec) * 1000 +
                 about.stx_mtime.tv_nsec / 1'000'000;
  }
  [[nodiscard]] std::string from(std::uint64_t offset) const {
    std::string text(std::min<std::uint64_t>(size - std::min(size, offset), stored_bytes_max),
                     '\0');
    text.resize(storage::read_at(file.fd, offset, text.data(), text.size()).value_or(0));
    return text;
  }

  storage::descriptor file;
  std::string identity;  ///< inode number and birth time; empty if the file does not exist
  std::uint64_t size = 0;
  std::uint64_t written_ms = 0;
};

/// The position up to which the console log has been copied to the output log.
struct output_cursor {
  std::string file = "-";  ///< the `console_file::identity` of the file that is being copied
  std::uint64_t offset = 0;
  std::uint64_t last_number = 0;
};

output_cursor load_cursor(const std::string& directory) {
  output_cursor cursor;
  const auto text = storage::read_file(directory + "/output.cursor");
  std::istringstream words(text ? *text : std::string{});
  return words >> cursor.file >> cursor.offset >> cursor.last_number ? cursor : output_cursor{};
}

status store_cursor(const std::string& directory, const output_cursor& cursor) {
  return storage::write_passing_file(
      directory + "/output.cursor",
      cursor.file + " " + std::to_string(cursor.offset) + " " + std::to_string(cursor.last_number));
}

/// Formats a record as its line in the output log: "NUMBER MILLISECONDS KIND TEXT".
std::string stored_form(const output_record& record) {
  return std::to_string(record.number) + " " + std::to_string(record.time_ms) + " " +
         static_cast<char>(record.kind) + " " + record.text + "\n";
}

std::vector<output_record> parse_records(std::string_view text, std::uint64_t after) {
  std::vector<output_record> all;
  for (auto end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    const auto* const stop = text.data() + end;
    output_record record;
    const auto* at = std::from_chars(text.data(), stop, record.number).ptr;
    if (at != stop) at = std::from_chars(at + 1, stop, record.time_ms).ptr;
    text.remove_prefix(end + 1);
    if (stop - at < 3 || record.number <= after) continue;  // a crash may leave a damaged line
    record.kind = at[1] == 'P'   ? output_kind::partial
                  : at[1] == 'G' ? output_kind::gap
                                 : output_kind::line;
    record.text.assign(at + 3, stop);
    after = record.number;
    all.push_back(std::move(record));
  }
  return all;
}

status append_records(const std::string& directory, const std::vector<output_record>& records) {
  const auto path = directory + "/output.log";
  for (auto next = records.begin(); next != records.end();) {
    struct stat about{};
    if (::stat(path.c_str(), &about) == 0 &&
        static_cast<std::size_t>(about.st_size) >= output_file_bytes &&
        ::rename(path.c_str(), (path + ".1").c_str()) == 0)
      about.st_size = 0;
    std::string text;
    do {
      text += stored_form(*next++);
    } while (next != records.end() &&
             static_cast<std::size_t>(about.st_size) + text.size() < output_file_bytes);
    const storage::descriptor file(
        ::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
    if (file.fd < 0 || !storage::write_all(file.fd, text))
      return fail(errc::refused, "Failed to write " + path + ": " + std::strerror(errno));
  }
  return ok();
}

/// Splits console text into records. Returns the length of the unfinished last line, which is not
/// consumed.
std::size_t split_lines(std::string_view text, std::uint64_t time_ms, bool takes_all,
                        output_cursor& cursor, std::vector<output_record>& records) {
  while (!text.empty()) {
    const auto end = text.substr(0, line_bytes_max).find('\n');
    const bool is_line = end != std::string_view::npos;
    if (!is_line && !takes_all && text.size() < line_bytes_max) break;
    auto line = text.substr(0, is_line ? end : line_bytes_max);
    text.remove_prefix(line.size() + (is_line ? 1 : 0));
    if (is_line && line.ends_with('\r')) line.remove_suffix(1);
    records.push_back({++cursor.last_number, time_ms,
                       is_line ? output_kind::line : output_kind::partial, std::string(line)});
  }
  return text.size();
}

status collect_locked(const std::string& directory, bool takes_all) {
  const console_file current(directory + "/console.log");
  auto cursor = load_cursor(directory);
  if (current.identity.empty() ||
      (cursor.file == current.identity && cursor.offset == current.size))
    return ok();
  std::vector<output_record> records;
  std::string text;
  if (cursor.file != current.identity) {
    const console_file earlier(directory + "/console.log.1");
    if (earlier.identity == current.identity) return ok();  // the log is being rotated
    const bool is_known = earlier.identity == cursor.file;
    if (!is_known && !earlier.identity.empty())
      records.push_back({++cursor.last_number, earlier.written_ms, output_kind::gap, ""});
    text = earlier.from(is_known ? cursor.offset : 0);
    cursor.offset = 0;
  }
  if (cursor.offset > current.size) cursor.offset = 0;  // the console log was cleared
  const auto added = current.from(cursor.offset);
  text += added;
  takes_all = takes_all || wall_ms() > current.written_ms + partial_line_after_ms;
  auto left = split_lines(text, current.written_ms, takes_all, cursor, records);
  if (left > added.size())  // the unfinished line begins in the earlier file
    left = split_lines(std::string_view(text).substr(text.size() - left), current.written_ms, true,
                       cursor, records);
  if (records.empty() && cursor.file == current.identity) return ok();
  cursor.file = current.identity;
  cursor.offset += added.size() - left;
  const auto appended = append_records(directory, records);
  return appended ? store_cursor(directory, cursor) : appended;
}

result<std::string> stored_text(const std::string& directory) {
  std::string all;
  for (const char* name : {"/output.log.1", "/output.log"}) {
    const auto text = storage::read_file(directory + name, stored_bytes_max);
    if (!text && text.error().code != errc::not_found) return text.error();
    if (text) all += *text;
  }
  return all;
}

void remove_files(const std::string& directory, std::initializer_list<const char*> names) {
  for (const char* name : names) ::unlink((directory + "/" + name).c_str());
}

}  // namespace

status collect_output(const std::string& directory, bool takes_all) {
  const storage::resource_lock guard(storage::lock_kind::output_log, directory,
                                     storage::brief_lock_timeout);
  MUSTER_TRY(guard);
  return collect_locked(directory, takes_all);
}

result<std::vector<output_record>> read_output(const std::string& directory, std::uint64_t after) {
  const storage::resource_lock guard(storage::lock_kind::output_log, directory,
                                     storage::brief_lock_timeout);
  MUSTER_TRY(guard);
  if (after != 0 && load_cursor(directory).last_number == after)
    return std::vector<output_record>{};
  const auto text = stored_text(directory);
  MUSTER_TRY(text);
  return parse_records(*text, after > load_cursor(directory).last_number ? 0 : after);
}

status clear_output(const std::string& directory) {
  const storage::resource_lock guard(storage::lock_kind::output_log, directory,
                                     storage::brief_lock_timeout);
  MUSTER_TRY(guard);
  remove_files(directory, {"output.log", "output.log.1"});
  const console_file current(directory + "/console.log");
  if (current.identity.empty()) return ok();
  return store_cursor(directory, {current.identity, 0, load_cursor(directory).last_number});
}

result<std::string> export_output(const std::string& directory) {
  const storage::resource_lock guard(storage::lock_kind::output_log, directory,
                                     storage::brief_lock_timeout);
  MUSTER_TRY(guard);
  const auto collected = collect_locked(directory, true);
  return collected ? stored_text(directory) : collected.error();
}

status import_output(const std::string& directory, const std::string& exported) {
  const storage::resource_lock guard(storage::lock_kind::output_log, directory,
                                     storage::brief_lock_timeout);
  MUSTER_TRY(guard);
  const auto records = parse_records(exported, 0);
  if (records.empty()) return ok();
  std::string console;
  for (const auto& record : records)
    console += record.text + (record.kind == output_kind::line ? "\r\n" : "");
  console.erase(0, console.size() - std::min(console.size(), output_file_bytes / 2));
  remove_files(directory, {"output.log", "output.log.1", "console.log.1"});
  MUSTER_TRY(append_records(directory, records));
  MUSTER_TRY(storage::write_passing_file(directory + "/console.log", console));
  const console_file current(directory + "/console.log");
  return store_cursor(directory, {current.identity, current.size, records.back().number});
}

}  // namespace muster::instances
