#include "http/server/compression.hpp"

#include <limits>
#include <zlib.h>

namespace muster::http {

namespace {

constexpr std::size_t compress_bytes_min = 16u << 10;
constexpr int with_gzip_head = 16 + MAX_WBITS;
constexpr int usual_memory = 8;

/// Compresses the text. Returns an empty string if there is not enough memory.
std::string gzip(const std::string& text) {
  z_stream s{};
  if (deflateInit2(&s, Z_BEST_SPEED, Z_DEFLATED, with_gzip_head, usual_memory,
                   Z_DEFAULT_STRATEGY) != Z_OK)
    return {};
  std::string out(deflateBound(&s, text.size()), '\0');
  s.next_in = const_cast<Bytef*>(reinterpret_cast<const Bytef*>(text.data()));
  s.avail_in = static_cast<uInt>(text.size());
  s.next_out = reinterpret_cast<Bytef*>(out.data());
  s.avail_out = static_cast<uInt>(out.size());
  const bool is_whole = deflate(&s, Z_FINISH) == Z_STREAM_END;
  out.resize(is_whole ? s.total_out : 0);
  deflateEnd(&s);
  return out;
}

}  // namespace

void compress_for(const request& r, response& answer) {
  const bool is_text =
      answer.content_type.starts_with("text/") || answer.content_type == "application/json";
  // A browser reaches the unix socket through `muster page`, often over an SSH tunnel.
  const bool is_local = r.peer.is_unix && r.header("sec-fetch-mode").empty();
  if (is_local || !is_text || answer.parts || answer.body.size() < compress_bytes_min ||
      answer.body.size() > std::numeric_limits<uInt>::max() ||
      answer.headers.contains("Content-Encoding") ||
      r.header("accept-encoding").find("gzip") == std::string::npos)
    return;
  auto packed = gzip(answer.body);
  if (packed.empty()) return;
  answer.body = std::move(packed);
  answer.headers["Content-Encoding"] = "gzip";
  answer.headers["Vary"] = "Accept-Encoding";
}

}  // namespace muster::http
