#include "actors/images/fetcher.hpp"

#include "actors/host/background.hpp"
#include "actors/images/calls.hpp"
#include "actors/images/image_places.hpp"
#include "schemas/basic/fault_point.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/log_lines.hpp"
#include "schemas/witnesses.hpp"
#include "storage/images/image_files.hpp"

#include <algorithm>
#include <cstring>
#include <sys/stat.h>
#include <unistd.h>

namespace muster::images {

namespace {

using clock = rpc::clock;
constexpr auto transfer_time_max = std::chrono::minutes(30);
constexpr auto silence_max = std::chrono::seconds(15);   ///< of a member that sends a file
constexpr auto begins_within = std::chrono::seconds(3);  ///< a transfer that was ordered
constexpr auto describe_time_max = std::chrono::minutes(2);
constexpr std::size_t transfers_max = 4;
constexpr int rounds_max = 2;  ///< how often each source is tried
constexpr auto check_trusted_for = std::chrono::minutes(10);
constexpr const char* repair_advice =
    "Import the image again, or refresh the image if it came from an image server";

/// Returns a text that changes when the file is written to or replaced; empty if it is missing.
std::string stamp_of(const std::string& path) {
  struct stat about{};
  if (::stat(path.c_str(), &about) != 0) return {};
  return std::to_string(about.st_ino) + " " + std::to_string(about.st_size) + " " +
         std::to_string(about.st_ctim.tv_sec) + "." + std::to_string(about.st_ctim.tv_nsec);
}

bool is_true(const result<bool>& answer) { return answer && *answer; }

status read_from(const rpc::client& peers, const member& from, const read_image& request,
                 clock::time_point deadline, const part_sink& take) {
  bool was_answered = false;
  // A file may need many ranges, so the calls share a connection.
  const auto read = peers.call({{}, {}, deadline}, from, request,
                               {transfer_time_max, true, take, silence_max, {}, &was_answered});
  if (read) return ok();
  return was_answered ? fail(errc::unavailable, from.name + " does not have the image file")
                      : read.error();
}

}  // namespace

status fetcher::fetch(project_id project, const std::string& fingerprint) {
  if (fingerprint.empty()) return ok();  // an instance that is made of none
  const auto row = server_.local_view()->by_name<image>(project, fingerprint);
  if (row) return fetch_file(fingerprint, row->locations);
  return storage::has_image(data_dir_, fingerprint) ? ok()
                                                    : fail(errc::not_found, "Image not found");
}

status fetcher::fetch_intact(project_id project, const std::string& fingerprint) {
  if (storage::has_image(data_dir_, fingerprint)) {
    const auto is_intact = verify(fingerprint);
    if (!is_intact && is_intact.error().code != errc::not_found) return is_intact.error();
    if (is_intact && !*is_intact) return fetch_file(fingerprint, {});
  }
  return fetch(project, fingerprint);
}

bool fetcher::has_usable_file(const std::string& fingerprint) {
  return storage::has_image(data_dir_, fingerprint) &&
         (holders_of(fingerprint).contains(server_.self()) || is_true(verify(fingerprint)));
}

status fetcher::fetch_file(const std::string& fingerprint, const std::vector<member_id>& sources) {
  if (is_witness(*server_.local_view(), server_.self())) return witness_refusal(server_.name());
  const auto has_record = [&] {
    return server_.local_view()->is_referred<image>({table::image, fingerprint});
  };
  const bool had_record = has_record();
  std::optional<storage::incoming_mark> mark(std::in_place, data_dir_, fingerprint);
  const auto received = has_usable_file(fingerprint)
                            ? ok()
                            : get(fingerprint, sources, clock::now() + transfer_time_max);
  auto located = received ? locate(fingerprint, true) : received;
  mark.reset();
  if (!received)
    ignore_error(note_missing(fingerprint), "the next comparison of files tries again");
  // If the image was deleted during the transfer, the mark has kept its files from being removed.
  if (had_record || !received)
    storage::remove_image(data_dir_, fingerprint,
                          [&] { return !server_.acting() || has_record(); });
  return located;
}

/// In the records of all projects that have it.
status fetcher::locate(const std::string& fingerprint, bool is_here) {
  const auto self = server_.self();
  for (const auto& row : server_.local_view()->referring<image>({table::image, fingerprint})) {
    const bool is_noted =
        std::find(row.locations.begin(), row.locations.end(), self) != row.locations.end();
    if (is_noted == is_here) continue;
    auto told = server_.write(locate_image{key_of(row), self, is_here}, {}, "images",
                              clock::now() + limits::write_deadline);
    if (!told && told.error().code != errc::not_found) return told.error();
  }
  return ok();
}

status fetcher::note_missing(const std::string& fingerprint) {
  return storage::has_image(data_dir_, fingerprint) ? ok() : locate(fingerprint, false);
}

/// Whoever comes second waits for the first.
status fetcher::get(const std::string& fingerprint, const std::vector<member_id>& sources,
                    clock::time_point deadline) {
  std::unique_lock guard(lock_);
  const auto late = fail(errc::timed_out, "timed out waiting for the image");
  if (const auto at = transfers_.find(fingerprint); at != transfers_.end()) {
    const auto other = at->second;
    return changed_.wait_until(guard, deadline, [&] { return other->is_over; }) ? other->how
                                                                                : status(late);
  }
  const auto mine = std::make_shared<transfer>();
  transfers_[fingerprint] = mine;
  if (!changed_.wait_until(guard, deadline, [&] { return running_ < transfers_max; })) {
    mine->how = late;
  } else {
    ++running_;
    guard.unlock();
    auto how = has_usable_file(fingerprint) ? ok() : get_from_any(fingerprint, sources, deadline);
    guard.lock();
    mine->how = std::move(how);
    --running_;
  }
  if (mine->file) mine->file->give_up();
  mine->is_over = true;
  transfers_.erase(fingerprint);
  changed_.notify_all();
  return mine->how;
}

std::set<member_id> fetcher::holders_of(const std::string& fingerprint) const {
  return images::holders_of(*server_.local_view(), fingerprint).value_or(std::set<member_id>{});
}

failure fetcher::nobody_has(const std::set<member_id>& holders) const {
  const auto names = names_of(*server_.local_view(), {holders.begin(), holders.end()});
  return fail(errc::unavailable,
              names.empty() ? "Image not available on any online member: no member has its file, "
                              "or the file is damaged. " +
                                  std::string(repair_advice)
                            : "Image not available on any online member: its file is on " + names +
                                  ", which cannot be reached. Start one of them and try again");
}

/// The first that gives it; after one that fails another goes on where that one ended.
status fetcher::get_from_any(const std::string& fingerprint, std::vector<member_id> sources,
                             clock::time_point deadline) {
  auto holders = holders_of(fingerprint);
  holders.erase(server_.self());
  for (const auto id : holders)
    if (std::find(sources.begin(), sources.end(), id) == sources.end()) sources.push_back(id);
  std::erase(sources, server_.self());
  std::optional<failure> last;
  bool was_reached = false;
  for (int round = 0; round < rounds_max; ++round)
    for (const auto id : sources) {
      const auto from = server_.local_view()->row<member>({}, {id.value});
      if (!from) continue;
      auto done = get_from(*from, fingerprint, deadline);
      if (done) return done;
      last = done.error();
      was_reached = was_reached || done.error().code != errc::not_leader;
      if (clock::now() > deadline) break;
    }
  if (!last || !was_reached) return nobody_has(holders);
  return fail(last->code, "Failed to get the image: " + last->detail);
}

/// The first release cuts no files.
status fetcher::get_whole(const member& from, const std::string& fingerprint,
                          clock::time_point deadline) const {
  auto file = storage::image_upload::begin(data_dir_);
  if (!file) return file.error();
  const auto take = [&](std::string_view part) { return (*file)->take(part); };
  if (auto read = read_from(peers_, from, {fingerprint}, deadline, take); !read) return read;
  if ((*file)->finish() != fingerprint)
    return fail(errc::unavailable, "the copy on " + from.name + " is damaged");
  return (*file)->keep();
}

/// @errors errc::not_leader if the member cannot be reached
status fetcher::get_from(const member& from, const std::string& fingerprint,
                         clock::time_point deadline) {
  bool was_answered = false;
  const auto cut = peers_.call({}, from, list_chunks{fingerprint},
                               {.timeout = describe_time_max, .was_answered = &was_answered});
  if (!cut && !was_answered)
    return cut.error().code == errc::unavailable ? fail(errc::not_leader, cut.error().detail)
                                                 : cut.error();
  if (!cut) {
    auto whole = get_whole(from, fingerprint, deadline);
    if (!whole) (void)has_whole(from, fingerprint);
    return whole;
  }
  auto chunks = storage::parse_chunks(cut->data);
  if (!chunks) return chunks.error();
  auto begun = storage::incoming_image::begin(data_dir_, fingerprint, *std::move(chunks));
  if (!begun) return begun.error();
  const auto file = *begun;
  {
    const std::lock_guard guard(lock_);
    if (const auto at = transfers_.find(fingerprint); at != transfers_.end()) {
      if (at->second->file) at->second->file->give_up();
      at->second->file = file;
    }
    changed_.notify_all();
  }
  const host::background quiet;
  const storage::chunks_here known(data_dir_);
  for (;;) {
    if (auto copied = file->take(known); !copied) return copied;
    if (file->here() == file->chunks().size_bytes) break;
    const read_image missing{fingerprint, file->here(), file->missing_until(known) - file->here()};
    status taken = ok();
    const auto take = [&](std::string_view part) {
      fault_point("image.part");
      taken = file->take(part);
      return taken;
    };
    const auto read = read_from(peers_, from, missing, deadline, take);
    if (!taken && taken.error().code == errc::corrupt) (void)has_whole(from, fingerprint);
    if (!taken) return taken;
    if (!read) return read;
  }
  auto kept = file->keep();
  if (!kept && kept.error().code == errc::corrupt) {
    (void)has_whole(from, fingerprint);
    return fail(errc::unavailable, "the copy on " + from.name + " is damaged");
  }
  if (kept) storage::note_chunks(data_dir_, fingerprint, file->chunks());
  return kept;
}

/// It reads its file, and drops it if it is damaged.
bool fetcher::has_whole(const member& where, const std::string& fingerprint) const {
  const auto is_intact = peers_.call({}, where, check_image{fingerprint}, {describe_time_max});
  return is_intact && is_intact->value;
}

bool fetcher::is_whole_somewhere(const std::string& fingerprint) {
  const auto holders = holders_of(fingerprint);
  std::size_t whole = 0;
  for (const auto id : holders) {
    const auto who = server_.local_view()->row<member>({}, {id.value});
    if (id == server_.self() ? is_true(check(fingerprint)) : who && has_whole(*who, fingerprint))
      ++whole;
  }
  if (whole != holders.size())  // other members have changed the image's locations
    ignore_error(server_.wait_readable(), "the caller's next write reports a lost quorum");
  return whole != 0;
}

result<std::string> fetcher::chunks_of(const std::string& fingerprint) {
  if (!storage::has_image(data_dir_, fingerprint)) {
    // Whoever is to pass it on has been asked to get it at the same moment.
    std::unique_lock guard(lock_);
    const auto file_of = [&] {
      const auto at = transfers_.find(fingerprint);
      return at == transfers_.end() ? nullptr : at->second->file;
    };
    changed_.wait_for(guard, begins_within, [&] { return file_of() != nullptr; });
    if (const auto file = file_of()) return storage::to_text(file->chunks());
    if (!storage::has_image(data_dir_, fingerprint))
      return fail(errc::not_found, "no such image file");
  }
  if (const auto noted = storage::noted_chunks(data_dir_, fingerprint))
    return storage::to_text(*noted);
  auto cut = storage::describe_image(storage::image_path(data_dir_, fingerprint));
  if (!cut) return cut.error();
  storage::note_chunks(data_dir_, fingerprint, *cut);
  return storage::to_text(*cut);
}

std::shared_ptr<storage::incoming_image> fetcher::coming(const std::string& fingerprint) const {
  const std::lock_guard guard(lock_);
  const auto at = transfers_.find(fingerprint);
  return at == transfers_.end() ? nullptr : at->second->file;
}

std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> fetcher::all_coming() const {
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> all;
  const std::lock_guard guard(lock_);
  for (const auto& [fingerprint, t] : transfers_)
    if (t->file) all[fingerprint] = {t->file->here(), t->file->chunks().size_bytes};
  return all;
}

status fetcher::replace_damaged(const std::string& fingerprint) {
  const auto intact = check(fingerprint);
  if (intact && *intact) return ok();  // it was replaced meanwhile
  if (!intact && intact.error().code != errc::not_found) return intact.error();
  auto others = holders_of(fingerprint);
  others.erase(server_.self());
  if (others.empty())
    return fail(errc::corrupt, "No other member has a copy. " + std::string(repair_advice));
  return fetch_file(fingerprint, {});
}

result<bool> fetcher::verify(const std::string& fingerprint) {
  last_check last;
  {
    const std::lock_guard guard(lock_);
    if (const auto at = checks_.find(fingerprint); at != checks_.end()) last = at->second;
  }
  if (last.stamp.empty() || clock::now() - last.at > check_trusted_for ||
      last.stamp != stamp_of(storage::image_path(data_dir_, fingerprint)))
    return check(fingerprint);
  if (!last.is_intact) MUSTER_TRY(discard_damaged(fingerprint, last.stamp));
  return last.is_intact;
}

void fetcher::remember_check(const std::string& fingerprint, std::string stamp, bool is_intact) {
  const auto now = clock::now();
  const std::lock_guard guard(lock_);
  std::erase_if(checks_, [&](const auto& one) { return now - one.second.at > check_trusted_for; });
  checks_[fingerprint] = {std::move(stamp), now, is_intact};
}

result<bool> fetcher::check(const std::string& fingerprint) {
  const auto path = storage::image_path(data_dir_, fingerprint);
  const auto stamp = stamp_of(path);
  if (stamp.empty()) {
    MUSTER_TRY(note_missing(fingerprint));
    return fail(errc::not_found, "no such file");
  }
  storage::forget_chunks(data_dir_, fingerprint);
  const auto read = storage::check_fingerprint(path, fingerprint);
  if (!read && read.error().code != errc::corrupt) return read.error();
  remember_check(fingerprint, stamp, read.ok());
  if (read) return true;
  MUSTER_TRY(discard_damaged(fingerprint, stamp));
  // An upload or a transfer may have replaced the file meanwhile.
  const auto now = stamp_of(path);
  return now.empty() || now == stamp ? result<bool>(false) : check(fingerprint);
}

/// The last file of an image stays for manual salvage, although it does not count as a copy.
status fetcher::discard_damaged(const std::string& fingerprint, const std::string& stamp) {
  (void)server_.wait_readable().ok();  // others may have got theirs just now
  const auto path = storage::image_path(data_dir_, fingerprint);
  if (stamp_of(path) != stamp) return ok();
  auto others = holders_of(fingerprint);
  others.erase(server_.self());
  if (!others.empty()) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT)
      return fail(errc::unavailable,
                  "Failed to delete the damaged image file " + path + ": " + std::strerror(errno));
    log_line(log_part::images, log_level::warning,
             "Deleted this member's damaged copy of image " + fingerprint.substr(0, 12) +
                 "; it is fetched again from another member when it is needed");
  }
  storage::forget_chunks(data_dir_, fingerprint);
  return locate(fingerprint, false);
}

void add_call_handlers(rpc::handlers& calls, fetcher& files) {
  const auto unknown = fail(errc::not_found, "Image not found");
  calls.on<list_chunks>([&files, unknown](const rpc::incoming&, const list_chunks& r) {
    const auto text =
        storage::is_fingerprint(r.fingerprint) ? files.chunks_of(r.fingerprint) : unknown;
    return rpc::as_bulk(text ? text : fail(errc::not_found, text.error().detail));
  });
  calls.on<check_image>([&files, unknown](const rpc::incoming&, const check_image& r) {
    const auto is_intact =
        storage::is_fingerprint(r.fingerprint) ? files.check(r.fingerprint) : unknown;
    return is_intact ? result<rpc::flag>(rpc::flag{*is_intact}) : is_intact.error();
  });
  calls.on<fetch_image>([&files, unknown](const rpc::incoming&, const fetch_image& r) {
    return storage::is_fingerprint(r.fingerprint) ? files.fetch_file(r.fingerprint, r.sources)
                                                  : unknown;
  });
}

}  // namespace muster::images
