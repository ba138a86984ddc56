#pragma once
#include "http/message/message.hpp"
#include "schemas/basic/limits.hpp"
#include "storage/threads/shared_map.hpp"

#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>

/// Files that come from another member, over as many connections as it takes: where one breaks off,
/// the next goes on, and whoever unpacks does not notice.
namespace muster::http {

/// Status of an answer: the connection before is not known to have ended. Ask how much came.
inline constexpr int too_early = 425;

using part_taker = std::function<status(std::string_view)>;
using body_reader = std::function<status(const part_taker&)>;

/// One of them. Thread-safe.
class incoming_parcel {
public:
  explicit incoming_parcel(std::string of) : place(std::move(of)) {}
  const std::string place;  ///< what it is for
  /// Reads it to its end; waits for the next connection where one breaks off.
  status read(const body_reader& first, const part_taker& take,
              const std::function<bool()>& is_obsolete);
  void end(const response& answer);
  /// Waits for no other connection any more. Returns when it has ended, or after a while.
  void give_up();
  /// The rest comes with this request. Blocks until it has ended, or breaks off as well.
  response go_on(std::uint64_t from, const body_reader& rest);
  [[nodiscard]] std::uint64_t bytes() const;

private:
  mutable std::mutex lock_;
  std::condition_variable changed_;
  std::uint64_t bytes_ = 0;
  bool is_given_up_ = false;
  bool is_broken_ = false;     ///< somebody waits for `rest_`
  const body_reader* rest_{};  ///< whose request waits
  std::optional<response> answer_;
};

/// By the number that the sender gives each. Thread-safe.
class incoming_parcels {
public:
  /// Answers a request that brings one, or its rest. @param unpack reads it once
  /// @param is_obsolete ends the wait for the next connection, which keeps the pool busy
  response take(const request& r, const std::function<response(const body_reader&)>& unpack,
                const std::function<bool()>& is_obsolete);
  /// How many bytes of it have come.
  /// @errors errc::not_found
  [[nodiscard]] result<std::uint64_t> progress(const std::string& id) const;

private:
  std::shared_ptr<incoming_parcel> begin(const std::string& id, const std::string& place);

  [[nodiscard]] std::shared_ptr<incoming_parcel> find(const std::string& id) const;

  std::mutex begin_mutex_;  ///< makes `begin` atomic
  storage::shared_map<std::string, std::shared_ptr<incoming_parcel>> running_;
  storage::shared_map<std::string, std::shared_ptr<incoming_parcel>> ended_{
      2 * limits::parcel_break_max};
};

}  // namespace muster::http
