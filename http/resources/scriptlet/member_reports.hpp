#pragma once
#include "http/reports/calls.hpp"
#include "http/routing/api.hpp"
#include "storage/threads/resource_lock.hpp"
#include "storage/threads/shared_map.hpp"

namespace muster::http {

/// Collects the documents about members that scriptlets read. Each is cached for a second, so that
/// a burst of placements asks only once. Thread-safe.
class member_reports {
public:
  /// The JSON document of each member, or why there is none, by the member's name.
  using by_member = std::map<std::string, result<std::string>>;

  explicit member_reports(api& a) : api_(a) {}

  /// Sends `request_for(member)` in parallel to those members whose reply is not cached.
  template <class Make>
  by_member collect(const std::vector<member>& all, const Make& request_for,
                    rpc::clock::time_point deadline) {
    // The lock only saves repeated queries, so a run goes on after a timeout. A run with a deadline
    // does not queue behind the runs of launches.
    std::optional<storage::resource_lock> one_at_a_time;
    if (deadline == rpc::clock::time_point::max())
      one_at_a_time.emplace(storage::lock_kind::scriptlet_reports, "", storage::brief_lock_timeout);
    const auto key_for = [&](const member& m) {
      return std::pair(m.id(), rpc::encode_call(request_for(m)).name);
    };
    by_member documents;
    std::vector<member> asked;
    for (const auto& m : all)
      if (auto json = cached_.find(key_for(m)))
        documents.emplace(m.name, *std::move(json));
      else if (m.id() == api_.work().server().self())  // a standalone server may have no address
        documents.emplace(
            m.name, store(key_for(m), api_.calls().serve({}, rpc::encode_call(request_for(m)))));
      else
        asked.push_back(m);
    const auto timeout = std::clamp<rpc::clock::duration>(
        deadline - rpc::clock::now(), std::chrono::milliseconds(1), std::chrono::seconds(2));
    const auto replies = api_.peers().query_each(asked, request_for, timeout);
    for (std::size_t n = 0; n < asked.size(); ++n) {
      const auto& name = asked[n].name;
      documents.emplace(name, replies[n] ? store(key_for(asked[n]), replies[n]->data)
                                         : fail(errc::unavailable,
                                                "Cluster member \"" + name + "\" does not answer"));
    }
    return documents;
  }

private:
  using key = std::pair<member_id, std::string>;  ///< the member, and the name of the call

  /// Extracts the document from an API response, and caches it.
  result<std::string> store(const key& of, const result<std::string>& response) {
    MUSTER_TRY(response);
    auto json = json_at(*response, "metadata").value_or("null");
    cached_.put(of, json);
    return json;
  }

  api& api_;
  storage::shared_map<key, std::string> cached_{std::chrono::seconds(1)};
};

}  // namespace muster::http
