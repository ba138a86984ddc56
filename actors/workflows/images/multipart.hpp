#pragma once
#include "schemas/basic/result.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace muster::workflows {

/// Parses a multipart/form-data body as a stream. Only the headers of a part are buffered.
class multipart_reader {
public:
  struct sink {
    std::function<status(const std::string& name, const std::string& file_name)> begin;
    std::function<status(std::string_view)> take;
  };
  static bool is_multipart(std::string_view content_type);
  /// Creates a reader that passes each part to the sink `to`.
  /// @param content_type the Content-Type header, which contains the boundary between the parts
  multipart_reader(std::string_view content_type, sink to);

  /// Parses the next chunk of the body.
  /// @errors errc::bad_request, errc::too_large, and the errors of the sink
  status write(std::string_view part);
  /// Ends the body.
  /// @errors errc::bad_request if it is incomplete
  [[nodiscard]] status finish() const;

private:
  enum class place : unsigned char { before, head, content, over };
  result<bool> step();
  result<bool> read_content();

  std::string between_;  ///< the delimiter between parts: line break, dashes and boundary
  sink to_;
  place at_ = place::before;
  /// Unparsed input; starts with a line break because the first boundary may lack one.
  std::string kept_{"\r\n"};
};

}  // namespace muster::workflows
