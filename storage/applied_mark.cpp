#include "storage/applied_mark.hpp"

#include "storage/data_layout.hpp"

#include <fcntl.h>
#include <sstream>
#include <unistd.h>

namespace muster::storage {

namespace {

/// The fixed size of each half of the file. Both fit into one sector, so overwriting is atomic.
constexpr std::size_t applied_mark_bytes = 256;

/// The position is written twice, so that a flipped bit cannot make an intact log look damaged.
std::string synced_text(const std::string& owner, log_position end) {
  const auto line = std::to_string(end.file) + " " + std::to_string(end.offset) + "\n";
  auto text = owner + line + line;
  text.resize(applied_mark_bytes, '\n');
  return text;
}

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

std::optional<log_position> applied_mark::read_synced() const {
  std::string text(applied_mark_bytes, '\0');
  if (::pread(file_.fd, text.data(), text.size(), applied_mark_bytes) < 0 ||
      !text.starts_with(whose_))
    return std::nullopt;
  log_position end;
  std::istringstream(text.substr(whose_.size())) >> end.file >> end.offset;
  return text == synced_text(whose_, end) ? std::optional(end) : std::nullopt;
}

void applied_mark::store_synced(log_position end) const {
  const auto text = synced_text(whose_, end);
  (void)!::pwrite(file_.fd, text.data(), text.size(), applied_mark_bytes);
}

}  // namespace muster::storage
