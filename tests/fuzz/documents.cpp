#include "tools/box/files/template_text.hpp"
#include "storage/images/image_files.hpp"
#include "storage/images/image_writer.hpp"
#include "storage/images/parts/backup_index.hpp"
#include "tests/fuzz/fuzz.hpp"

#include <string>
#include <sys/mman.h>
#include <unistd.h>

/// What comes with images and backups of strangers, through those who read it.
namespace {

using namespace muster;
using fuzz::expect;
using fuzz::text;

/// A file without a name.
class nameless {
public:
  nameless() : fd(::memfd_create("input", MFD_CLOEXEC)) { expect(fd >= 0); }
  ~nameless() { ::close(fd); }
  nameless(const nameless&) = delete;
  nameless& operator=(const nameless&) = delete;
  [[nodiscard]] std::string path() const { return "/proc/self/fd/" + std::to_string(fd); }
  const int fd;
};

/// A tarball that holds a document, and the root that images have.
void pack(const nameless& into, const std::string& name, std::string_view document) {
  auto tar = storage::image_writer::begin(into.fd, "none");
  expect(tar.ok());
  expect(tar->add_file(name, std::string(document)).ok());
  expect(tar->add_file("rootfs/file", "").ok());
  expect(tar->finish().ok());
}

/// What an image may say can be said again by an image that is made of it.
void read_metadata(std::string_view document) {
  const nameless file;
  pack(file, "metadata.yaml", document);
  if (storage::inspect_image(file.path()).ok())
    expect(storage::changed_metadata(std::string(document), {}).ok());
}

void read_index(std::string_view document) {
  const nameless file;
  pack(file, "backup/index.yaml", document);
  (void)storage::read_backup_index(file.path()).ok();
}

void read_template(std::string_view document) {
  const instances::template_values values{{{"instance.name", "c1"}, {"properties.default", "x"}},
                                          {{"user.a", "b"}}};
  (void)instances::render_template(document, values).ok();
}

void read_tarball(std::string_view bytes) {
  const nameless file;
  expect(::write(file.fd, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()));
  (void)storage::inspect_image(file.path(), {.bytes = 1u << 20, .entries = 100}).ok();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr void (*readers[])(std::string_view) = {read_metadata, read_index, read_template,
                                                   read_tarball};
  if (size > 0) readers[data[0] % std::size(readers)](text(data + 1, size - 1));
  return 0;
}
