#include "storage/differences/tree_check.hpp"

#include "storage/differences/blocks.hpp"
#include "storage/disk/descriptor.hpp"

#include <algorithm>
#include <cstring>
#include <fcntl.h>
#include <sys/stat.h>

namespace muster::storage {

namespace {

struct tree_checker {
  std::uint64_t seed;
  const std::function<status()>& keep_going;

  static failure damage(const std::string& path, const std::string& what) {
    constexpr std::size_t shown_bytes = 200;
    auto shown = path.empty() ? "/" : path.substr(0, shown_bytes);
    std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
    return fail(errc::corrupt, shown + " " + what);
  }

  static failure unreadable(const std::string& path) {
    return damage(path, std::string("cannot be read: ") + std::strerror(errno));
  }

  status check(int parent, const std::string& name, const std::string& path,
               const listed_file* expected) const {
    MUSTER_TRY(keep_going());
    const descriptor found(::openat(parent, name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    struct stat about{};
    const auto facts = found.fd >= 0 && ::fstat(found.fd, &about) == 0
                           ? metadata_of(found.fd, about)
                           : std::nullopt;
    if (!facts) return unreadable(path);
    if (expected && !expected->first_name.empty()) return ok();  // a further hard link
    const auto compared = [](const file_metadata& f) {
      return std::tie(f.mode, f.user, f.group, f.size, f.target);
    };
    if (expected && compared(*facts) != compared(expected->facts))
      return damage(path, "has the wrong size, type, owner or permissions");
    if (!S_ISDIR(about.st_mode) && !S_ISREG(about.st_mode)) return ok();
    const descriptor opened(::open(path_of_descriptor(found.fd).c_str(), O_RDONLY | O_CLOEXEC));
    if (opened.fd < 0) return unreadable(path);
    if (S_ISDIR(about.st_mode)) return check_directory(opened.fd, path, expected);
    auto listed = expected ? *expected : listed_file{*facts};
    bool differs = false;
    const bool was_read = compare_blocks(
        opened.fd, listed, seed,
        {[&](auto, auto, auto) { differs = true; }, [&] { return keep_going().ok(); }});
    const auto read = was_read ? ok() : unreadable(path);
    MUSTER_TRY(keep_going());
    return read && expected && differs ? damage(path, "has the wrong content") : read;
  }

  status check_directory(int directory, const std::string& path,
                         const listed_file* expected) const {
    if (static_cast<std::size_t>(std::ranges::count(path, '/')) > directory_depth_max)
      return fail(errc::too_large, "its directories are nested too deeply to be checked");
    const auto names = names_in_directory(directory);
    if (!names) return unreadable(path);
    if (expected)
      for (const auto& [name, file] : expected->within)
        if ((file.facts.mode != 0 || !file.first_name.empty()) &&
            !std::ranges::binary_search(*names, name))
          return damage(path + "/" + name, "is missing");
    for (const auto& name : *names) {
      if (expected && !expected->within.contains(name))
        return damage(path + "/" + name, "should not exist");
      MUSTER_TRY(check(directory, name, path + "/" + name,
                       expected ? &expected->within.at(name) : nullptr));
    }
    return ok();
  }
};

}  // namespace

status check_tree(const std::string& directory, const listed_file* expected, std::uint64_t seed,
                  const std::function<status()>& keep_going) {
  return tree_checker{seed, keep_going}.check(AT_FDCWD, directory, "", expected);
}

}  // namespace muster::storage
