#include "storage/images/parts/gzip_reader.hpp"

#include <zlib.h>

namespace muster::storage {

gzip_reader::gzip_reader(source from)
    : from_(std::move(from)), stream_(std::make_unique<z_stream>()) {
  constexpr int with_gzip_header = 16;
  // The result is ignored: if the initialization fails, `inflate` reports an error later.
  ::inflateInit2(stream_.get(), MAX_WBITS + with_gzip_header);
}

gzip_reader::~gzip_reader() { ::inflateEnd(stream_.get()); }

result<std::string_view> gzip_reader::next() {
  auto& z = *stream_;
  z.next_out = reinterpret_cast<Bytef*>(block_.data());
  z.avail_out = static_cast<uInt>(block_.size());
  while (z.avail_out == block_.size()) {
    if (z.avail_in == 0) {
      const auto part = from_();
      MUSTER_TRY(part);
      z.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(part->data()));
      z.avail_in = static_cast<uInt>(part->size());
    }
    if (is_between_members_) {
      // Like the gzip program, ignore padding after the last member (compressed stream) of the
      // file.
      if (z.avail_in == 0 || static_cast<char>(*z.next_in) != magic.front()) break;
      ::inflateReset(&z);
    }
    const int code = ::inflate(&z, Z_NO_FLUSH);
    if (code != Z_OK && code != Z_STREAM_END)
      return fail(errc::bad_request,
                  std::string("the gzip data is damaged: ") + (z.msg ? z.msg : "it is truncated"));
    is_between_members_ = code == Z_STREAM_END;
  }
  return std::string_view(block_.data(), block_.size() - z.avail_out);
}

}  // namespace muster::storage
