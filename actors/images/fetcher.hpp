#pragma once
#include "actors/node/local_member.hpp"
#include "actors/rpc/client.hpp"
#include "actors/rpc/handlers.hpp"
#include "storage/images/incoming_image.hpp"

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

namespace muster::images {

/// Gets image files from members that have them: in the thread that asks, a few at a time, each
/// file once however many ask for it. Thread-safe.
class fetcher {
public:
  fetcher(node::local_member& server, const rpc::client& peers, std::string data_dir)
      : server_(server), peers_(peers), data_dir_(std::move(data_dir)) {}

  /// Ensures that this member has the file, and that the records of all projects list this member.
  /// A file that the records list already is not read.
  /// @errors errc::not_found, errc::unavailable, errc::timed_out
  status fetch(project_id project, const std::string& fingerprint);
  /// Like `fetch`, but also verifies a file that the records list, and replaces a damaged file.
  status fetch_intact(project_id project, const std::string& fingerprint);
  /// The same as `fetch` for whatever project. @param sources whom to ask first, in this order
  status fetch_file(const std::string& fingerprint, const std::vector<member_id>& sources);

  /// Removes this member from the image's locations if the file is missing here.
  status note_missing(const std::string& fingerprint);
  /// Like `check`, but trusts a result of the last minutes if the file has not changed since then.
  result<bool> verify(const std::string& fingerprint);

  /// For another member: how the file here is cut, or the one that comes. @errors errc::not_found
  result<std::string> chunks_of(const std::string& fingerprint);
  /// The file that comes, for whoever it is passed on to; null: none does.
  std::shared_ptr<storage::incoming_image> coming(const std::string& fingerprint) const;
  /// What comes: fingerprint → bytes here, bytes in all.
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> all_coming() const;
  /// Makes each member in the image's locations `check` its file, and returns whether a reachable
  /// member has an intact copy.
  bool is_whole_somewhere(const std::string& fingerprint);
  /// Reads this member's file, and returns whether the file is intact. A missing or damaged file is
  /// removed from the image's locations. A damaged file is deleted if another member has a copy.
  /// @errors errc::not_found if the file is missing
  result<bool> check(const std::string& fingerprint);
  /// Discards the file here if it is damaged, and fetches an intact one from another member.
  status replace_damaged(const std::string& fingerprint);

private:
  struct transfer {
    bool is_over = false;
    status how = ok();
    std::shared_ptr<storage::incoming_image> file;
  };
  /// The result of the last `check` of a file.
  struct last_check {
    std::string stamp;  ///< changes when the file is written to or replaced
    rpc::clock::time_point at{};
    bool is_intact = false;
  };
  /// Returns whether this member has a file that the records list, or that is verified now.
  bool has_usable_file(const std::string& fingerprint);
  void remember_check(const std::string& fingerprint, std::string stamp, bool is_intact);
  status discard_damaged(const std::string& fingerprint, const std::string& stamp);
  status locate(const std::string& fingerprint, bool is_here);
  status get(const std::string& fingerprint, const std::vector<member_id>& sources,
             rpc::clock::time_point deadline);
  status get_from_any(const std::string& fingerprint, std::vector<member_id> sources,
                      rpc::clock::time_point deadline);
  status get_from(const member& from, const std::string& fingerprint,
                  rpc::clock::time_point deadline);
  status get_whole(const member& from, const std::string& fingerprint,
                   rpc::clock::time_point deadline) const;
  std::set<member_id> holders_of(const std::string& fingerprint) const;
  [[nodiscard]] failure nobody_has(const std::set<member_id>& holders) const;
  bool has_whole(const member& where, const std::string& fingerprint) const;

  node::local_member& server_;
  const rpc::client& peers_;
  const std::string data_dir_;
  mutable std::mutex lock_;
  std::condition_variable changed_;
  std::map<std::string, std::shared_ptr<transfer>> transfers_;  ///< by fingerprint
  std::map<std::string, last_check> checks_;                    ///< by fingerprint
  std::size_t running_ = 0;
};

/// Registers the handlers for calls.hpp, except for `read_image`, whose reply the HTTP front
/// streams.
void add_call_handlers(rpc::handlers& calls, fetcher& files);

}  // namespace muster::images
