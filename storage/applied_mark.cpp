#include "storage/applied_mark.hpp"

#include "storage/data_layout.hpp"

#include <fcntl.h>
#include <sstream>
#include <unistd.h>

namespace muster::storage {

namespace {

/// The fixed size of the file. It fits into one sector, so overwriting the file is atomic.
constexpr std::size_t applied_mark_bytes = 256;

}  // namespace

applied_mark::applied_mark(const std::string& data_dir, const identity& who)
    : whose_(who.cluster_uuid + " " + std::to_string(who.epoch_counter) + " " +
             std::to_string(who.epoch_random) + " " + std::to_string(who.member.value) + "\n"),
      file_(::open((data_dir + paths::applied).c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600)) {}

applied_mark::place applied_mark::read() const {
  std::string text(applied_mark_bytes, '\0');
  if (::pread(file_.fd, text.data(), text.size(), 0) != static_cast<ssize_t>(text.size()) ||
      !text.starts_with(whose_))
    return {};
  std::istringstream numbers(text.substr(whose_.size()));
  place last;
  return numbers >> last.index.value >> last.term.value ? last : place{};
}

void applied_mark::store(place last) const {
  auto text = whose_ + std::to_string(last.index.value) + " " + std::to_string(last.term.value);
  text.resize(applied_mark_bytes, '\n');
  (void)!::pwrite(file_.fd, text.data(), text.size(), 0);
}

}  // namespace muster::storage
