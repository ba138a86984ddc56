#pragma once
#include "actors/rpc/call.hpp"
#include "actors/rpc/caller.hpp"
#include "schemas/basic/streams.hpp"

namespace muster::rpc {

/// The circumstances of a call that this member serves.
struct incoming {
  caller by;
  std::string fingerprint;  ///< of the calling member's certificate
  /// For an upload: passes the data to `unpack` and returns its result. If the connection breaks,
  /// the data continues on a new connection, unless `is_obsolete` returns true. A handler must
  /// return the result unchanged.
  std::function<status(const std::function<status(const part_source&)>& unpack,
                       const std::function<bool()>& is_obsolete)>
      receive;
};

/// The functions that serve calls, by request type. Filled at startup, and only read afterwards.
class handlers {
public:
  template <class Request>
  void on(std::function<result<reply_of<Request>>(const incoming&, const Request&)> serve) {
    const auto decoded = [serve = std::move(serve)](const incoming& from,
                                                    std::string_view body) -> result<std::string> {
      const auto request = message<Request>::decode(body);
      if (request) return encode_reply(serve(from, *request));
      return fail(errc::bad_request, std::string("Failed to decode the call ") +
                                         message<Request>::name() + ": " + request.error().detail);
    };
    MUSTER_ENSURE(all_.emplace(message<Request>::name(), decoded).second,
                  "a call has two handlers");
  }

  /// Registers one generic function for several request types.
  template <class... Requests>
  void on_each(const auto& serve) {
    (on<Requests>(serve), ...);
  }

  /// Serves a call, and returns the encoded reply. Blocks the calling thread.
  [[nodiscard]] result<std::string> serve(const incoming& from, const encoded_call& call) const {
    const auto at = all_.find(call.name);
    if (at != all_.end()) return at->second(from, call.body);
    return fail(errc::not_implemented,
                "The member does not know the call " + call.name + ": upgrade the member");
  }

private:
  std::map<std::string, std::function<result<std::string>(const incoming&, std::string_view)>> all_;
};

}  // namespace muster::rpc
